openapi: 3.0.3
info:
  title: binlogmq admin API
  version: "1"
  description: |
    `admin.listen` serves the dashboard, probes, metrics, status and live control of one binlogmq process.
    With `admin.advertise`, `/api/` [covers the cluster](../guide/deployment.md#any-node-answers), unless the query has `local=true`.
    Without it, send a pipeline's requests to its owner. Send bodies as `application/json`.
    For the status, the events and the stops, `brief=true` omits row keys and shortens long lists.

    ```sh
    curl -H "Authorization: Bearer $TOKEN" https://cdc-1:8088/api/status
    curl -H "Authorization: Bearer $TOKEN" --json '{"dry_run": true}' https://cdc-1:8088/api/reload
    ```

    ## Access

    ```yaml
    admin:
      listen: 0.0.0.0:8088
      token_file: /run/secrets/admin-token   # create one with: openssl rand -hex 32
      tls: {cert: admin.pem, key: admin.key}
    ```

    `/api/` and profiles need the token. Probes and metrics do not, so they show names, positions and errors, but no row keys or snapshot conditions.

    - **Without a configured token, the listener serves only probes and metrics.** With shared state, binlogmq refuses such a listener unless it has `admin.read_only`.
    - Every change request is logged as `admin change request`, with its path, status and client address, at any `log.level`.
    - To change an inline token, edit it and run
      `BINLOGMQ_ADMIN_TOKEN=OLD binlogmq reload`.

    ## The socket

    With file state, the process also serves this API on the Unix socket `admin.sock` in the state directory. Only its own user
    and root can open it, so it needs no token and no `admin` key.

    ```sh
    curl --unix-socket data/admin.sock http://localhost/api/status
    ```

    Backups can skip the socket. If it cannot be created, binlogmq
    runs without it, and commands print the reason from `admin.sock.error`. Outside Linux, the directory's path can have at most 81 bytes.

    ## Dashboard

    Open `/` in a browser, and sign in with the token. The page shows each pipeline with its rate, lag, tables, snapshots and recent events.
    It can pause, resume, snapshot, reload and recover. It asks before it applies a choice, and applies nothing if the stop has changed meanwhile.
    A reload applies the changes that its dialog shows, even if the file is edited again before you confirm.

    The page loads nothing from other hosts, and shows no row data. It keeps the token until the tab closes. Its URLs are relative,
    so a proxy can serve it under a path.

    ## Profiles

    With `admin.pprof: true`, `/debug/pprof/` serves Go's profiles, such as `/debug/pprof/profile?seconds=10`.
servers:
  - url: /
security:
  - token: []

paths:
  /:
    get:
      operationId: getDashboard
      summary: The dashboard
      security: []
      responses:
        "200":
          description: The page, which asks for the token.
          content: {text/html: {}}
        "403":
          description: The listener has no token. The text says how to set one.
          content: {text/plain: {}}
  /livez:
    get:
      operationId: getLiveness
      summary: Liveness probe
      description: Use only this probe to decide on restarts.
      security: []
      responses:
        "200":
          description: The process responds.
          content: {application/json: {}}
  /readyz:
    get:
      operationId: getReadiness
      summary: Readiness probe
      security: []
      responses:
        "200":
          description: Every pipeline is connected, paused, on standby or waiting for its first client. One with sinks or Canal clients also needs a saved start position. Brokers do not count.
          content: {application/json: {schema: {$ref: "#/components/schemas/Report"}}}
        "503":
          description: A pipeline is not ready.
          content: {application/json: {schema: {$ref: "#/components/schemas/Report"}}}
  /rolloutz:
    get:
      operationId: getRollout
      summary: Readiness probe for rolling updates
      description: Once it has passed, it stays passed. See [Rollouts](../guide/deployment.md#rollouts).
      security: []
      responses:
        "200":
          description: This node can use every source and sink that works on another node.
          content: {application/json: {}}
        "503":
          description: It cannot, or does not know yet.
          content: {application/json: {}}
  /healthz:
    get:
      operationId: getHealth
      summary: Health probe
      description: Idle sinks probe their broker every 5 seconds.
      security: []
      responses:
        "200":
          description: No pipeline, sink or snapshot has an error, and no needed binlog is purged.
          content: {application/json: {schema: {$ref: "#/components/schemas/Report"}}}
        "503":
          description: A pipeline, sink or snapshot has an error, or a needed binlog is purged.
          content: {application/json: {schema: {$ref: "#/components/schemas/Report"}}}
  /metrics:
    get:
      operationId: getMetrics
      summary: Prometheus metrics
      security: []
      responses:
        "200":
          description: The metrics.
          content: {text/plain: {}}
  /api/openapi.yaml:
    get:
      operationId: getOpenAPI
      summary: This API in OpenAPI format
      responses:
        "200":
          description: The API description.
          content: {application/yaml: {}}
  /api/status:
    get:
      operationId: getStatus
      parameters:
        - {$ref: "#/components/parameters/brief"}
        - {name: owner_of, in: query, schema: {type: string}, description: "a destination; only its owner's report, instead of the cluster's"}
      summary: The health report, with rates, last errors and the busiest tables
      responses:
        "200":
          description: The report, healthy or not.
          content: {application/json: {schema: {$ref: "#/components/schemas/Report"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/tables:
    get:
      operationId: getTables
      summary: The tables of each sink, with topic, rate and mirror state
      description: A request asks the source for its tables after DDL, a reload, or five minutes.
      parameters:
        - {name: search, in: query, schema: {type: string}, description: "words that must each occur in the table, topic, sink or destination, in any letter case"}
        - {name: state, in: query, schema: {type: string, enum: [unchecked, equal, repairing, needs_approval, cannot_converge, kept]}, description: "only this mirror state"}
        - {name: sort, in: query, schema: {type: string, enum: [name, rate], default: name}, description: "rate lists the busiest first"}
        - {name: offset, in: query, schema: {type: integer, minimum: 0}, description: "the matches to skip"}
        - {name: limit, in: query, schema: {type: integer, minimum: 0, maximum: 1000, default: 50}, description: "the size of the page"}
      responses:
        "200":
          description: One page of the matching tables.
          content: {application/json: {schema: {$ref: "#/components/schemas/TablePage"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/history:
    get:
      operationId: getHistory
      summary: Rate and lag over the last five minutes
      responses:
        "200":
          description: One series per source and sink.
          content: {application/json: {schema: {$ref: "#/components/schemas/History"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/events:
    get:
      operationId: getEvents
      parameters: [{$ref: "#/components/parameters/brief"}]
      summary: Recent failures, recoveries, requests and snapshots
      description: |
        - An event that recurs within 30 minutes is listed once, with a `count`. A full list first drops repairs, and then the most frequent kind.
        - The status is compared every two seconds and around each request, so a shorter failure can be missed.
        - Reloads, choices and rewind requests are listed if they came through the admin API, as those of commands do. Dry runs are not.
      responses:
        "200":
          description: At most 200 events since the process started, newest first. The log is the permanent record.
          content: {application/json: {schema: {$ref: "#/components/schemas/Events"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/reload:
    post:
      operationId: reload
      summary: Validate and apply the configuration file
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/ReloadRequest"}}}
      responses:
        "200":
          description: The file is valid. After an error response, nothing has changed.
          content: {application/json: {schema: {$ref: "#/components/schemas/ReloadResult"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/destinations/{destination}/pause:
    post:
      operationId: pauseDestination
      summary: Pause all sinks
      parameters: [{$ref: "#/components/parameters/destination"}]
      responses:
        "200":
          description: The pause is saved, and the sinks have stopped.
          content: {application/json: {schema: {$ref: "#/components/schemas/Answer"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/destinations/{destination}/resume:
    post:
      operationId: resumeDestination
      summary: Resume all sinks, and retry what has failed
      parameters: [{$ref: "#/components/parameters/destination"}]
      responses:
        "200":
          description: The sinks are starting.
          content: {application/json: {schema: {$ref: "#/components/schemas/Answer"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/destinations/{destination}/sinks/{sink}/pause:
    post:
      operationId: pauseSink
      summary: Pause one sink
      parameters: [{$ref: "#/components/parameters/destination"}, {$ref: "#/components/parameters/sink"}]
      responses:
        "200":
          description: The pause is saved, and the sink has stopped.
          content: {application/json: {schema: {$ref: "#/components/schemas/Answer"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/destinations/{destination}/sinks/{sink}/resume:
    post:
      operationId: resumeSink
      summary: Resume or retry one sink
      parameters: [{$ref: "#/components/parameters/destination"}, {$ref: "#/components/parameters/sink"}]
      responses:
        "200":
          description: The sink is starting.
          content: {application/json: {schema: {$ref: "#/components/schemas/Answer"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/destinations/{destination}/sinks/{sink}/rewind:
    post:
      operationId: rewindSink
      summary: Publish earlier changes to one sink again
      parameters: [{$ref: "#/components/parameters/destination"}, {$ref: "#/components/parameters/sink"}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/RewindRequest"}}}
      responses:
        "200":
          description: The request is saved, unless it was a dry run.
          content: {application/json: {schema: {$ref: "#/components/schemas/RewindResult"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/destinations/{destination}/recover:
    get:
      operationId: getStops
      summary: What has stopped, and the choices that restart it
      description: This may contact the source, and take several seconds.
      parameters:
        - {$ref: "#/components/parameters/destination"}
        - {$ref: "#/components/parameters/brief"}
        - {name: sink, in: query, schema: {type: string}, description: "only the stops that affect this sink"}
      responses:
        "200":
          description: The stops; none if there is nothing to recover.
          content: {application/json: {schema: {$ref: "#/components/schemas/RecoverResult"}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: recover
      summary: Apply a choice to what has stopped
      description: |
        A choice can skip, repeat or delete data. List the stops first, and send their IDs in `stops`.

        ```sh
        curl -H "Authorization: Bearer $TOKEN" 'https://cdc-1:8088/api/destinations/shop/recover?sink=orders'
        curl -H "Authorization: Bearer $TOKEN" --json '{"sink": "orders", "choice": "skip", "stops": ["ID"]}' \
          https://cdc-1:8088/api/destinations/shop/recover
        ```
      parameters: [{$ref: "#/components/parameters/destination"}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/RecoverRequest"}}}
      responses:
        "200":
          description: The selected stops, as they were before the choice.
          content: {application/json: {schema: {$ref: "#/components/schemas/RecoverResult"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/destinations/{destination}/snapshot:
    get:
      operationId: getSnapshots
      summary: Snapshot queue and progress
      parameters: [{$ref: "#/components/parameters/destination"}]
      responses:
        "200":
          description: The current state.
          content: {application/json: {schema: {$ref: "#/components/schemas/Snapshot"}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: startSnapshot
      summary: Request a snapshot
      description: |
        All fields are optional.

        ```json
        {"tables": ["shop.*"], "where": {"shop.orders": "id > 5"}, "sinks": ["kafka"]}
        ```
      parameters: [{$ref: "#/components/parameters/destination"}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotRequest"}}}
      responses:
        "202":
          description: The request is queued.
          content: {application/json: {schema: {$ref: "#/components/schemas/Answer"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/destinations/{destination}/snapshot/cancel:
    post:
      operationId: cancelSnapshot
      summary: Cancel one snapshot, or all
      parameters: [{$ref: "#/components/parameters/destination"}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/CancelRequest"}}}
      responses:
        "200":
          description: Canceled.
          content: {application/json: {schema: {$ref: "#/components/schemas/Answer"}}}
        default: {$ref: "#/components/responses/Error"}

components:
  securitySchemes:
    token: {type: http, scheme: bearer}
  parameters:
    brief: {name: brief, in: query, schema: {type: boolean}, description: "true omits row keys, and shortens or omits the lists that grow with the tables"}
    destination: {name: destination, in: path, required: true, schema: {type: string}}
    sink: {name: sink, in: path, required: true, schema: {type: string}}
  responses:
    Error:
      description: |
        - 400: invalid request or configuration
        - 401: missing or wrong token
        - 403: read-only, or the listener has no token
        - 404: no such pipeline, sink or snapshot
        - 409: another node owns the pipeline, or its state does not allow the change
        - 413: body above 1 MiB
        - 429: 16 snapshots are already queued
        - 503: the source or state store is unreachable
      content: {application/json: {schema: {$ref: "#/components/schemas/Answer"}}}
  schemas:
    History: {type: array, items: {$ref: "#/components/schemas/Series"}}
    Events: {type: array, items: {$ref: "#/components/schemas/Event"}}
    Event:
      type: object
      description: |
        Later releases may add kinds.

        | Subject | `kind` |
        |---|---|
        | Destination, sink or client | `started`, `added`, `removed`, `paused`, `resumed`, `failing` (still retrying), `failed`, `recovered` |
        | Recovery | `retried`, `choice_applied` (with what it skipped, repeated or deleted), `choice_refused` |
        | Rewind | `rewind_requested`, `rewind_canceled`, `rewind_started`, `rewind_ended` |
        | Reload | `reload_applied` (with the changed keys, but not their values), `reload_refused` |
        | Source | `source_connected`, `source_disconnected`, `source_changed`, `position_lost`, `binlog_purged` |
        | Cluster | `owner_changed` |
        | Snapshot | `snapshot_queued`, `snapshot_finished`, `snapshot_canceled`, `snapshot_failing`, `snapshot_recovered` |
      properties:
        time: {type: string, format: date-time, description: "of the last occurrence"}
        kind: {type: string}
        level: {type: string, description: "info, warning or error"}
        node: {type: string, description: "in the list of a cluster"}
        destination: {type: string, description: "absent for the whole process"}
        sink: {type: string, description: "a sink or client; absent for the whole destination"}
        repairs: {type: string, description: "the table, if the snapshot is a repair"}
        message: {type: string}
        code: {type: string, description: "of the error"}
        error: {type: string}
        count: {type: integer, description: "occurrences since first"}
        first: {type: string, format: date-time, description: "the first occurrence"}
    Report:
      type: object
      properties:
        version: {type: string}
        started: {type: string, format: date-time}
        destinations: {type: array, items: {$ref: "#/components/schemas/Destination"}}
        deployment: {type: string}
        config: {type: string, description: "absolute path of the configuration file"}
        state_location: {type: string, description: "absolute directory, database or ZooKeeper path"}
        node: {type: string, description: "this process's name"}
        time: {type: string, format: date-time}
        read_only: {type: boolean, description: "control requests are refused"}
        nodes: {type: array, items: {$ref: "#/components/schemas/Node"}, description: "if the report covers a cluster"}
    Node:
      type: object
      properties:
        name: {type: string}
        url: {type: string, description: "a node without one is not checked"}
        error: {type: string}
        version: {type: string, description: "in a status"}
        warning: {type: string, description: "in a status: what could go wrong in a takeover, or a duplicate name"}
        outcome: {type: string, description: "of a reload: checked, applied, not applied, unknown or not checked"}
    Destination:
      type: object
      properties:
        name: {type: string}
        state: {type: string, description: "idle, reading, failed, waiting, paused or standby"}
        phase: {type: string, description: "of the supervisor: standby, starting, running, draining, restarting, failed or stopped"}
        owner: {type: boolean, description: "this process has the destination's lease"}
        epoch: {type: integer, format: int64, description: "of the current or last lease; 0 without a cluster"}
        meta_connected: {type: boolean, description: "the state store is reachable"}
        error: {type: string, description: "why it is not healthy, with the remedy"}
        connected: {type: boolean, description: "the binlog stream is connected"}
        since: {type: string, description: "when connected last changed, RFC 3339 in UTC"}
        position: {type: string, description: "of the reader"}
        lag_known: {type: boolean, description: "false while the source's position is unknown, and with it lag_bytes"}
        lag_seconds: {type: number, description: "age of the oldest change not yet acknowledged by every sink; 0 when there is none"}
        lag_unknown: {type: boolean, description: "that age is unknown, and may exceed lag_seconds"}
        source_stalled: {type: boolean, description: "changes do not reach the server that is read; error says why"}
        replica_delay_seconds: {type: number, description: "how far that server is behind its own source; absent unless it is a replica that reports it"}
        read_up_to: {type: string, format: date-time, description: "the reader has passed all that the source committed before then"}
        lag_bytes: {type: integer, format: int64, description: "binlog bytes not read yet"}
        bytes: {type: integer, format: int64, description: "binlog bytes read"}
        events: {type: integer, format: int64, description: "binlog events read"}
        rows: {type: integer, format: int64, description: "row changes captured"}
        reconnects: {type: integer, format: int64}
        skipped_transactions: {type: integer, format: int64, description: "by cursor skip"}
        passed_statements: {type: integer, format: int64, description: "skipped by statement_format: skip"}
        unread_rows: {type: integer, format: int64, description: "skipped by on_table_error: skip"}
        lost_positions: {type: integer, format: int64, description: "times on_lost_position was applied"}
        ring_events: {type: integer, format: int64, description: "events in the ring buffer"}
        ring_bytes: {type: integer, format: int64, description: "their size"}
        ring_bytes_limit: {type: integer, format: int64, description: "capacity of the ring buffer"}
        sinks: {type: array, items: {$ref: "#/components/schemas/Sink"}}
        snapshot: {$ref: "#/components/schemas/Snapshot"}
        scan: {$ref: "#/components/schemas/Scan"}
        commit_wait: {type: string, description: "why the source may not have committed the next transaction, after ten seconds. It does not affect health."}
        source: {type: string, description: "the server's address"}
        owner_node: {type: string, description: "the name of the process that has the lease, or keeps a stop"}
        retention: {$ref: "#/components/schemas/Retention"}
        output_digest: {type: string, description: "of this node's output settings, if nodes can share the state"}
        warning: {type: string, description: "how the settings of a standby are outdated"}
        start_pending: {type: boolean, description: "No node is known to have fixed the start position yet, so this one is not ready."}
        rule_warnings: {type: array, items: {$ref: "#/components/schemas/RuleWarning"}, description: They do not affect health.}
        inherited_rules: {type: array, items: {type: string}, description: "the tables that inherit each rule, and how to confirm or end that"}
        rows_per_second: {type: number, description: "only in /api/status"}
        last_error: {$ref: "#/components/schemas/PastError"}
        earlier_rows: {type: integer, format: int64, description: "captured before a restart of the destination reset rows"}
        reported_by: {type: string, description: "a node, if the report covers a cluster"}
        last_retention: {$ref: "#/components/schemas/Retention"}
        busiest_tables: {type: array, items: {$ref: "#/components/schemas/TableRate"}}
    Scan:
      type: object
      properties:
        purpose: {type: string, description: "what a scan of the binlog looks for, as text for people"}
        since: {type: string, format: date-time}
        file: {type: string, description: "how far it is; absent while the server searches"}
        offset: {type: integer, format: int64}
        end_file: {type: string, description: "where it will end, if that is known"}
        end_offset: {type: integer, format: int64}
    Retention:
      type: object
      properties:
        file: {type: string, description: "the oldest binlog that is still needed"}
        needed_by: {type: string, description: "a sink or client"}
        seconds_left: {type: number, description: "until the source may purge it, unless forever"}
        forever: {type: boolean, description: "the source does not expire it"}
        purged: {type: boolean, description: "it is already gone"}
    PastError:
      type: object
      properties:
        error: {type: string}
        time: {type: string, format: date-time, description: "when it was last seen"}
    TableRate:
      type: object
      properties:
        name: {type: string}
        rows: {type: integer, format: int64}
        rows_per_second: {type: number}
    Sink:
      type: object
      properties:
        name: {type: string}
        kind: {type: string}
        state: {type: string, description: "idle, running, retrying, draining, stopped, paused or rewinding; connected for a client"}
        error: {type: string}
        rows: {type: integer, format: int64, description: "row changes published and confirmed; not those that the sink filters out"}
        messages: {type: integer, format: int64, description: "messages confirmed by the broker"}
        bytes: {type: integer, format: int64, description: "their keys, values and headers"}
        in_flight_messages: {type: integer, format: int64, description: "awaiting confirmation"}
        in_flight_bytes: {type: integer, format: int64, description: "their size"}
        retries: {type: integer, format: int64, description: "requests repeated"}
        commits: {type: integer, format: int64, description: "Kafka transactions committed"}
        spread_transactions: {type: integer, format: int64, description: "source transactions split across Kafka transactions"}
        hanging_partitions: {type: integer, format: int64, description: "where a hanging transaction blocks consumers"}
        throttled: {type: boolean, description: A broker's quota is delaying messages.}
        throttled_seconds: {type: number}
        warnings: {type: array, items: {type: string}, description: They do not affect health.}
        drift:
          type: array
          description: Tables whose messages may no longer match their rows. It does not affect health.
          items: {$ref: "#/components/schemas/Drift"}
        auto_repair: {type: boolean}
        checked: {type: array, items: {$ref: "#/components/schemas/CheckedTable"}}
        table_states: {type: array, items: {$ref: "#/components/schemas/TableState"}, description: "with auto_repair: each table, by name"}
        comparing: {$ref: "#/components/schemas/Comparison"}
        indexing: {$ref: "#/components/schemas/Comparison"}
        table_counts: {type: object, additionalProperties: {type: integer}, description: "with brief: the number of tables in each state"}
        more_drift: {type: integer, description: "with brief: the drift records that did not fit"}
        rollbacks: {type: integer, format: int64, description: "replays from the last acknowledgement"}
        stubs: {type: integer, format: int64, description: "oversized messages replaced by a stub"}
        splits: {type: integer, format: int64, description: "messages above the limit that were split"}
        dead_letters: {type: integer, format: int64}
        outbox_bad_rows: {type: integer, format: int64, description: "skipped or diverted by on_bad_row"}
        outbox_updates: {type: integer, format: int64}
        heartbeat_failures: {type: integer, format: int64}
        ordinal: {type: integer, format: int64, description: "highest acknowledged"}
        behind: {type: integer, format: int64, description: "ordinals read and not acknowledged"}
        lag_seconds: {type: number, description: "age of the oldest unacknowledged change"}
        lag_unknown: {type: boolean, description: "that age is unknown, and lag_seconds is 0"}
        cursor_age_seconds: {type: number, description: "time since the last save of a changed cursor; 0 if saved"}
        catching_up: {type: boolean, description: "fed by a catch-up reader"}
        internal_errors: {type: integer, format: int64, description: "accounting errors, which indicate a bug"}
        replaying: {type: boolean, description: "finishing unacknowledged changes with its previous settings"}
        paused_since: {type: string, format: date-time}
        holds_snapshot: {type: boolean, description: "a snapshot cannot finish during its pause or rewind"}
        rows_per_second: {type: number, description: "only in /api/status"}
        last_error: {$ref: "#/components/schemas/PastError"}
    RewindRequest:
      type: object
      properties:
        at: {type: string, description: "earliest, FILE:OFFSET, gtid:SET or an RFC 3339 time"}
        cancel: {type: boolean, description: "end the rewind, and return to the cursor"}
        move: {type: boolean, description: "also accept a later position, and a sink whose cursor is lost or corrupt"}
        dry_run: {type: boolean, description: "only report the effect"}
    RewindResult:
      type: object
      properties:
        from: {type: string, description: "the position at which the rewind starts"}
        until: {type: string, description: "the sink's cursor"}
        moved: {type: string, description: "the effect, if the cursor itself moves from until to from"}
        note: {type: string, description: "what the binlog covers, if the position is a time"}
        warning: {type: string, description: "names the outboxes whose events the request may skip or repeat"}
    Drift:
      type: object
      properties:
        table: {type: string, description: "schema.table; * stands for all"}
        cause: {type: string}
        detail: {type: string, description: "of the latest event"}
        since: {type: string, format: date-time, description: "the first event"}
        last: {type: string, format: date-time, description: "no event was read after it"}
        fix: {type: string, description: "a command"}
        outbox: {type: boolean, description: "events of an outbox may be missing; only the recovery choice acknowledge clears the record"}
        expected: {type: boolean, description: "every application causes it, so status only counts it"}
        automatic: {type: boolean, description: "a repair is queued, so fix is optional"}
        needs_approval: {type: boolean, description: "the recovery choice delete applies"}
        deletes_waiting: {type: integer, format: int64, description: "for that choice, once they are counted"}
        pattern: {type: string, description: "selects the table for that choice"}
        original: {type: string, description: "the table that a held-back one was made from"}
        has_rows: {type: boolean, description: "a held-back table has had rows, or cannot be read"}
        dropped: {type: boolean, description: "a held-back table was dropped with rows; the recovery choice acknowledge clears the record"}
    SinkDrift:
      type: object
      properties:
        destination: {type: string}
        sink: {type: string}
        table: {type: string, description: "schema.table; * stands for all"}
        cause: {type: string}
        detail: {type: string, description: "of the latest event"}
        since: {type: string, format: date-time, description: "the first event"}
        last: {type: string, format: date-time, description: "no event was read after it"}
        fix: {type: string, description: "a command"}
        outbox: {type: boolean, description: "events of an outbox may be missing; only the recovery choice acknowledge clears the record"}
        expected: {type: boolean, description: "every application causes it, so status only counts it"}
        automatic: {type: boolean, description: "a repair is queued, so fix is optional"}
        needs_approval: {type: boolean, description: "the recovery choice delete applies"}
        deletes_waiting: {type: integer, format: int64, description: "for that choice, once they are counted"}
        pattern: {type: string, description: "selects the table for that choice"}
        original: {type: string, description: "the table that a held-back one was made from"}
        has_rows: {type: boolean, description: "a held-back table has had rows, or cannot be read"}
        dropped: {type: boolean, description: "a held-back table was dropped with rows; the recovery choice acknowledge clears the record"}
    TableState:
      type: object
      properties:
        table: {type: string, description: "schema.table"}
        topic: {type: string}
        state: {type: string, enum: [unchecked, equal, repairing, needs_approval, cannot_converge, kept]}
        since: {type: string, format: date-time, description: "of the oldest unresolved drift, or of the proof of equality"}
        reason: {type: string}
        fix: {type: string, description: "the command or change that makes the table equal"}
        choice: {type: string, enum: [delete, adopt], description: "the recovery choice in fix, if any"}
        pattern: {type: string, description: "selects only this table; present with choice, and in /api/tables"}
        awaits: {type: string, enum: [repair, operator], description: "present while a copy of the topic is incomplete; repair includes a fill"}
        repaired_up_to: {type: string, format: date-time, description: "while it awaits a repair: earlier drift is repaired"}
        deletes_waiting: {type: integer, format: int64}
        keyless: {type: boolean, description: "it has no key, and no message is known to be missing; status only counts it"}
        absent_rows: {type: integer, format: int64, description: "have no message and need none"}
        other_producer_keys: {type: integer, format: int64, description: "have no row, and another producer wrote them"}
        adoptable_keys: {type: integer, format: int64, description: "those that the choice adopt would delete"}
        counted: {type: string, format: date-time, description: "when that number last changed; send it as up_to"}
    SinkTableState:
      type: object
      properties:
        destination: {type: string}
        sink: {type: string}
        table: {type: string, description: "schema.table"}
        topic: {type: string}
        state: {type: string, enum: [unchecked, equal, repairing, needs_approval, cannot_converge, kept]}
        since: {type: string, format: date-time, description: "of the oldest unresolved drift, or of the proof of equality"}
        reason: {type: string}
        fix: {type: string, description: "the command or change that makes the table equal"}
        choice: {type: string, enum: [delete, adopt], description: "the recovery choice in fix, if any"}
        pattern: {type: string, description: "selects only this table; present with choice, and in /api/tables"}
        awaits: {type: string, enum: [repair, operator], description: "present while a copy of the topic is incomplete; repair includes a fill"}
        repaired_up_to: {type: string, format: date-time, description: "while it awaits a repair: earlier drift is repaired"}
        deletes_waiting: {type: integer, format: int64}
        keyless: {type: boolean, description: "it has no key, and no message is known to be missing; status only counts it"}
        absent_rows: {type: integer, format: int64, description: "have no message and need none"}
        other_producer_keys: {type: integer, format: int64, description: "have no row, and another producer wrote them"}
        adoptable_keys: {type: integer, format: int64, description: "those that the choice adopt would delete"}
        counted: {type: string, format: date-time, description: "when that number last changed; send it as up_to"}
    Table:
      type: object
      properties:
        destination: {type: string}
        sink: {type: string}
        table: {type: string, description: "schema.table"}
        topic: {type: string}
        state: {type: string, description: "as in TableState; empty without auto_repair"}
        since: {type: string, format: date-time, description: "of the oldest unresolved drift, or of the proof of equality"}
        reason: {type: string}
        fix: {type: string, description: "the command or change that makes the table equal"}
        choice: {type: string, enum: [delete, adopt], description: "the recovery choice in fix, if any"}
        pattern: {type: string, description: "selects only this table; present with choice, and in /api/tables"}
        awaits: {type: string, enum: [repair, operator], description: "present while a copy of the topic is incomplete; repair includes a fill"}
        repaired_up_to: {type: string, format: date-time, description: "while it awaits a repair: earlier drift is repaired"}
        deletes_waiting: {type: integer, format: int64}
        keyless: {type: boolean, description: "it has no key, and no message is known to be missing; status only counts it"}
        absent_rows: {type: integer, format: int64, description: "have no message and need none"}
        other_producer_keys: {type: integer, format: int64, description: "have no row, and another producer wrote them"}
        adoptable_keys: {type: integer, format: int64, description: "those that the choice adopt would delete"}
        counted: {type: string, format: date-time, description: "when that number last changed; send it as up_to"}
        rows: {type: integer, format: int64, description: "confirmed since the sink started"}
        rows_per_second: {type: number, description: "over the last 10 to 20 seconds"}
    TablePage:
      type: object
      properties:
        tables: {type: array, items: {$ref: "#/components/schemas/Table"}}
        offset: {type: integer}
        matched: {type: integer}
        total: {type: integer}
        warning: {type: string, description: "why the list may be incomplete"}
    RuleWarning:
      type: object
      properties:
        reason: {type: string, description: "unmatched, unprotected or nodes_disagree"}
        text: {type: string, description: "why a column rule may fail to protect its data, with the fix"}
    CheckedTable:
      type: object
      properties:
        table: {type: string}
        equal: {type: string, format: date-time, description: "when it was last proven equal"}
        repaired_rows: {type: integer, format: int64}
        deleted_keys: {type: integer, format: int64}
        problem: {type: string, description: "of the last attempt"}
        uncovered: {type: boolean, description: "it cannot be compared"}
    Comparison:
      type: object
      description: The progress of a running automatic comparison and its repair, or of the build of a cascade index.
      properties:
        tables: {type: array, items: {type: string}, description: "empty for an index"}
        started: {type: string, format: date-time}
        step: {type: string}
        unit: {type: string, description: "what done counts"}
        done: {type: integer, format: int64, description: "in this step"}
        total: {type: integer, format: int64, description: "an estimate"}
        pass: {type: integer}
        passes: {type: integer, description: "an estimate; above 1 if temp_bytes is too small"}
        seconds_left: {type: integer, format: int64, description: "of this step; an estimate"}
    StoredKey:
      type: object
      x-internal: true
      properties:
        partition: {type: integer, format: int32}
        key: {type: string, format: byte}
    RecoverRequest:
      type: object
      properties:
        sink: {type: string, description: "only the stops that affect this sink"}
        choice: {type: string, description: "the name of a listed choice; an unknown name gets 400; none changes nothing; with differ, verify reports differences in the selected tables"}
        stops: {type: array, items: {type: string}, description: "IDs of the reviewed stops; only those are changed, and the answer is 409 if one is gone"}
        tables: {type: array, items: {type: string}, description: "table patterns for the choices acknowledge and delete, where none means all; required for adopt"}
        exact: {type: boolean, x-internal: true, description: "a pattern selects only the record that is written like it, and never that of an outbox"}
        up_to: {type: string, format: date-time, description: "acknowledge only the events up to this time; adopt only the keys that were counted by then"}
        equal: {type: boolean, x-internal: true, description: "with acknowledge: a comparison has found the tables equal"}
        unreachable: {type: string, x-internal: true, description: "with differ: why verify cannot see the keys of the tables' removed rows"}
        shown:
          type: array
          description: "Limits the choice delete to these tables, and for each to this number of keys plus its max_deletes. Without it, the choice covers all that waits."
          items: {$ref: "#/components/schemas/ShownTable"}
    ShownTable:
      type: object
      properties:
        sink: {type: string}
        table: {type: string, description: "as in a drift record"}
        deletes: {type: integer, description: "its deletes_waiting; absent for a dropped table whose keys were not counted yet"}
    RecoverResult:
      type: object
      properties:
        stops: {type: array, items: {$ref: "#/components/schemas/Stop"}}
        drift: {type: array, items: {$ref: "#/components/schemas/SinkDrift"}}
        table_states:
          type: array
          description: The selected tables that may differ from their topics, or have other producers' keys.
          items: {$ref: "#/components/schemas/SinkTableState"}
    Stop:
      type: object
      properties:
        id: {type: string, description: "changes with the cause and the position"}
        destination: {type: string}
        sink: {type: string, description: "a sink or client; absent for the whole destination"}
        code: {type: string}
        error: {type: string}
        since: {type: string, format: date-time}
        transaction: {type: string, description: "the one that the choice skip would skip"}
        choices: {type: array, items: {$ref: "#/components/schemas/Choice"}, description: "safest first"}
        applied: {type: string, description: "the choice that this request applied"}
        node: {type: string, description: "where it has stopped, with admin.advertise"}
        recommended: {$ref: "#/components/schemas/Action"}
    Action:
      type: object
      description: The recommended way to end a stop. It follows the fix that the error names.
      properties:
        summary: {type: string}
        command: {type: string}
        choice: {type: string, description: "the name of a choice; absent for an edit of the configuration"}
    Choice:
      type: object
      properties:
        name: {type: string, description: "such as retry, skip, snapshot or reconcile"}
        summary: {type: string}
        safe: {type: boolean, description: "it skips, repeats and deletes nothing, and fences no other process"}
        effects: {type: array, items: {$ref: "#/components/schemas/Effect"}}
        command: {type: string, description: "applies the choice"}
    Effect:
      type: object
      properties:
        sink: {type: string, description: "a sink or client"}
        skips: {type: string, description: "what the choice leaves unpublished"}
        repeats: {type: string, description: "what it publishes again"}
        deletes: {type: string, description: "what it deletes"}
    ReloadRequest:
      type: object
      properties:
        dry_run: {type: boolean, description: "only report what would change"}
        force: {type: boolean, description: "skip the check of sources and brokers, and accept older settings"}
        prune: {type: boolean, description: "delete the cursors of removed sinks"}
        digest: {type: string, x-internal: true, description: "from the last dry run; applies what that has checked instead of the file"}
    ReloadResult:
      type: object
      properties:
        config: {type: string, description: "the file that the process read"}
        applied: {type: boolean, description: "false for a dry run"}
        changes: {type: array, items: {$ref: "#/components/schemas/Change"}}
        actions: {type: array, items: {type: string}, description: "such as 'restart sink shop/orders'"}
        warnings: {type: array, items: {type: string}}
        errors: {type: array, items: {type: string}, description: "of destinations that did not start afterwards, and of nodes that failed or, without local=true, still have other settings"}
        repeated_warnings: {type: array, items: {type: string}, description: "those of warnings whose cause an earlier reload or another warning has reported"}
        not_checked: {type: array, items: {$ref: "#/components/schemas/NotChecked"}, description: "destinations whose owner was not reloaded"}
        nodes: {type: array, items: {$ref: "#/components/schemas/Node"}}
        digest: {type: string, x-internal: true, description: "of the destinations' settings"}
    NotChecked:
      type: object
      properties:
        destination: {type: string}
        owner: {type: string}
    Change:
      type: object
      properties:
        key: {type: string, description: "the configuration key"}
        old: {type: string}
        new: {type: string}
    Series:
      type: object
      properties:
        destination: {type: string}
        sink: {type: string, description: "absent for the source"}
        samples: {type: array, items: {$ref: "#/components/schemas/Sample"}}
    Sample:
      type: object
      properties:
        time: {type: integer, format: int64, description: "Unix milliseconds"}
        rows_per_second: {type: number}
        lag_seconds: {type: number}
        lag_unknown: {type: boolean}
    Snapshot:
      type: object
      properties:
        state: {type: string, description: "of reading: none, reading, waiting or failing"}
        since: {type: string, description: "when state last changed, RFC 3339 in UTC"}
        error: {type: string, description: "why the snapshot is stalled, with the fix"}
        warning: {type: string, description: "tables that the latest snapshot omits, with the fix"}
        table: {type: string, description: "the table being read"}
        tables: {type: integer, format: int64, description: "tables in the current snapshot"}
        tables_done: {type: integer, format: int64, description: "tables completed"}
        rows: {type: integer, format: int64, description: "rows emitted by the current snapshot"}
        pending_chunks: {type: integer, format: int64, description: "chunks retained until every cursor has passed them"}
        pending_bytes: {type: integer, format: int64, description: "their size in the state store"}
        waits_for: {type: string, description: "the slowest sink or client, if any has chunks left"}
        queue: {type: array, items: {$ref: "#/components/schemas/SnapshotRequest"}, description: "the first one is being read"}
        finished: {type: string, description: "ID of the last completed snapshot"}
        estimated_rows: {type: integer, format: int64, description: "in all its tables, by the source's statistics"}
        rows_per_second: {type: integer, format: int64}
        seconds_left: {type: integer, format: int64, description: "0 if unknown"}
        table_progress: {type: array, items: {$ref: "#/components/schemas/SnapshotTable"}, description: "tables being read, the next 100 and the last 100"}
        ended: {type: array, items: {$ref: "#/components/schemas/SnapshotResult"}, description: "recent requests, oldest first"}
    SnapshotTable:
      type: object
      properties:
        table: {type: string}
        state: {type: string, description: "pending, reading, failing or done"}
        rows: {type: integer, format: int64}
        estimated_rows: {type: integer, format: int64}
        seconds_left: {type: integer, format: int64, description: "0 if unknown"}
        error: {type: string}
    SnapshotResult:
      type: object
      properties:
        id: {type: string}
        rows: {type: integer, format: int64}
        tables: {type: integer, format: int64}
        canceled: {type: boolean}
        acknowledged: {type: boolean, description: "by all its recipients"}
        patterns: {type: array, items: {type: string}, description: "the request's tables"}
    SnapshotRepair:
      type: object
      x-internal: true
      description: The keys that a repair publishes or deletes, as up to 128 KiB of row images.
      properties:
        schema: {type: string}
        table: {type: string}
        layout: {type: string}
        keys: {type: array, items: {type: string, format: byte}}
        deletes: {type: array, items: {type: string, format: byte}}
        reason: {type: string, description: "for the header repair"}
        former: {type: string, description: "the definition of a dropped table"}
        computed: {type: object, additionalProperties: {type: string, format: byte}, description: "values of computed columns for the deletes"}
        tombstones: {type: array, items: {$ref: "#/components/schemas/StoredKey"}, description: "instead of keys and deletes, for one sink"}
        compared: {type: array, items: {type: array, items: {type: integer}}, description: "for one sink: the segment and offset of each partition from which a message prevents the removal of its key"}
    SnapshotRequest:
      type: object
      properties:
        sinks: {type: array, items: {type: string}, description: "recipients; empty means all sinks and clients"}
        tables: {type: array, items: {type: string}, description: "patterns; none: as configured"}
        where: {type: object, additionalProperties: {type: string}, description: "conditions by schema.table"}
        repair: {$ref: "#/components/schemas/SnapshotRepair", x-internal: true}
        id: {type: string, readOnly: true}
        reason: {type: string, readOnly: true}
        at: {type: string, readOnly: true, description: "RFC 3339 in UTC"}
    CancelRequest:
      type: object
      properties:
        id: {type: string, description: "none: all"}
    Answer:
      type: object
      properties:
        id: {type: string, description: "of a snapshot"}
        error: {type: string, description: "[CODE] problem; fix: advice"}
