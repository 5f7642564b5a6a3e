apiVersion: v2
name: binlogmq
description: Change data capture from MySQL and MariaDB to Kafka and Pulsar
type: application
version: 0.9.0
appVersion: 0.9.0
