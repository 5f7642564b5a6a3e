# Edit this file and write the password file. Then run:
#   sudo -u binlogmq binlogmq check --config /etc/binlogmq/config.yaml
#   sudo systemctl enable --now binlogmq
# Run status, recover and the other commands in the same way as check.
# docs/reference/configuration.md describes every key.
destinations:
  - name: shop
    source:
      address: 127.0.0.1:3306
      user: binlogmq
      password_file: /etc/binlogmq/mysql-password
    tables: ["shop.*"]
    sinks:
      - kafka:
          brokers: 127.0.0.1:9092
        codec: maxwell
meta:
  file:
    directory: /var/lib/binlogmq/data
admin:
  listen: 127.0.0.1:8088
  token_file: /etc/binlogmq/admin-token # generated during installation
