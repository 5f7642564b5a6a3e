# Options of the connectors in TestMigratedDebezium, which adds the connection and JSON converters with schemas.
# PREFIX is unique for each connector, and every topic contains it. Names that end in gtid use MySQL 8.4 with GTIDs.
defaults:
  include.schema.changes: true
snapshot:
  snapshot.mode: initial
  snapshot.include.collection.list: shop.seed
  table.include.list: shop.seed,shop.outbox
  snapshot.select.statement.overrides: shop.seed
  snapshot.select.statement.overrides.shop.seed: SELECT * FROM shop.seed WHERE id > 1 ORDER BY id
types:
  <<: &bare {key.converter.schemas.enable: false, value.converter.schemas.enable: false}
  table.exclude.list: shop\.orders_[2-3],.*\.log
  decimal.handling.mode: string
  time.precision.mode: connect
  binary.handling.mode: hex
  tombstones.on.delete: false
  topic.delimiter: _
  message.key.columns: shop.users:phone,email
skipped:
  skipped.operations: d,t
  key.converter: org.apache.kafka.connect.storage.StringConverter
columns:
  column.exclude.list: .*\.password,shop.orders_.*.total
  column.mask.with.5.chars: shop.users.phone
  column.truncate.to.3.chars: shop.users.(bio|avatar)
  column.mask.hash.SHA-256.with.salt.pepper: shop.users.email
  column.mask.hash.v2.MD5.with.salt.pepper: shop.orders_1.note
include:
  table.include.list: shop.(users|outbox)
  column.include.list: shop.users.email,shop.users.b.*,shop.outbox.*
unwrap: &unwrap
  transforms: unwrap
  transforms.unwrap.type: io.debezium.transforms.ExtractNewRecordState
rewrite_gtid:
  <<: *unwrap
  transforms.unwrap.delete.tombstone.handling.mode: rewrite-with-tombstone
  transforms.unwrap.add.fields: op,table,source.ts_ms,db:database,gtid
  transforms.unwrap.add.headers: op,table
flat_key:
  <<: [*bare, *unwrap]
  table.include.list: shop.users,shop.outbox
  transforms: unwrap,key,remove,first,second
  transforms.unwrap.delete.tombstone.handling.mode: drop
  transforms.key.type: org.apache.kafka.connect.transforms.ExtractField$Key
  transforms.key.field: id
  transforms.remove.type: org.apache.kafka.connect.transforms.ReplaceField$Value
  transforms.remove.exclude: password
  transforms.first.type: org.apache.kafka.connect.transforms.RegexRouter
  transforms.first.regex: ([^.]+)\.shop\.(?<table>.*)
  transforms.first.replacement: $1_${table}
  transforms.second.type: org.apache.kafka.connect.transforms.RegexRouter
  transforms.second.regex: (.*)_users
  transforms.second.replacement: $1_people
renamed_and_cast:
  <<: *unwrap
  transforms: unwrap,rename,cast
  transforms.unwrap.delete.tombstone.handling.mode: rewrite
  transforms.rename.type: org.apache.kafka.connect.transforms.ReplaceField$Value
  transforms.rename.exclude: password
  transforms.rename.renames: id:row_id,total:amount,phone:bio,bio:phone
  transforms.cast.type: org.apache.kafka.connect.transforms.Cast$Value
  transforms.cast.spec: amount:float64,state:string,badge:string,email:string
inserted: &inserted
  <<: *unwrap
  transforms: unwrap,zone,cast,region
  transforms.unwrap.delete.tombstone.handling.mode: drop
  transforms.zone.type: org.apache.kafka.connect.transforms.InsertField$Value
  transforms.zone.static.field: zone
  transforms.zone.static.value: Zoë's "1\2"
  transforms.region.type: org.apache.kafka.connect.transforms.InsertField$Value
  transforms.region.static.field: region
  transforms.region.static.value: eu
  transforms.cast.type: org.apache.kafka.connect.transforms.Cast$Value
  transforms.cast.spec: total:string,badge:boolean
inserted_bare:
  <<: [*bare, *inserted]
  transforms.unwrap.delete.tombstone.handling.mode: tombstone
  transforms.cast.spec: total:int64,badge:float64
after: &after
  <<: *bare # with schemas, the row is optional only in Debezium
  transforms: after
  transforms.after.type: org.apache.kafka.connect.transforms.ExtractField$Value
  transforms.after.field: after
no_tombstones:
  <<: *after
  transforms: after,drop
  transforms.drop.type: org.apache.kafka.connect.transforms.Filter
  transforms.drop.predicate: isTombstone
  predicates: isTombstone
  predicates.isTombstone.type: org.apache.kafka.connect.transforms.predicates.RecordIsTombstone
delegate:
  value.converter: io.debezium.converters.BinaryDataConverter
  value.converter.delegate.converter.type: org.apache.kafka.connect.json.JsonConverter
  value.converter.delegate.converter.type.schemas.enable: false
shards: &shards
  transforms: merge
  transforms.merge.type: io.debezium.transforms.ByLogicalTableRouter
  transforms.merge.topic.regex: (.*)orders_\d+
  transforms.merge.topic.replacement: $1orders
flat_shards:
  <<: [*shards, *unwrap]
  transforms: unwrap,merge
  transforms.unwrap.delete.tombstone.handling.mode: rewrite
  transforms.merge.key.field.name: shard
  transforms.merge.key.field.regex: .*_(\d+)
  transforms.merge.key.field.replacement: $1
transactions: &transactions
  provide.transaction.metadata: true
  heartbeat.interval.ms: 100
transactions_gtid:
  <<: [*bare, *transactions]
  transforms: rename
  transforms.rename.type: org.apache.kafka.connect.transforms.RegexRouter
  transforms.rename.regex: (.*)
  transforms.rename.replacement: cdc.$1
outbox: &outbox
  table.include.list: shop.outbox
  transforms: outbox
  transforms.outbox.type: io.debezium.transforms.outbox.EventRouter
  transforms.outbox.route.topic.replacement: PREFIX.event.${routedByValue}
outbox_strings:
  <<: *outbox
  key.converter: org.apache.kafka.connect.storage.StringConverter
  value.converter: org.apache.kafka.connect.storage.StringConverter
  transforms.outbox.table.fields.additional.placement: type:header:eventType
  transforms.outbox.route.tombstone.on.empty.payload: true
outbox_expanded:
  <<: [*bare, *outbox]
  table.include.list: shop\..*
  transforms.outbox.table.expand.json.payload: true
  transforms.outbox.table.fields.additional.placement: type:envelope:kind
  transforms.outbox.predicate: isOutbox
  predicates: isOutbox
  predicates.isOutbox.type: org.apache.kafka.connect.transforms.predicates.TopicNameMatches
  predicates.isOutbox.pattern: .*\.outbox
