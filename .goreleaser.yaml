# "make dist" builds the archives and packages. docs/guide/deployment.md explains how to push the image.
version: 2
project_name: binlogmq

env: [CGO_ENABLED=0, GOFLAGS=-trimpath]

before:
  hooks:
    - go run ./tools/licenses bin/THIRD_PARTY_LICENSES
    - deploy/package/completions.sh

builds:
  - main: ./cmd/binlogmq
    targets: [linux_amd64_v1, linux_arm64_v8.0, darwin_amd64_v1, darwin_arm64_v8.0]
    ldflags: ["-s -w -X main.version={{ .Version }}"]

snapshot:
  version_template: '{{ envOrDefault "DIST_VERSION" "1.1.0" }}'

archives:
  - files:
      - LICENSE
      - { src: bin/THIRD_PARTY_LICENSES, strip_parent: true }
      - README.md
      - config.yaml.example
      - config.schema.json
      - docs
      - deploy/monitoring
      - { src: bin/completions/*, dst: completions }
      # The manual links to these.
      - CHANGELOG.md
      - CONTRIBUTING.md
      - SECURITY.md
      - docker-compose.yml
      - deploy/helm
      - engine/example_test.go
      - examples/cache/README.md
      - examples/cache/main.go
      - examples/cache/go.*
      - examples/search
      - examples/clients
      - examples/pipeline/main.go
      - examples/subscriber/main.go

nfpms:
  - formats: [deb, rpm]
    description: Change data capture from MySQL and MariaDB to Kafka and Pulsar
    maintainer: The binlogmq authors
    license: Apache-2.0
    section: database
    recommends: [ca-certificates, tzdata]
    overrides:
      deb: { dependencies: [passwd] }
      rpm: { dependencies: [/usr/sbin/useradd] }
    scripts:
      postinstall: deploy/package/postinstall.sh
      preremove: deploy/package/preremove.sh
    contents:
      - { src: deploy/package/binlogmq.service, dst: /usr/lib/systemd/system/binlogmq.service }
      - { src: deploy/package/config.yaml, dst: /etc/binlogmq/config.yaml, type: config|noreplace }
      - { src: bin/completions/binlogmq.bash, dst: /usr/share/bash-completion/completions/binlogmq }
      - { src: bin/completions/binlogmq.fish, dst: /usr/share/fish/vendor_completions.d/binlogmq.fish }
      - { src: bin/completions/binlogmq.zsh, dst: /usr/share/zsh/vendor-completions/_binlogmq, packager: deb }
      - { src: bin/completions/binlogmq.zsh, dst: /usr/share/zsh/site-functions/_binlogmq, packager: rpm }
      - { src: LICENSE, dst: /usr/share/doc/binlogmq/copyright }
      - { src: bin/THIRD_PARTY_LICENSES, dst: /usr/share/doc/binlogmq/THIRD_PARTY_LICENSES }
      - { src: README.md, dst: /usr/share/doc/binlogmq/README.md }
      - { src: config.yaml.example, dst: /usr/share/doc/binlogmq/config.yaml.example }
      - { src: config.schema.json, dst: /usr/share/doc/binlogmq/config.schema.json }
      - { src: docs, dst: /usr/share/doc/binlogmq/docs }
      - { src: deploy/monitoring, dst: /usr/share/doc/binlogmq/deploy/monitoring }
      # The manual links to these.
      - { src: CHANGELOG.md, dst: /usr/share/doc/binlogmq/CHANGELOG.md }
      - { src: CONTRIBUTING.md, dst: /usr/share/doc/binlogmq/CONTRIBUTING.md }
      - { src: SECURITY.md, dst: /usr/share/doc/binlogmq/SECURITY.md }
      - { src: docker-compose.yml, dst: /usr/share/doc/binlogmq/docker-compose.yml }
      - { src: deploy/helm, dst: /usr/share/doc/binlogmq/deploy/helm }
      - { src: engine/example_test.go, dst: /usr/share/doc/binlogmq/engine/example_test.go }
      - { src: examples/cache/README.md, dst: /usr/share/doc/binlogmq/examples/cache/README.md }
      - { src: examples/cache/main.go, dst: /usr/share/doc/binlogmq/examples/cache/main.go }
      - { src: examples/cache/go.mod, dst: /usr/share/doc/binlogmq/examples/cache/go.mod }
      - { src: examples/cache/go.sum, dst: /usr/share/doc/binlogmq/examples/cache/go.sum }
      - { src: examples/search, dst: /usr/share/doc/binlogmq/examples/search }
      - { src: examples/clients, dst: /usr/share/doc/binlogmq/examples/clients }
      - { src: examples/pipeline/main.go, dst: /usr/share/doc/binlogmq/examples/pipeline/main.go }
      - { src: examples/subscriber/main.go, dst: /usr/share/doc/binlogmq/examples/subscriber/main.go }

# An image tag cannot contain "+".
dockers:
  - goarch: amd64
    use: buildx
    extra_files: [LICENSE, bin/THIRD_PARTY_LICENSES]
    image_templates: ['{{ .Env.IMAGE }}:{{ replace .Version "+" "_" }}-amd64']
    build_flag_templates: [--platform=linux/amd64, --target=release, --provenance=false]
  - goarch: arm64
    use: buildx
    extra_files: [LICENSE, bin/THIRD_PARTY_LICENSES]
    image_templates: ['{{ .Env.IMAGE }}:{{ replace .Version "+" "_" }}-arm64']
    build_flag_templates: [--platform=linux/arm64, --target=release, --provenance=false]

docker_manifests:
  - name_template: '{{ .Env.IMAGE }}:{{ replace .Version "+" "_" }}'
    image_templates: ['{{ .Env.IMAGE }}:{{ replace .Version "+" "_" }}-amd64', '{{ .Env.IMAGE }}:{{ replace .Version "+" "_" }}-arm64']

checksum: { name_template: checksums.txt }
changelog: { disable: true }
release: { disable: true }
