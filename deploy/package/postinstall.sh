#!/bin/sh
# Creates the service account and the admin token. A new installation stays stopped until it is configured.
set -eu
if ! getent passwd binlogmq >/dev/null; then
  groupadd --system --force binlogmq
  useradd --system --gid binlogmq --home-dir /var/lib/binlogmq --shell /usr/sbin/nologin binlogmq
fi
# The directory's mode protects the password files in it.
install -d -o root -g binlogmq -m 0750 /etc/binlogmq
install -d -o binlogmq -g binlogmq -m 0700 /var/lib/binlogmq
token=/etc/binlogmq/admin-token
if [ ! -s $token ]; then
  install -o root -g binlogmq -m 0640 /dev/null $token
  od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >$token
fi
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  systemctl try-restart binlogmq.service || true
fi
