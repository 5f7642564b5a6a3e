FROM stand-in
COPY kafka.sh /opt/kafka/bin/
RUN ln -s kafka.sh /opt/kafka/bin/kafka-console-consumer.sh && \
    install -d -o 1000 /var/lib/kafka/data /opt/kafka/config /etc/kafka/docker /mnt/shared/config && \
    echo 'Configuration: {Loggers: {Root: {level: WARN}, Logger: []}}' | tee /etc/kafka/docker/log4j2.yaml /etc/kafka/docker/tools-log4j2.yaml
ENV CLUSTER_ID=c3RhbmQtaW4tY2x1c3Rlcg
USER 1000:1000
VOLUME /var/lib/kafka/data
CMD ["/opt/kafka/bin/kafka.sh"]
