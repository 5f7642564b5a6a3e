apiVersion: v2
name: binlogmq
description: Change data capture from MySQL and MariaDB to Kafka and Pulsar
type: application
version: 1.1.0
appVersion: 1.1.0
