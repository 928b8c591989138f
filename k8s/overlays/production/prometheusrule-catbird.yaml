# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  labels:
    app.kubernetes.io/component: metrics
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
    app.kubernetes.io/part-of: catbird
    app.kubernetes.io/version: 0.8.0
    release: prometheus
  name: catbird
spec:
  groups:
  - name: catbird-recorded
    rules:
    - expr: sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*"}[5m]))
      record: catbird:http_requests:rate5m
    - expr: |-
        sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*", status=~"5.."}[5m]))
        / (sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*"}[5m])) > 0)
      record: catbird:http_errors:ratio_rate5m
    - expr: |-
        sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*", status=~"5.."}[30m]))
        / (sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*"}[30m])) > 0)
      record: catbird:http_errors:ratio_rate30m
    - expr: |-
        sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*", status=~"5.."}[1h]))
        / (sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*"}[1h])) > 0)
      record: catbird:http_errors:ratio_rate1h
    - expr: |-
        sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*", status=~"5.."}[6h]))
        / (sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*"}[6h])) > 0)
      record: catbird:http_errors:ratio_rate6h
    - expr: histogram_quantile(0.95, sum by (namespace, job, le) (rate(http_request_duration_seconds_bucket{job=~".*catbird.*"}[5m])))
      record: catbird:http_request_duration_seconds:p95_5m
    - expr: histogram_quantile(0.99, sum by (namespace, job, le) (rate(http_request_duration_seconds_bucket{job=~".*catbird.*"}[5m])))
      record: catbird:http_request_duration_seconds:p99_5m
    - expr: |-
        sum by (namespace, job) (rate(delivery_operations_total{job=~".*catbird.*", path="direct"}[5m]))
        / (sum by (namespace, job) (rate(delivery_operations_total{job=~".*catbird.*"}[5m])) > 0)
      record: catbird:delivery_direct:ratio_rate5m
  - name: catbird-service
    rules:
    - alert: CatbirdNoReadyNode
      annotations:
        description: No node reports that it is ready, or Prometheus scrapes none.
          Clients cannot send or read messages.
        runbook_url: docs/runbooks.md#catbirdnoreadynode
        summary: No Catbird node is ready
      expr: |-
        sum by (namespace, job) (node_ready{job=~".*catbird.*"}) == 0
        or absent(node_ready{job=~".*catbird.*"})
      for: 1m
      labels:
        severity: critical
    - alert: CatbirdErrorBudgetBurnsFast
      annotations:
        description: '{{ $value | humanizePercentage }} of the requests to {{ $labels.job
          }} fail, and have failed over the last hour. At this rate, the monthly error
          budget is used up in two days.'
        runbook_url: docs/runbooks.md#catbirderrorbudgetburnsfast
        summary: More than 1.4% of requests to Catbird are failing
      expr: |-
        catbird:http_errors:ratio_rate5m > 14.4 * 0.001
        and catbird:http_errors:ratio_rate1h > 14.4 * 0.001
      for: 2m
      labels:
        severity: critical
    - alert: CatbirdErrors
      annotations:
        description: '{{ $value | humanizePercentage }} of the requests to {{ $labels.job
          }} have failed for 5 minutes, or in bursts that endanger the monthly error
          budget.'
        runbook_url: docs/runbooks.md#catbirderrors
        summary: More than 0.01% of requests to Catbird are failing
      expr: |-
        catbird:http_errors:ratio_rate5m > 0.0001
        or (catbird:http_errors:ratio_rate30m > 6 * 0.001 and catbird:http_errors:ratio_rate6h > 6 * 0.001)
      for: 5m
      labels:
        severity: warning
    - alert: CatbirdSlow
      annotations:
        description: One in 20 requests to {{ $labels.job }} takes {{ $value | humanizeDuration
          }} or longer.
        runbook_url: docs/runbooks.md#catbirdslow
        summary: The 95th percentile of Catbird's response time is above 50 ms
      expr: catbird:http_request_duration_seconds:p95_5m > 0.05
      for: 5m
      labels:
        severity: warning
    - alert: CatbirdFault
      annotations:
        description: '{{ $labels.instance }} has returned InternalServerError, or
          has restarted a crashed actor. Its log has details at level error.'
        runbook_url: docs/runbooks.md#catbirdfault
        summary: A Catbird node has had an unexpected error
      expr: |-
        sum by (namespace, job, instance) (increase(http_errors_total{job=~".*catbird.*", error="InternalServerError"}[10m])) > 0
        or sum by (namespace, job, instance) (increase(actor_stops_total{job=~".*catbird.*", reason="crashed"}[15m])) > 0
      labels:
        severity: warning
    - alert: CatbirdOutcomesUnknown
      annotations:
        description: Connections to the database or between nodes of {{ $labels.job
          }} break while changes are being stored.
        runbook_url: docs/runbooks.md#catbirdoutcomesunknown
        summary: Catbird cannot tell whether changes were stored
      expr: sum by (namespace, job) (rate(delivery_unknown_outcomes_total{job=~".*catbird.*"}[5m]))
        > 0
      for: 5m
      labels:
        severity: warning
    - alert: CatbirdShedding
      annotations:
        description: '{{ $labels.instance }} rejects {{ $value | humanize }} requests
          per second with MailboxFull or Overloaded.'
        runbook_url: docs/runbooks.md#catbirdshedding
        summary: A Catbird node is overloaded
      expr: sum by (namespace, job, instance) (rate(http_errors_total{job=~".*catbird.*",
        error=~"MailboxFull|Overloaded"}[5m])) > 0
      for: 5m
      labels:
        severity: warning
    - alert: CatbirdCertificateExpires
      annotations:
        description: '{{ $labels.instance }} cannot get or renew its certificate.
          Its log says why.'
        runbook_url: docs/runbooks.md#catbirdcertificateexpires
        summary: Catbird's certificate is missing or expires within a week
      expr: certificate_expiry_timestamp_seconds{job=~".*catbird.*"} - time() < 7
        * 86400
      for: 15m
      labels:
        severity: warning
  - name: catbird-data
    rules:
    - alert: CatbirdDuplicateEpochs
      annotations:
        description: The last data check of {{ $labels.job }} found {{ $value }} epochs
          with more than one commit. Their groups are forked.
        runbook_url: docs/runbooks.md#catbirdduplicateepochs
        summary: A conversation has two commits at one epoch
      expr: max by (namespace, job) (integrity_findings{job=~".*catbird.*", kind="duplicate_epochs"})
        > 0
      labels:
        severity: critical
    - alert: CatbirdDataDamaged
      annotations:
        description: The last data check of {{ $labels.job }} found {{ $value }} {{
          $labels.kind }}.
        runbook_url: docs/runbooks.md#catbirddatadamaged
        summary: Conversations do not match their logs
      expr: max by (namespace, job, kind) (integrity_findings{job=~".*catbird.*",
        kind!="duplicate_epochs"}) > 0
      labels:
        severity: warning
    - alert: CatbirdRestoreIncomplete
      annotations:
        description: '{{ $labels.job }} reports {{ $labels.kind }}. /health of its
          nodes has the details.'
        runbook_url: docs/runbooks.md#catbirdrestoreincomplete
        summary: Files, bans or erasures are lost, or a restore would lose them
      expr: max by (namespace, job, kind) (restore_problems{job=~".*catbird.*"}) >
        0
      for: 5m
      labels:
        severity: warning
    - alert: CatbirdDataUnchecked
      annotations:
        description: No node of {{ $labels.job }} has checked the data since it started.
          Without a check, CatbirdDuplicateEpochs cannot fire.
        runbook_url: docs/runbooks.md#catbirddataunchecked
        summary: Catbird's data has not been checked for days
      expr: time() - max by (namespace, job) (integrity_checked_timestamp_seconds{job=~".*catbird.*"})
        > 2 * 86400
      for: 26h
      labels:
        severity: info
    - alert: CatbirdDatabaseOutOfReach
      annotations:
        description: '{{ $labels.instance }} cannot renew its session in the database,
          and does not serve conversations from memory until it can.'
        runbook_url: docs/runbooks.md#catbirddatabaseoutofreach
        summary: A Catbird node cannot reach its database
      expr: sum by (namespace, job, instance) (rate(session_renewals_total{job=~".*catbird.*",
        outcome="error"}[2m])) > 0
      for: 1m
      labels:
        severity: critical
    - alert: CatbirdDatabaseRejects
      annotations:
        description: PostgreSQL responds, but has rejected statements of {{ $labels.job
          }} with the cause {{ $labels.cause }}. The log names the fix. A failover
          causes read_only until the address moves.
        runbook_url: docs/runbooks.md#catbirddatabaserejects
        summary: PostgreSQL rejects statements of Catbird
      expr: sum by (namespace, job, cause) (increase(db_rejections_total{job=~".*catbird.*"}[5m]))
        > 0
      for: 1m
      labels:
        severity: warning
    - alert: CatbirdDiskFull
      annotations:
        description: '{{ $labels.instance }} refuses new messages until DATA_DIR has
          free space. Reading, bans and erasures still work.'
        runbook_url: docs/runbooks.md#catbirddiskfull
        summary: The disk of a Catbird node is full
      expr: storage_full{job=~".*catbird.*", limit="database"} == 1
      for: 1m
      labels:
        severity: critical
    - alert: CatbirdDiskAlmostFull
      annotations:
        description: '{{ $labels.instance }} has room for only {{ $value | humanize1024
          }}B of messages.'
        runbook_url: docs/runbooks.md#catbirddiskalmostfull
        summary: The disk of a Catbird node is almost full
      expr: storage_room_bytes{job=~".*catbird.*", limit="database"} > 0 < 100 * 1024
        * 1024
      for: 1m
      labels:
        severity: warning
    - alert: CatbirdNoRoomForFiles
      annotations:
        description: '{{ $labels.job }} refuses uploads, because files have reached
          the limit "{{ $labels.limit }}". /health names the fix.'
        runbook_url: docs/runbooks.md#catbirdnoroomforfiles
        summary: Catbird has no room for more files
      expr: max by (namespace, job, limit) (storage_full{job=~".*catbird.*", limit!="database"})
        == 1
      for: 1m
      labels:
        severity: warning
    - alert: CatbirdDatabasePoolExhausted
      annotations:
        description: On {{ $labels.instance }}, {{ $value | humanize }} requests per
          second wait for a free database connection. DATABASE_MAX_CONNECTIONS limits
          them.
        runbook_url: docs/runbooks.md#catbirddatabasepoolexhausted
        summary: Requests are waiting for a database connection
      expr: sum by (namespace, job, instance) (rate(db_pool_waits_total{job=~".*catbird.*"}[5m]))
        > 1
      for: 10m
      labels:
        severity: warning
    - alert: CatbirdFileStoreUnusable
      annotations:
        description: A node of {{ $labels.job }} cannot write, read or delete files.
          /health names the cause.
        runbook_url: docs/runbooks.md#catbirdfilestoreunusable
        summary: Catbird cannot use its store for files
      expr: max by (namespace, job) (file_store_blocked{job=~".*catbird.*", cause="unusable"})
        > 0
      for: 2m
      labels:
        severity: critical
    - alert: CatbirdFileStoreForeign
      annotations:
        description: The store of {{ $labels.job }} is {{ $labels.cause }}, so no
          files are deleted. Stop the nodes of the wrong database, and run catbirdctl
          files take on the right one.
        runbook_url: docs/runbooks.md#catbirdfilestoreforeign
        summary: Another database owns or uses the store for files
      expr: |-
        max by (namespace, job, cause) (file_store_blocked{job=~".*catbird.*", cause="foreign"}) > 0
        or max by (namespace, job, cause) (min_over_time(file_store_blocked{job=~".*catbird.*", cause="contested"}[3m])) > 0
      for: 2m
      labels:
        severity: critical
    - alert: CatbirdFileSweepRefused
      annotations:
        description: The sweep of {{ $labels.job }} has found too many files without
          a record, and deletes none of them.
        runbook_url: docs/runbooks.md#catbirdfilesweeprefused
        summary: Many files have no record in the database
      expr: max by (namespace, job) (file_store_blocked{job=~".*catbird.*", cause="sweep_refused"})
        > 0
      for: 2m
      labels:
        severity: warning
    - alert: CatbirdHousekeepingFails
      annotations:
        description: No node of {{ $labels.job }} has deleted expired rows for two
          hours. The database is growing.
        runbook_url: docs/runbooks.md#catbirdhousekeepingfails
        summary: Expired rows are not being deleted
      expr: |-
        sum by (namespace, job) (increase(housekeeping_runs_total{job=~".*catbird.*", outcome="error"}[1h])) > 0
        unless sum by (namespace, job) (increase(housekeeping_runs_total{job=~".*catbird.*", outcome="ok"}[1h])) > 0
      for: 1h
      labels:
        severity: warning
    - alert: CatbirdHousekeepingBehind
      annotations:
        description: '{{ $labels.job }} still stores messages that expired {{ $value
          | humanizeDuration }} ago.'
        runbook_url: docs/runbooks.md#catbirdhousekeepingbehind
        summary: Expired messages are deleted too slowly
      expr: max by (namespace, job) (max_over_time(housekeeping_backlog_seconds{job=~".*catbird.*"}[5m]))
        > 3600
      for: 30m
      labels:
        severity: warning
  - name: catbird-nodes
    rules:
    - alert: CatbirdNodeDown
      annotations:
        description: '{{ or $labels.peer $labels.instance }} of {{ $labels.job }}
          does not respond to scrapes, has lost its session without a shutdown, or
          keeps dying. catbirdctl status has the details.'
        runbook_url: docs/runbooks.md#catbirdnodedown
        summary: A Catbird node does not respond, or has died
      expr: |-
        up{job=~".*catbird.*"} == 0
        or max by (namespace, job, peer) (cluster_problems{job=~".*catbird.*", kind=~"died|expired"}) > 0
      for: 2m
      labels:
        severity: warning
    - alert: CatbirdNodePaused
      annotations:
        description: Node {{ $labels.peer }} does not run for at least a fifth of
          the time, which slows requests on all nodes.
        runbook_url: docs/runbooks.md#catbirdnodepaused
        summary: A Catbird node keeps pausing
      expr: max by (namespace, job, peer) (cluster_problems{job=~".*catbird.*", kind="paused"})
        > 0
      for: 2m
      labels:
        severity: warning
    - alert: CatbirdNodeNotReady
      annotations:
        description: '{{ $labels.instance }} has been in state joining or leaving
          for 5 minutes.'
        runbook_url: docs/runbooks.md#catbirdnodenotready
        summary: A Catbird node is stuck starting or stopping
      expr: node_ready{job=~".*catbird.*"} == 0
      for: 5m
      labels:
        severity: warning
    - alert: CatbirdRenewalLate
      annotations:
        description: '{{ $labels.instance }} renews its session late, or has lost
          it. After 0.8 LEASE_TTL it stops serving from memory, and after LEASE_TTL
          other nodes may take over its conversations.'
        runbook_url: docs/runbooks.md#catbirdrenewallate
        summary: A Catbird node renews its session late
      expr: |-
        session_renewal_age_seconds{job=~".*catbird.*"} > 0.5 * session_ttl_seconds{job=~".*catbird.*"}
        or increase(session_lost_total{job=~".*catbird.*"}[10m]) > 0
      for: 1m
      labels:
        severity: warning
    - alert: CatbirdSubscriptionsNearLimit
      annotations:
        description: '{{ or $labels.instance $labels.job }} has {{ $value | humanize
          }} subscriptions. New clients will soon be refused, or those of a failed
          node would be.'
        runbook_url: docs/runbooks.md#catbirdsubscriptionsnearlimit
        summary: Catbird is running out of room for subscriptions
      expr: |-
        events_subscriptions{job=~".*catbird.*"} > 0.9 * events_subscriptions_max{job=~".*catbird.*"}
        or sum by (namespace, job) (events_subscriptions{job=~".*catbird.*"})
          > (sum by (namespace, job) (events_subscriptions_max{job=~".*catbird.*"})
            - max by (namespace, job) (events_subscriptions_max{job=~".*catbird.*"}) > 0)
      for: 10m
      labels:
        severity: warning
    - alert: CatbirdMemoryGrows
      annotations:
        description: '{{ $labels.instance }} uses {{ $value | humanize1024 }}B. That
          is a fifth more than 3 hours ago, which was a fifth more than 6 hours ago,
          without more conversations in memory.'
        runbook_url: docs/runbooks.md#catbirdmemorygrows
        summary: The memory of a Catbird node has been growing for hours
      expr: |-
        min_over_time(process_resident_memory_bytes{job=~".*catbird.*"}[1h])
          > 1.2 * max_over_time(process_resident_memory_bytes{job=~".*catbird.*"}[1h] offset 3h)
        and max_over_time(process_resident_memory_bytes{job=~".*catbird.*"}[1h] offset 3h)
          > 1.2 * max_over_time(process_resident_memory_bytes{job=~".*catbird.*"}[1h] offset 6h)
        and actor_registry_active_actors{job=~".*catbird.*"}
          <= 1.1 * (actor_registry_active_actors{job=~".*catbird.*"} offset 6h)
      for: 15m
      labels:
        severity: warning
  - name: catbird-actors
    rules:
    - alert: CatbirdActorSpawnsFail
      annotations:
        description: On {{ $labels.instance }}, {{ $value | humanize }} actors per
          second cannot load their conversation.
        runbook_url: docs/runbooks.md#catbirdactorspawnsfail
        summary: Actors cannot load their conversations
      expr: sum by (namespace, job, instance) (rate(actor_spawn_failures_total{job=~".*catbird.*"}[5m]))
        > 0
      for: 5m
      labels:
        severity: warning
    - alert: CatbirdActorsNearLimit
      annotations:
        description: '{{ $labels.instance }} has {{ $value | humanize }} conversations
          in memory. Beyond ACTOR_MAX it removes the least recently used ones.'
        runbook_url: docs/runbooks.md#catbirdactorsnearlimit
        summary: A Catbird node is close to ACTOR_MAX
      expr: actor_registry_active_actors{job=~".*catbird.*"} > 0.9 * actor_registry_max_actors{job=~".*catbird.*"}
      for: 15m
      labels:
        severity: warning
    - alert: CatbirdActorsBypassed
      annotations:
        description: '{{ $value | humanizePercentage }} of the operations of {{ $labels.job
          }} run directly on the database, on nodes whose actors are on for all conversations.'
        runbook_url: docs/runbooks.md#catbirdactorsbypassed
        summary: Actors are on, but requests bypass them
      expr: |-
        sum by (namespace, job) (
          rate(delivery_operations_total{job=~".*catbird.*", path="direct"}[5m])
          and on (namespace, job, instance) actor_rollout_percent{job=~".*catbird.*"} == 100
        ) / sum by (namespace, job) (
          rate(delivery_operations_total{job=~".*catbird.*"}[5m])
          and on (namespace, job, instance) actor_rollout_percent{job=~".*catbird.*"} == 100
        ) > 0.01
      for: 10m
      labels:
        severity: warning
    - alert: CatbirdRolloutFailed
      annotations:
        description: The actors of {{ $labels.job }} have failed the criterion {{
          $labels.criterion }}. catbirdctl rollout has the details.
        runbook_url: docs/runbooks.md#catbirdrolloutfailed
        summary: The rollout has turned actors off
      expr: max by (namespace, job, criterion) (actor_rollout_failed{job=~".*catbird.*"})
        > 0
      labels:
        severity: warning
  - name: catbird-cluster
    rules:
    - alert: CatbirdNodeIsolated
      annotations:
        description: Node {{ $labels.peer }} uses the database of {{ $labels.job }},
          but does not meet the other nodes. catbirdctl status names the cause.
        runbook_url: docs/runbooks.md#catbirdnodeisolated
        summary: A Catbird node is cut off from its cluster
      expr: max by (namespace, job, peer) (cluster_problems{job=~".*catbird.*", kind="isolated"})
        > 0
      for: 2m
      labels:
        severity: warning
    - alert: CatbirdSettingsDiffer
      annotations:
        description: Node {{ $labels.peer }} differs in a setting that must agree
          on all nodes. catbirdctl status names it.
        runbook_url: docs/runbooks.md#catbirdsettingsdiffer
        summary: A Catbird node has other settings than its cluster
      expr: max by (namespace, job, peer) (cluster_problems{job=~".*catbird.*", kind="settings"})
        > 0
      for: 10m
      labels:
        severity: warning
    - alert: CatbirdGossipSplit
      annotations:
        description: Nodes of {{ $labels.job }} have had different hash rings for
          2 minutes. Responses are correct, but some are slow.
        runbook_url: docs/runbooks.md#catbirdgossipsplit
        summary: Catbird nodes disagree on cluster membership
      expr: |-
        max by (namespace, job) (sum by (namespace, job, instance) (cluster_members{job=~".*catbird.*"}))
          != min by (namespace, job) (sum by (namespace, job, instance) (cluster_members{job=~".*catbird.*"}))
        or max by (namespace, job) (cluster_ring_version{job=~".*catbird.*"})
          != min by (namespace, job) (cluster_ring_version{job=~".*catbird.*"})
      for: 2m
      labels:
        severity: warning
    - alert: CatbirdRingUnstable
      annotations:
        description: '{{ $labels.instance }} has changed its hash ring {{ $value |
          humanize }} times in half an hour, more often than in a restart of all nodes.'
        runbook_url: docs/runbooks.md#catbirdringunstable
        summary: Catbird's hash ring changes too often
      expr: increase(cluster_ring_changes_total{job=~".*catbird.*"}[30m]) > 4 * cluster_ring_members{job=~".*catbird.*"}
        + 4
      labels:
        severity: warning
    - alert: CatbirdPeersOutOfReach
      annotations:
        description: '{{ $labels.instance }} cannot forward requests to a node that
          is a member of the cluster.'
        runbook_url: docs/runbooks.md#catbirdpeersoutofreach
        summary: A Catbird node cannot reach another one
      expr: sum by (namespace, job, instance) (rate(peer_asks_total{job=~".*catbird.*",
        outcome=~"unreachable|lost"}[5m])) > 0
      for: 5m
      labels:
        severity: warning
    - alert: CatbirdPeerUnauthorized
      annotations:
        description: '{{ $labels.instance }} rejects connections to its internal port,
          because the client has a different CLUSTER_SECRET.'
        runbook_url: docs/runbooks.md#catbirdpeerunauthorized
        summary: A Catbird node rejects connections with a wrong secret
      expr: increase(peer_handshakes_refused_total{job=~".*catbird.*", reason="unauthorized"}[10m])
        > 0
      for: 5m
      labels:
        severity: warning
    - alert: CatbirdNameTaken
      annotations:
        description: Another node has the same NODE_NAME as {{ $labels.instance }},
          which therefore stops.
        runbook_url: docs/runbooks.md#catbirdnametaken
        summary: Two Catbird nodes have the same name
      expr: cluster_evictions_total{job=~".*catbird.*"} > 0
      labels:
        severity: warning
    - alert: CatbirdDatabaseMismatch
      annotations:
        description: Nodes of {{ $labels.job }} use different databases, and only
          those of one database are ready. Check that it is the right one.
        runbook_url: docs/runbooks.md#catbirddatabasemismatch
        summary: Catbird nodes use different databases
      expr: |-
        max by (namespace, job) (cluster_database_mismatch{job=~".*catbird.*"}) > 0
        or max by (namespace, job) (cluster_members_other_database{job=~".*catbird.*"}) > 0
      for: 1m
      labels:
        severity: critical
    - alert: CatbirdNodeOutdated
      annotations:
        description: A node of {{ $labels.job }} runs a release before 0.7. Newer
          nodes do not start until it has stopped.
        runbook_url: docs/runbooks.md#catbirdnodeoutdated
        summary: A Catbird node runs a release that is too old for its cluster
      expr: max by (namespace, job) (cluster_members_outdated{job=~".*catbird.*"})
        > 0
      for: 1m
      labels:
        severity: critical
    - alert: CatbirdHandoffSlow
      annotations:
        description: '{{ $labels.instance }} has been handing conversations over to
          other nodes for more than 30 seconds.'
        runbook_url: docs/runbooks.md#catbirdhandoffslow
        summary: A hand-off takes longer than 30 seconds
      expr: handoff_running{job=~".*catbird.*"} == 1
      for: 30s
      labels:
        severity: warning
    - alert: CatbirdRedisOutOfReach
      annotations:
        description: '{{ $labels.instance }} continues without Redis. All requests
          work, but live events are delayed, and each node detects reused tokens on
          its own.'
        runbook_url: docs/runbooks.md#catbirdredisoutofreach
        summary: A Catbird node cannot reach Redis
      expr: redis_up{job=~".*catbird.*"} == 0
      for: 1m
      labels:
        severity: warning
    - alert: CatbirdRedisRejects
      annotations:
        description: Redis responds, but keeps rejecting commands of {{ $labels.job
          }} with the cause {{ $labels.cause }}. Service tokens or live events may
          not work. /health names the fix. A failover that does not finish causes
          read_only or subscription.
        runbook_url: docs/runbooks.md#catbirdredisrejects
        summary: Redis rejects commands of Catbird
      expr: sum by (namespace, job, cause) (rate(redis_rejections_total{job=~".*catbird.*"}[2m]))
        > 0
      for: 3m
      labels:
        severity: critical
    - alert: CatbirdEventsLost
      annotations:
        description: Messages that {{ $labels.instance }} stores reach clients of
          other nodes late.
        runbook_url: docs/runbooks.md#catbirdeventslost
        summary: A Catbird node cannot publish live events
      expr: rate(events_lost_notifications_total{job=~".*catbird.*"}[2m]) > 0
      for: 5m
      labels:
        severity: warning
    - alert: CatbirdPushFails
      annotations:
        description: '{{ $labels.instance }} cannot report unread messages, so phones
          receive no notifications.'
        runbook_url: docs/runbooks.md#catbirdpushfails
        summary: Catbird's push webhook is failing
      expr: rate(push_notifications_total{job=~".*catbird.*", outcome!="sent"}[3m])
        > 0
      for: 5m
      labels:
        severity: warning
    - alert: CatbirdWebPushFails
      annotations:
        description: Devices miss notifications from {{ $labels.job }}. If the alert
          has the label vendor, that push service accepts no pushes. Otherwise, nodes
          drop them.
        runbook_url: docs/runbooks.md#catbirdwebpushfails
        summary: Catbird's Web Pushes do not arrive
      expr: sum by (namespace, job, vendor) (increase(web_push_attempts_total{job=~".*catbird.*",
        vendor!="other", outcome=~"failed|refused|forbidden"}[1h])) >= 3 unless sum
        by (namespace, job, vendor) (increase(web_push_attempts_total{job=~".*catbird.*",
        outcome="sent"}[1h])) > 0 or sum by (namespace, job) (increase(web_push_requests_total{job=~".*catbird.*",
        outcome="dropped"}[1h])) > 100 + 0.01 * sum by (namespace, job) (increase(web_push_requests_total{job=~".*catbird.*",
        outcome="sent"}[1h])) or sum by (namespace, job) (increase(web_push_notifications_total{job=~".*catbird.*",
        outcome="dropped"}[1h])) > 0
      for: 15m
      labels:
        severity: warning
