<?php
// Runs one step in WordPress: steps.php WORDPRESS_DIRECTORY STEP
[, $directory, $step] = $argv;

define('ABSPATH', "$directory/");
define('WP_CONTENT_DIR', getcwd() . '/content');
define('WP_SITEURL', 'http://blog.invalid');
define('DB_HOST', getenv('DB_HOST') . ':' . getenv('DB_PORT'));
define('DB_USER', getenv('DB_USER'));
define('DB_PASSWORD', getenv('DB_PASSWORD'));
define('DB_NAME', getenv('DB_NAME'));
define('DB_CHARSET', 'utf8mb4');
$table_prefix = 'wp_';
$_SERVER['HTTP_HOST'] = $_SERVER['SERVER_NAME'] = 'blog.invalid';
$_SERVER['REQUEST_URI'] = '/';

if ($step == 'install') {
    define('WP_INSTALLING', true);
}
if ($step == 'sites') {
    define('MULTISITE', true);
    define('SUBDOMAIN_INSTALL', false);
    define('DOMAIN_CURRENT_SITE', 'blog.invalid');
    define('PATH_CURRENT_SITE', '/');
}

// No update checks, pings, requests to the site itself, or mail.
define('DISABLE_WP_CRON', true);
require ABSPATH . 'wp-includes/plugin.php';
add_filter('pre_http_request', fn() => new WP_Error('offline', 'requests are disabled'));
add_filter('pre_wp_mail', fn() => true);

// By default, WordPress exits with 0 after a fatal error.
add_filter('wp_die_handler', fn() => function ($message) {
    print_r($message);
    exit(1);
});

require ABSPATH . 'wp-settings.php';
require_once ABSPATH . 'wp-admin/includes/upgrade.php';
require_once ABSPATH . 'wp-admin/includes/network.php';

function or_die($result)
{
    return is_wp_error($result) || !$result ? wp_die($result) : $result;
}

function write_posts(int $count): void
{
    for ($i = 0; $i < $count; $i++) {
        $post = or_die(wp_insert_post([
            'post_title' => "Post $i 😀 Ünï",
            'post_content' => str_repeat("<p>日本語 \\ \"q\" $i</p>\n", 20),
            'post_status' => $i % 3 ? 'publish' : 'draft',
            'tags_input' => ['tag' . $i % 5, 'ß'],
        ]));
        update_post_meta($post, 'serialized', ['number' => $i, 'text' => "x\0y"]);
        wp_update_post(['ID' => $post, 'post_excerpt' => "Revision of $i"]);
        wp_insert_comment(['comment_post_ID' => $post, 'comment_content' => "Comment $i 🎉", 'comment_author' => 'Zoë']);
        set_transient("post$i", $i, 100);
        if ($i % 4 == 0) {
            wp_delete_post($post, true);
            delete_transient("post$i");
        }
    }
}

switch ($step) {
    case 'install':
        wp_install('Blog', 'admin', 'admin@blog.invalid', false, '', 'password');
        break;
    case 'write':
        write_posts(30);
        wp_delete_user(or_die(wp_create_user('bob', 'password', 'bob@blog.invalid')));
        break;
    case 'convert': // adds columns to wp_users
        foreach ($wpdb->tables('ms_global') as $table => $name) {
            $wpdb->$table = $name;
        }
        install_network();
        or_die(populate_network(1, 'blog.invalid', 'admin@blog.invalid', 'Network'));
        break;
    case 'sites':
        foreach (['kept', 'deleted'] as $name) {
            $site = or_die(wpmu_create_blog('blog.invalid', "/$name/", $name, 1));
            switch_to_blog($site);
            write_posts(5);
            restore_current_blog();
        }
        wpmu_delete_blog($site, true); // drops its tables
        break;
}
