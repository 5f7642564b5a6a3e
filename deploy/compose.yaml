# binlogmq configuration for docker-compose.yml.
deployment: compose
destinations:
  - name: shop
    source:
      address: mysql:3306
      user: binlogmq
      password: ${MYSQL_PASSWORD}
    tables: ["shop.*"]
    start: earliest
    sinks:
      - kafka: { brokers: ["kafka:9092"], topics: { partitions: 3 } }
        codec: maxwell
      - pulsar: { url: "pulsar://pulsar:6650", admin_url: "http://pulsar:8080", topics: { partitions: 2 } }
        codec: maxwell
meta: { file: { directory: /data } }
admin: { listen: "0.0.0.0:8088", token: "${ADMIN_TOKEN}" }
