FROM stand-in
WORKDIR /pulsar
COPY pulsar.sh bin/pulsar
COPY --chown=10000:0 *.conf conf/
RUN ln -s pulsar bin/pulsar-client && ln -s pulsar bin/apply-config-from-env.py && \
    useradd --uid 10000 --gid 0 --home-dir /pulsar/data pulsar && install -d -o pulsar . conf data
USER 10000
