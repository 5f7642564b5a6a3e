#!/usr/bin/env bash
# Zabbix: its schema and initial data, its two upgrades of the history tables, and deletes that cascade.
# shellcheck source=test/apps/testdata/driver.sh
. "${0%/*}/../driver.sh"

scripts=$("$testenv/tool.sh" zabbix)
sql -e 'ALTER DATABASE CHARACTER SET utf8mb4 COLLATE utf8mb4_bin'
zcat "$scripts/schema.sql.gz" "$scripts/images.sql.gz" | sql

# Keep 40 hosts and templates, to save time. IGNORE skips the rows that refer to the others.
zcat "$scripts/data.sql.gz" | awk '$3 != "`hosts`" || ++hosts <= 40' | sed 's/^INSERT/INSERT IGNORE/' | sql

sql <<'SQL'
-- Installations from before 6.0 have no key here.
ALTER TABLE history DROP PRIMARY KEY;
INSERT INTO history SELECT itemid, 1700000000 + itemid, itemid / 7, 0 FROM items ORDER BY itemid LIMIT 500;
INSERT INTO history_uint SELECT itemid, 1700000000, 18446744073709551615 - itemid, 0 FROM items ORDER BY itemid LIMIT 500;
DELETE FROM history WHERE clock % 10 = 0;
SQL

# The second script renames each history table and creates it with a primary key.
zcat "$scripts/double.sql.gz" "$scripts/history_pk_prepare.sql.gz" | sql
for table in history history_uint history_str history_log history_text; do
  sql -e "INSERT IGNORE INTO $table SELECT * FROM ${table}_old; DROP TABLE ${table}_old"
done

sql <<'SQL'
DELETE FROM dashboard WHERE dashboardid = 1;
DELETE FROM media_type WHERE name IN ('Jira', 'Slack');

-- The largest templates have more items than max_deletes allows, and those have children too.
-- References that do not cascade must go first.
CREATE TEMPORARY TABLE largest SELECT hostid FROM items GROUP BY hostid ORDER BY COUNT(*) DESC, hostid LIMIT 5;
UPDATE items SET valuemapid = NULL, interfaceid = NULL WHERE hostid IN (TABLE largest);
UPDATE graphs SET ymin_itemid = NULL, ymax_itemid = NULL;
DELETE FROM optemplate;
DELETE FROM lld_override_optemplate;
DELETE FROM host_discovery;
DELETE FROM hosts WHERE hostid IN (TABLE largest);
SQL
