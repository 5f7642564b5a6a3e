#!/bin/bash
# Stands in for the programs of the apachepulsar/pulsar image. The name that it is called by selects one.
set -eu
java=(/opt/java/bin/java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dio.netty.tryReflectionSetAccessible=true)
java+=(--sun-misc-unsafe-memory-access=allow --enable-native-access=ALL-UNNAMED)
for package in java.base/{java.io,java.nio,java.util.zip,jdk.internal.misc,jdk.internal.platform,sun.net} \
  java.management/sun.management jdk.management/com.sun.management.internal; do
  java+=(--add-opens "$package=ALL-UNNAMED")
done
case ${0##*/} in
  apply-config-from-env.py)
    for name in "${!PULSAR_PREFIX_@}"; do
      sed -i "/^${name#PULSAR_PREFIX_}=/d" "$1"
      echo "${name#PULSAR_PREFIX_}=${!name}" >>"$1"
    done ;;
  pulsar)
    # shellcheck disable=SC2086
    exec "${java[@]}" $PULSAR_MEM -cp "$(printf %s: /opt/pulsar-libs/*)" \
      org.apache.pulsar.PulsarStandaloneStarter --config conf/standalone.conf "${@:2}" ;;
  pulsar-client)
    exec "${java[@]}" -cp "$(printf %s: /opt/pulsar-client-libs/*)" org.apache.pulsar.client.cli.PulsarClientTool conf/client.conf "$@" ;;
esac
