# Imports point one way: cmd -> cli -> engine -> components -> event.
# The engine reaches concrete sinks, codecs and state stores only through the
# factory. Helpers are open to all. Tests are exempt. "make lint" checks this.
version: 3
workdir: .
allow:
  depOnAnyVendor: true
  deepScan: false
exclude: [test, tools, testenv, internal/testenv, codec/codectest]
excludeFiles: ['.*_test\.go$']

components:
  event: { in: event }
  store: { in: store }
  meta: { in: meta }
  meta-kinds: { in: [meta/file, meta/mysql, meta/zookeeper, meta/metatest, meta/internal/**] }
  server: { in: server/** }
  metatest-forwarder: { in: server/metatest }
  bridge: { in: bridge }
  transform: { in: internal/transform }
  encode: { in: internal/encoding/encode }
  sqlvalue: { in: internal/encoding/sqlvalue }
  keyform: { in: internal/encoding/keyform }
  schemaregistry: { in: internal/encoding/schemaregistry }
  connector: { in: connector/** }
  codec: { in: codec }
  codec-kinds: { in: codec/** }
  sink: { in: sink }
  sink-kinds: { in: sink/** }
  admin: { in: admin }
  client: { in: client }
  config: { in: config }
  tablefilter: { in: tablefilter }
  telemetry: { in: [internal/cli/otlp, engine/internal/traffic] }
  migrate: { in: internal/migrate }
  memlimit: { in: engine/internal/memlimit }
  configdiff: { in: engine/internal/configdiff }
  configdoc: { in: config/internal/configdoc/** }
  awsiam: { in: internal/auth/awsiam }
  factory: { in: internal/factory }
  state: { in: internal/state }
  recovery: { in: internal/recovery/** }
  policy: { in: internal/verify/policy }
  verify: { in: internal/verify/** }
  operator: { in: internal/operator }
  engine: { in: engine/** }
  cli: { in: internal/cli }
  examples: { in: examples/** }
  cmd: { in: cmd/** }
  helpers: { in: internal/** }

commonComponents: [helpers, policy]

deps:
  store: { mayDependOn: [event] }
  meta: { mayDependOn: [event] }
  meta-kinds: { mayDependOn: [event, meta, meta-kinds] }
  metatest-forwarder: { mayDependOn: [meta, meta-kinds] }
  server: { mayDependOn: [event, store, meta, server] }
  transform: { mayDependOn: [codec, event, sink] }
  sqlvalue: { mayDependOn: [event] }
  keyform: { mayDependOn: [event, sqlvalue] }
  encode: { mayDependOn: [event, sink, codec, transform, keyform, sqlvalue] }
  bridge: { mayDependOn: [event, store, server, sink, codec, transform, encode, keyform] }
  schemaregistry: { mayDependOn: [codec, sink] }
  client: { mayDependOn: [event, server] }
  connector: { mayDependOn: [event, connector, sqlvalue] }
  codec: { mayDependOn: [event, codec-kinds] }
  codec-kinds: { mayDependOn: [event, codec, codec-kinds] }
  sink-kinds: { mayDependOn: [sink, sink-kinds] }
  telemetry: { mayDependOn: [event, admin] }
  migrate: { mayDependOn: [config] }
  memlimit: { mayDependOn: [config] }
  configdiff: { mayDependOn: [config] }
  configdoc: { mayDependOn: [config] }
  factory: { mayDependOn: [schemaregistry, transform, awsiam, config, event, connector, store, server, bridge, encode, codec, codec-kinds, sink, sink-kinds, meta, meta-kinds] }
  state: { mayDependOn: [factory, config, event, connector, server, bridge, meta, admin] }
  recovery: { mayDependOn: [recovery, state, factory, config, event, connector, bridge, meta, admin] }
  verify: { mayDependOn: [verify, state, factory, config, event, connector, bridge, encode, sink, meta, admin] }
  operator: { mayDependOn: [recovery, verify, state, factory, config, event, connector, bridge, encode, sink, sink-kinds, meta, meta-kinds, admin] }
  engine: { mayDependOn: [recovery, verify, engine, telemetry, state, factory, configdiff, memlimit, config, event, connector, store, server, bridge, encode, sink, meta, admin] }
  cli: { mayDependOn: [recovery, verify, migrate, engine, telemetry, operator, state, factory, config, event, connector, meta, admin] }
  examples: { mayDependOn: [engine, config, event, server] }
  cmd: { mayDependOn: [cli] }
