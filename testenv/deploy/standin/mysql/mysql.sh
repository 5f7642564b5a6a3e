#!/bin/bash
# Stands in for the programs of the mysql image. The name that it is called by selects one.
set -eu
lib=$(echo /opt/mysql/usr/lib/*-linux-gnu)
case ${0##*/} in
  mysql) exec "$lib"/ld-linux-* --library-path "$lib" /opt/mysql/usr/bin/mysql "$@" ;;
  mysqld) exec "$lib"/ld-linux-* --library-path "$lib" /opt/mysql/usr/sbin/mysqld "$@" ;;
esac

# As in the official image, the init scripts reach the binlog, and the root accounts do not.
if [ ! -d /var/lib/mysql/mysql ]; then
  mysqld "$@" --initialize-insecure
  mysqld "$@" --skip-networking &
  until mysql -uroot -e 'DO 1' 2>/dev/null; do sleep 0.5; done
  mysql -uroot -e "SET sql_log_bin=0; ALTER USER root@localhost IDENTIFIED BY '$MYSQL_ROOT_PASSWORD';
    CREATE USER root IDENTIFIED BY '$MYSQL_ROOT_PASSWORD'; GRANT ALL ON *.* TO root WITH GRANT OPTION"
  for file in /docker-entrypoint-initdb.d/*.sql; do mysql -uroot -p"$MYSQL_ROOT_PASSWORD" --comments <"$file"; done
  kill $!
  wait
fi
exec mysqld "$@"
