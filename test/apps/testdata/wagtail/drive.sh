#!/usr/bin/env bash
# Wagtail: all migrations, pages with revisions, and then some migrations backward and forward again.
# shellcheck source=test/apps/testdata/driver.sh
. "${0%/*}/../driver.sh"

# Django 6.1 refuses MySQL 8.0.
python=$("$testenv/python.sh" install wagtail==8.1.1,django==6.0.11,pymysql==1.2.4)
"$python" -c 'from wagtail.bin.wagtail import main; main()' start mysite .
cp "$here/local.py" mysite/settings/

"$python" manage.py migrate
"$python" manage.py shell -c "$(cat "$here/content.py")"
"$python" manage.py migrate wagtailredirects 0004
"$python" manage.py migrate wagtailcore 0088
"$python" manage.py migrate
