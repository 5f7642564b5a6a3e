-- Tables with the habits of some frameworks. A view named expected_X has what the copy X must hold.

-- Rails
CREATE TABLE schema_migrations (version VARCHAR(255) PRIMARY KEY);
INSERT INTO schema_migrations VALUES ('20240101120000'), ('20240229093000');
CREATE TABLE domains (
  id BIGINT AUTO_INCREMENT PRIMARY KEY, type VARCHAR(255), active TINYINT(1) NOT NULL DEFAULT 1, settings JSON, created_at DATETIME(6) NOT NULL
);
INSERT INTO domains VALUES (1, 'Apex', 1, '{"theme": "dark"}', '2024-07-01 12:00:00.000001'), (2, NULL, 0, NULL, '2024-01-01');
CREATE TABLE domains_users (domain_id BIGINT NOT NULL, user_id BIGINT NOT NULL, UNIQUE (user_id, domain_id));
INSERT INTO domains_users VALUES (1, 1), (1, 2), (2, 1);
CREATE TABLE keyless (post_id BIGINT, tag_id BIGINT);
INSERT INTO keyless VALUES (1, 1);

-- Django
CREATE TABLE django_session (session_key VARCHAR(40) PRIMARY KEY, session_data LONGTEXT NOT NULL, expire_date DATETIME(6) NOT NULL);
INSERT INTO django_session VALUES ('Bob', '.eJxVjD', '2024-10-27 02:30:00');
CREATE TABLE shop_store (
  id CHAR(32) PRIMARY KEY, visits INT NOT NULL, state VARCHAR(10) NOT NULL DEFAULT 'new', code CHAR(10) NOT NULL DEFAULT 'ab',
  opens TIME NOT NULL DEFAULT '09:00:00', obsolete INT NOT NULL, owner VARCHAR(20) NOT NULL, plan ENUM('free') NOT NULL, fee DECIMAL(4, 2)
);
INSERT INTO shop_store (id, visits, obsolete, owner) VALUES (MD5(1), 1, 1, 'Ada');

-- Laravel
CREATE TABLE users (
  id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, email VARCHAR(255) NOT NULL UNIQUE, verified_at TIMESTAMP NULL, balance DOUBLE(8, 2),
  domain VARCHAR(255) AS (SUBSTRING_INDEX(email, '@', -1)), updated_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP
);
INSERT INTO users (email, verified_at, balance) VALUES ('ada@example.com', '2024-07-01 12:00:00', 10.25), ('ben@example.com', NULL, NULL);
CREATE TABLE cache (`key` VARCHAR(255) COLLATE utf8mb4_bin PRIMARY KEY, value MEDIUMTEXT NOT NULL);
INSERT INTO cache VALUES ('a', 'i:1'), ('A', 'i:2');
CREATE TABLE failed_jobs (id BIGINT UNSIGNED PRIMARY KEY, exception LONGTEXT);

-- WordPress
CREATE TABLE wp_posts (
  ID BIGINT(20) UNSIGNED PRIMARY KEY, post_date_gmt DATETIME NOT NULL DEFAULT '0000-00-00 00:00:00',
  post_status VARCHAR(20) NOT NULL DEFAULT 'publish', checked TIMESTAMP NOT NULL DEFAULT '0000-00-00 00:00:00'
);
INSERT INTO wp_posts VALUES (1, '2024-02-29 23:59:59', DEFAULT, '2024-03-01'), (2, DEFAULT, 'draft', DEFAULT);

-- Keys and names
CREATE TABLE prices (sku BINARY(16), valid_to DATE, at TIMESTAMP(3), amount DECIMAL(20, 4), kind ENUM('a', 'b'), n INT, PRIMARY KEY (sku, valid_to, at, amount, kind));
INSERT INTO prices VALUES (0xff00fe, '9999-12-31', '2024-07-01', 1234567890123456.7891, 'a', 1), (0xff00fe, '2299-12-31', '2024-07-01', 1234567890123456.7891, 'a', 2),
  (0x01, '2024-01-01', '2024-07-01 01:02:03.456', 1, 'b', 3);
CREATE TABLE `Order's $items é` (`select` INT PRIMARY KEY, `unit's price` INT, `a.b` VARBINARY(4), `größe-1` INT, version INT, deleted INT);
INSERT INTO `Order's $items é` VALUES (1, 2, 0xff, 4, 5, 1);
CREATE TABLE punctuated (id INT PRIMARY KEY, `a``b` INT, `paid?` INT, `a:b {c}` INT);
INSERT INTO punctuated VALUES (1, 2, 3, 4);
CREATE TABLE quoted (id INT PRIMARY KEY, `a"b` INT);
INSERT INTO quoted VALUES (1, 2);
CREATE TABLE backslash (id INT PRIMARY KEY, `a\b` INT);
INSERT INTO backslash VALUES (1, 2);

-- The sink's rules
CREATE TABLE shard_1 (id INT PRIMARY KEY, v INT NOT NULL);
CREATE TABLE shard_2 (id INT PRIMARY KEY, v INT NOT NULL, newer INT NOT NULL);
INSERT INTO shard_1 VALUES (1, 11), (2, 12);
INSERT INTO shard_2 VALUES (1, 21, 1), (2, 22, 2);
CREATE VIEW expected_$DB_shards AS SELECT id, v, NULL AS newer FROM shard_1 UNION ALL SELECT * FROM shard_2;
CREATE TABLE hashed (id INT PRIMARY KEY, v INT, secret TEXT);
INSERT INTO hashed VALUES (1, 1, 's'), (2, 2, 's'), (3, 3, 's');
CREATE VIEW expected_hashed AS SELECT v FROM hashed;
CREATE TABLE masked (email VARCHAR(40), token BINARY(2), phone VARCHAR(20), PRIMARY KEY (email, token));
INSERT INTO masked VALUES ('ada', 0xff01, '555'), ('ben', 0xff01, '556'), ('ben', 0xff02, '557');
CREATE VIEW expected_masked AS SELECT email, token, '***' AS phone FROM masked;
