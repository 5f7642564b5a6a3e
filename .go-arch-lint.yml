# Imports point down this list, and a component names the peers that it may use. Tests are exempt.
# "make lint" checks this, and docs/internals/architecture.md shows the layers.
version: 3
workdir: .
allow:
  depOnAnyVendor: true
  deepScan: false
exclude: [examples/cache, examples/search, test, tools, testenv, engine/internal/simulated, codec/codectest, sink/sinktest]
excludeFiles: ['.*_test\.go$']

components:
  programs: { in: [., cmd/**, examples/**] }
  app: { in: app/** }
  engine: { in: engine/** }
  optional: { in: [engine/awsiam, engine/pulsarclient] }

  control: { in: control/** }
  factory: { in: control/factory }
  mirrorRules: { in: [control/mirror/drift, control/mirror/policy] }

  bridge: { in: bridge }
  encoder: { in: [bridge/encode, bridge/transform, bridge/schemaregistry] }

  client: { in: client }
  server: { in: server/** }
  codec: { in: codec }
  codecKinds: { in: codec/*/** }

  connector: { in: connector/** }
  sink: { in: sink }
  sinkKinds: { in: sink/*/** }
  meta: { in: [meta, meta/internal/manifest] }
  metaKinds: { in: meta/*/** }
  store: { in: store }
  config: { in: config/** }
  admin: { in: admin }

  value: { in: [event, internal/value/**] }
  lib: { in: internal/lib/** }

commonComponents: [lib, value]

# The engine and the control layer reach kinds of sinks, codecs and state stores only through the factory.
# Only programs import the optional packages, which register themselves.
deps:
  programs: { mayDependOn: [app, engine, optional, client, server, meta, config, admin] }
  optional: { mayDependOn: [factory, sink, sinkKinds, config] }
  app: { mayDependOn: [app, engine, control, factory, mirrorRules, bridge, encoder, connector, sink, sinkKinds, meta, metaKinds, config, admin] }
  engine: { mayDependOn: [engine, control, factory, mirrorRules, bridge, encoder, server, codec, connector, sink, meta, store, config, admin] }
  control: { mayDependOn: [control, factory, mirrorRules, bridge, encoder, server, codec, connector, sink, meta, store, config, admin] }
  factory: { mayDependOn: [bridge, encoder, server, codec, codecKinds, connector, sink, sinkKinds, meta, metaKinds, store, config] }
  mirrorRules: { mayDependOn: [mirrorRules, config, admin] }
  bridge: { mayDependOn: [encoder, server, codec, sink, store, config] }
  encoder: { mayDependOn: [encoder, codec, sink, config] }
  client: { mayDependOn: [server] }
  server: { mayDependOn: [server, meta, store, config] }
  codecKinds: { mayDependOn: [codec, codecKinds, config] }
  connector: { mayDependOn: [connector, config] }
  sinkKinds: { mayDependOn: [sink, sinkKinds, config] }
  meta: { mayDependOn: [meta] }
  metaKinds: { mayDependOn: [meta, metaKinds, config] }
  config: { mayDependOn: [config] }
