#!/bin/bash
# Stands in for the programs of the apache/kafka image. The name that it is called by selects one.
set -eu
java=(/opt/java/bin/java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp '/opt/kafka-libs/*')
if [ "${0##*/}" = kafka-console-consumer.sh ]; then
  exec "${java[@]}" org.apache.kafka.tools.consumer.ConsoleConsumer "$@"
fi

# Kafka's own class turns KAFKA_* variables into server.properties and formats the storage.
if ! out=$("${java[@]}" kafka.docker.KafkaDockerWrapper setup --default-configs-dir /etc/kafka/docker \
  --mounted-configs-dir /mnt/shared/config --final-configs-dir /opt/kafka/config 2>&1); then
  echo "$out"
  [[ $out = *'already formatted'* ]] || exit 1
fi
exec "${java[@]}" kafka.Kafka /opt/kafka/config/server.properties
