# The image contains only a static binary, its licenses, CA certificates and time zone data.
# Every RUN step uses the build platform, so other architectures need no emulation.
FROM --platform=$BUILDPLATFORM golang:1.27 AS tools
RUN mkdir -p /out/data /out/compose && ln -s deploy/compose.yaml /out/compose/config.yaml

FROM tools AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN --mount=type=cache,target=/root/.cache/go-build \
    CGO_ENABLED=0 go run -trimpath ./tools/licenses /out/THIRD_PARTY_LICENSES
ARG TARGETARCH
# The build context has no .git, so by default the binary knows only its release.
ARG VERSION
RUN --mount=type=cache,target=/root/.cache/go-build \
    CGO_ENABLED=0 GOARCH=${TARGETARCH} go build -trimpath -ldflags "-s -w -X main.version=${VERSION}" -o /out/binlogmq ./cmd/binlogmq

FROM scratch AS runtime
COPY --from=tools /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=tools /usr/local/go/lib/time/zoneinfo.zip /usr/local/go/lib/time/zoneinfo.zip
ENV ZONEINFO=/usr/local/go/lib/time/zoneinfo.zip
# The runtime user writes its state to /data and temporary files to /tmp.
COPY --from=tools --chown=65532:65532 /out/data /data
COPY --from=tools --chown=65532:65532 /out/data /tmp
USER 65532:65532
WORKDIR /
VOLUME /data
EXPOSE 8088
ENTRYPOINT ["/usr/bin/binlogmq"]
CMD ["run", "-c", "/etc/binlogmq/config.yaml"]

# goreleaser builds this stage, with the binary and licenses of the release archives.
# Its build context has only the binary and the extra_files of .goreleaser.yaml.
FROM runtime AS release
COPY LICENSE bin/THIRD_PARTY_LICENSES /usr/share/doc/binlogmq/
COPY binlogmq /usr/bin/binlogmq

FROM runtime AS checkout
COPY --from=build /src/LICENSE /out/THIRD_PARTY_LICENSES /usr/share/doc/binlogmq/
COPY --from=build /out/binlogmq /usr/bin/binlogmq

# docker-compose.yml builds this stage, in which config.yaml is a link into a mounted directory.
FROM checkout AS compose
COPY --from=tools /out/compose /etc/binlogmq

# docker build takes the last stage by default.
FROM checkout
