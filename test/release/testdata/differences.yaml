# How the current binary differs from the releases, by part of TestBehavior.
#
#   from       the releases: 899e6c0 is 0.1, fc42e70 is 0.2, d17cdc88 is 0.3, e99c10d3 is 0.4, a0339403 is 0.5, a501a556 is 0.6,
#              85b61ea0 is 0.7, and 787a52b4 is 0.8
#   at         where, as the test prints it; each pattern must occur with each release
#   was, now   the two values; optional
#   accepted   why the difference stays
#
# In at, was and now, * stands for any text.

messages:
  - from: [899e6c0]
    at: ["*.uniques.0.*"]
    accepted: Since 0.2, new sinks key a table by its unique NOT NULL key. Sinks with state from 0.1 keep their keys.
  - from: [899e6c0]
    at: ["maxwell.*.value"]
    now: '*"xid":42949*'
    accepted: Without GTIDs, 0.1 repeated an xid in each binlog file. Since 0.2 it includes the file's number.
  - from: [899e6c0, fc42e70]
    at: ["*.header origin_txn"]
    was: (absent)
    accepted: Since 0.3, this header replaces gtid on a source without GTIDs, so that a sink can reconcile after a failover.
  - from: [899e6c0, fc42e70]
    at: [debezium.defaults.0.value]
    now: '*"default":7*'
    accepted: Since 0.3, value schemas have column defaults, as Debezium's do.
  - from: [899e6c0, fc42e70]
    at: ["debezium.pairs.*.header __debezium.oldkey", "debezium.pairs.*.header __debezium.newkey"]
    was: '{"schema":*'
    accepted: 0.3 broke readers of these headers by dropping the schema. Restoring it would break those written for 0.3.

tail:
  - from: [fc42e70]
    at: ["tail.*"]
    now: '{"database":*'
    accepted: 0.3 broke pipes by changing the default from canal-json to maxwell. Restoring it would break those written for 0.3.
  - from: [fc42e70]
    at: ["tail --format maxwell --envelope.*"]
    now: '*"origin_txn":*'
    accepted: The envelope shows the header origin_txn.

filters:
  - from: [fc42e70]
    at: ["where mg == 1.1", "where mg <= 1.1"]
    accepted: Since 0.3, a FLOAT 1.1 is above the literal 1.1, as in SQL. A new sink cannot have the meanings of both releases.
  - &partial-date
    from: [d17cdc88]
    at: ["where day >= '2026-01'", "where moment <= '2026'"]
    was: stops with [SINK_RULE_INVALID]
    accepted: 0.3 broke partial dates. They compare as text again, as in 0.2.
  - &temporal-values
    from: [fc42e70]
    at: ["where moment == '2026-01-01 00:00:00'", "where span > '20:00:00'"]
    was: rows []
    accepted: 0.2 compared times as text, and so dropped rows that SELECT returns.
  - &caseless-exclusion
    from: [fc42e70]
    at: ["tables: [$DB.*, '!$DB.DOSE']"]
    now: rows []
    accepted: Since 0.3, exclusions ignore case. Restoring the old meaning would publish tables that 0.3 hides.

resumed-filters:
  - *partial-date
  - *temporal-values
  - *caseless-exclusion

auto-repair:
  - from: [d17cdc88]
    at: ['*: filtered.{"id":"2"}']
    now: "*tombstone*"
    accepted: The row has changed and left the filter, as after SET NULL. 0.3 kept its stale message for good.
  - from: [d17cdc88]
    at: ['unattended: emptied.{"id":"1"}']
    was: (absent)
    accepted: A cascade now has its own repair, so the child of a deleted parent does not wait for the approval of other keys.

repair:
  - from: [fc42e70, d17cdc88]
    at:
      - 'with --delete-extra: filtered.{"id":"2"}'
      - "drifted: verify --repair --delete-extra --yes --json: output.tables.$DB.filtered.*"
    accepted: A cascade may have moved the row out of the filter. Earlier releases reported its key as extra, but --delete-extra left it and failed.
  - from: [fc42e70]
    at: ["*.header repair"]
    now: verify
    accepted: Since 0.3, this header distinguishes a repair from a change.

commands:
  - from: [899e6c0, fc42e70]
    at: ["stopped: cursor export: output.binlogmq_cursors", "stopped: cursor export: output.records.*.binlogmq_cursor"]
    accepted: These are the versions of stored formats. Earlier ones are still read.
  - from: [d17cdc88]
    at: ["stopped: cursor export: output.records.*.binlogmq_cursor"]
    accepted: Likewise. Version 4 adds the last captured transaction, for a failover without GTIDs.
  - from: [899e6c0, fc42e70]
    at: ["stopped: cursor forget --destination $DB --of lines --yes: exit code"]
    now: "0"
    accepted: Since 0.3, a configured sink's cursor can be deleted. Refusing again would break scripts written for 0.3.
  - from: [fc42e70]
    at: ["stopped: cursor set --sink lines --at latest --yes: exit code"]
    now: "0"
    accepted: Since 0.3, one sink can be moved forward. Refusing again would break scripts written for 0.3.

files:
  - from: [d17cdc88]
    at: ["after migrate: check: exit code"]
    now: "0"
    accepted: 0.3 broke scripts by requiring BINLOGMQ_ADMIN_TOKEN. Without it, the listener is now read-only.
  - from: [d17cdc88]
    at: ["migrate *: file.admin.token"]
    now: "${BINLOGMQ_ADMIN_TOKEN:-}"
    accepted: The variable is optional, and works as before if it is set.
  - from: [fc42e70]
    at: ["*: file.admin", "init *: file.admin.token_file", "*: file.on_failure"]
    was: (absent)
    accepted: Since 0.3, a new pipeline has a listener with a token, and stays up for recover. Scripts written for 0.3 rely on that.
  - from: [fc42e70]
    at: ["init *.system_versioned", "init *.kafka.compression", "init *.pulsar.batching", "init *.pulsar.hold", "init *.pulsar.schema"]
    was: (absent)
    accepted: 0.3 added these settings for new pipelines. Removing them would change the files of scripts written for 0.3.
  - from: [fc42e70]
    at: ["migrate *.compatibility"]
    was: (absent)
    accepted: migrate promises the original tool's topics, keys and partitions, which need this setting.
  - from: [fc42e70]
    at: ["migrate *.tables.*", "migrate *.columns.0.table"]
    now: (?i)*
    accepted: Debezium and Canal ignore the case of table names, so 0.2's translation missed tables.
  - from: [d17cdc88]
    at: ["init --mirror *.mirror"]
    now: "true"
    accepted: The help of --mirror promises topics that equal their tables, which needs this key.
  - from: [d17cdc88]
    at: ["init --mirror *.auto_repair", "init --mirror *.tombstones", "init --mirror *.topics"]
    now: (absent)
    accepted: The key mirror supplies these as defaults.
