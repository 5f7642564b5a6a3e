# Sourced by each drive.sh. A driver runs in an empty directory. DB_HOST, DB_PORT, DB_USER,
# DB_PASSWORD and DB_NAME name an empty database on a private server.
# shellcheck shell=bash
set -euo pipefail

here=$(cd "${0%/*}" && pwd -P)
testenv=$here/../../../../testenv

sql() {
  MYSQL_PWD=$DB_PASSWORD "$("$testenv/mysql.sh" bin mysql)/mysql" --no-defaults --protocol=tcp \
    --default-character-set=utf8mb4 -h "$DB_HOST" -P "$DB_PORT" -u "$DB_USER" "$DB_NAME" "$@"
}
