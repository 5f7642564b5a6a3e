#!/usr/bin/env bash
# Percona Toolkit: online schema changes, archiving and checksums, under sysbench's writes.
# shellcheck source=test/apps/testdata/driver.sh
. "${0%/*}/../driver.sh"

dsn=h=$DB_HOST,P=$DB_PORT,u=$DB_USER,p=$DB_PASSWORD,D=$DB_NAME
bench=(sysbench oltp_write_only --tables=3 --table-size=2000 --mysql-ignore-errors=all --mysql-db="$DB_NAME"
  --mysql-host="$DB_HOST" --mysql-port="$DB_PORT" --mysql-user="$DB_USER" --mysql-password="$DB_PASSWORD")

# By default, the tools contact Percona and connect to every replica that they find.
offline=(--no-version-check --recursion-method=none)

"${bench[@]}" prepare
"${bench[@]}" --rate=20 --time=600 run &
writer=$!
trap 'kill "$writer"; wait' EXIT

pt-online-schema-change "${offline[@]}" --execute --alter 'ADD note VARCHAR(20) NOT NULL DEFAULT "none" AFTER id' "$dsn,t=sbtest1"
pt-online-schema-change "${offline[@]}" --execute --alter 'MODIFY id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT' "$dsn,t=sbtest2"

# The archive has no key, because sysbench inserts archived IDs again.
sql -e 'CREATE TABLE archive SELECT * FROM sbtest3 LIMIT 0'
pt-archiver --no-version-check --source "$dsn,t=sbtest3" --dest "$dsn,t=archive" --where 'id < 500' --limit 100 --commit-each --no-check-charset
sql -e 'DELETE FROM archive WHERE id < 50; UPDATE archive SET pad = NOW() WHERE id < 100'

pt-table-checksum "${offline[@]}" --no-check-binlog-format --chunk-size-limit=0 --replicate=toolkit.checksums --databases "$DB_NAME" "$dsn"
