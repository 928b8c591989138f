# Alerts for Catbird. Add this file to rule_files in your Prometheus configuration.
#
# - The name of the scrape job must contain "catbird", or change job=~".*catbird.*".
# - runbook_url is a section of docs/runbooks.md. Add the URL of your copy in front of it. The chart
#   does this with prometheusRule.runbooks.
#
# The service level objective is that 99.9% of requests in 30 days have a status below 500.
# Error rates of 14.4 and 6 times the allowed 0.1% use up this error budget in two and five days.
groups:
- name: catbird-recorded
  rules:
  - record: catbird:http_requests:rate5m
    expr: sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*"}[5m]))
  - record: catbird:http_errors:ratio_rate5m
    expr: |-
      sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*", status=~"5.."}[5m]))
      / (sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*"}[5m])) > 0)
  - record: catbird:http_errors:ratio_rate30m
    expr: |-
      sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*", status=~"5.."}[30m]))
      / (sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*"}[30m])) > 0)
  - record: catbird:http_errors:ratio_rate1h
    expr: |-
      sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*", status=~"5.."}[1h]))
      / (sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*"}[1h])) > 0)
  - record: catbird:http_errors:ratio_rate6h
    expr: |-
      sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*", status=~"5.."}[6h]))
      / (sum by (namespace, job) (rate(http_requests_total{job=~".*catbird.*"}[6h])) > 0)
  - record: catbird:http_request_duration_seconds:p95_5m
    expr: histogram_quantile(0.95, sum by (namespace, job, le) (rate(http_request_duration_seconds_bucket{job=~".*catbird.*"}[5m])))
  - record: catbird:http_request_duration_seconds:p99_5m
    expr: histogram_quantile(0.99, sum by (namespace, job, le) (rate(http_request_duration_seconds_bucket{job=~".*catbird.*"}[5m])))
  - record: catbird:delivery_direct:ratio_rate5m
    expr: |-
      sum by (namespace, job) (rate(delivery_operations_total{job=~".*catbird.*", path="direct"}[5m]))
      / (sum by (namespace, job) (rate(delivery_operations_total{job=~".*catbird.*"}[5m])) > 0)

- name: catbird-service
  rules:
  - alert: CatbirdNoReadyNode
    expr: |-
      sum by (namespace, job) (node_ready{job=~".*catbird.*"}) == 0
      or absent(node_ready{job=~".*catbird.*"})
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: No Catbird node is ready
      description: No node reports that it is ready, or Prometheus scrapes none. Clients cannot send or read messages.
      runbook_url: docs/runbooks.md#catbirdnoreadynode
  - alert: CatbirdErrorBudgetBurnsFast
    expr: |-
      catbird:http_errors:ratio_rate5m > 14.4 * 0.001
      and catbird:http_errors:ratio_rate1h > 14.4 * 0.001
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: More than 1.4% of requests to Catbird are failing
      description: '{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} fail, and have failed over the last hour. At this rate, the monthly error budget is used up in two days.'
      runbook_url: docs/runbooks.md#catbirderrorbudgetburnsfast
  - alert: CatbirdErrors
    expr: |-
      catbird:http_errors:ratio_rate5m > 0.0001
      or (catbird:http_errors:ratio_rate30m > 6 * 0.001 and catbird:http_errors:ratio_rate6h > 6 * 0.001)
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: More than 0.01% of requests to Catbird are failing
      description: '{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} have failed for 5 minutes, or in bursts that endanger the monthly error budget.'
      runbook_url: docs/runbooks.md#catbirderrors
  - alert: CatbirdSlow
    expr: catbird:http_request_duration_seconds:p95_5m > 0.05
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: The 95th percentile of Catbird's response time is above 50 ms
      description: One in 20 requests to {{ $labels.job }} takes {{ $value | humanizeDuration }} or longer.
      runbook_url: docs/runbooks.md#catbirdslow
  - alert: CatbirdFault
    expr: |-
      sum by (namespace, job, instance) (increase(http_errors_total{job=~".*catbird.*", error="InternalServerError"}[10m])) > 0
      or sum by (namespace, job, instance) (increase(actor_stops_total{job=~".*catbird.*", reason="crashed"}[15m])) > 0
    labels: {severity: warning}
    annotations:
      summary: A Catbird node has had an unexpected error
      description: '{{ $labels.instance }} has returned InternalServerError, or has restarted a crashed actor. Its log has details at level error.'
      runbook_url: docs/runbooks.md#catbirdfault
  - alert: CatbirdOutcomesUnknown
    expr: sum by (namespace, job) (rate(delivery_unknown_outcomes_total{job=~".*catbird.*"}[5m])) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Catbird cannot tell whether changes were stored
      description: Connections to the database or between nodes of {{ $labels.job }} break while changes are being stored.
      runbook_url: docs/runbooks.md#catbirdoutcomesunknown
  - alert: CatbirdShedding
    expr: sum by (namespace, job, instance) (rate(http_errors_total{job=~".*catbird.*", error=~"MailboxFull|Overloaded"}[5m])) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A Catbird node is overloaded
      description: '{{ $labels.instance }} rejects {{ $value | humanize }} requests per second with MailboxFull or Overloaded.'
      runbook_url: docs/runbooks.md#catbirdshedding
  - alert: CatbirdCertificateExpires
    expr: certificate_expiry_timestamp_seconds{job=~".*catbird.*"} - time() < 7 * 86400
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: Catbird's certificate is missing or expires within a week
      description: '{{ $labels.instance }} cannot get or renew its certificate. Its log says why.'
      runbook_url: docs/runbooks.md#catbirdcertificateexpires

- name: catbird-data
  rules:
  - alert: CatbirdDuplicateEpochs
    expr: max by (namespace, job) (integrity_findings{job=~".*catbird.*", kind="duplicate_epochs"}) > 0
    labels: {severity: critical}
    annotations:
      summary: A conversation has two commits at one epoch
      description: The last data check of {{ $labels.job }} found {{ $value }} epochs with more than one commit. Their groups are forked.
      runbook_url: docs/runbooks.md#catbirdduplicateepochs
  - alert: CatbirdDataDamaged
    expr: max by (namespace, job, kind) (integrity_findings{job=~".*catbird.*", kind!="duplicate_epochs"}) > 0
    labels: {severity: warning}
    annotations:
      summary: Conversations do not match their logs
      description: 'The last data check of {{ $labels.job }} found {{ $value }} {{ $labels.kind }}.'
      runbook_url: docs/runbooks.md#catbirddatadamaged
  - alert: CatbirdRestoreIncomplete
    expr: max by (namespace, job, kind) (restore_problems{job=~".*catbird.*"}) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Files, bans or erasures are lost, or a restore would lose them
      description: '{{ $labels.job }} reports {{ $labels.kind }}. /health of its nodes has the details.'
      runbook_url: docs/runbooks.md#catbirdrestoreincomplete
  - alert: CatbirdDataUnchecked
    expr: time() - max by (namespace, job) (integrity_checked_timestamp_seconds{job=~".*catbird.*"}) > 2 * 86400
    for: 26h
    labels: {severity: info}
    annotations:
      summary: Catbird's data has not been checked for days
      description: No node of {{ $labels.job }} has checked the data since it started. Without a check, CatbirdDuplicateEpochs cannot fire.
      runbook_url: docs/runbooks.md#catbirddataunchecked
  - alert: CatbirdDatabaseOutOfReach
    expr: sum by (namespace, job, instance) (rate(session_renewals_total{job=~".*catbird.*", outcome="error"}[2m])) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: A Catbird node cannot reach its database
      description: '{{ $labels.instance }} cannot renew its session in the database, and does not serve conversations from memory until it can.'
      runbook_url: docs/runbooks.md#catbirddatabaseoutofreach
  - alert: CatbirdDatabaseRejects
    expr: sum by (namespace, job, cause) (increase(db_rejections_total{job=~".*catbird.*"}[5m])) > 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: PostgreSQL rejects statements of Catbird
      description: 'PostgreSQL responds, but has rejected statements of {{ $labels.job }} with the cause {{ $labels.cause }}. The log names the fix. A failover causes read_only until the address moves.'
      runbook_url: docs/runbooks.md#catbirddatabaserejects
  - alert: CatbirdDiskFull
    expr: storage_full{job=~".*catbird.*", limit="database"} == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: The disk of a Catbird node is full
      description: '{{ $labels.instance }} refuses new messages until DATA_DIR has free space. Reading, bans and erasures still work.'
      runbook_url: docs/runbooks.md#catbirddiskfull
  - alert: CatbirdDiskAlmostFull
    expr: storage_room_bytes{job=~".*catbird.*", limit="database"} > 0 < 100 * 1024 * 1024
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: The disk of a Catbird node is almost full
      description: '{{ $labels.instance }} has room for only {{ $value | humanize1024 }}B of messages.'
      runbook_url: docs/runbooks.md#catbirddiskalmostfull
  - alert: CatbirdNoRoomForFiles
    expr: max by (namespace, job, limit) (storage_full{job=~".*catbird.*", limit!="database"}) == 1
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: Catbird has no room for more files
      description: '{{ $labels.job }} refuses uploads, because files have reached the limit "{{ $labels.limit }}". /health names the fix.'
      runbook_url: docs/runbooks.md#catbirdnoroomforfiles
  - alert: CatbirdDatabasePoolExhausted
    expr: sum by (namespace, job, instance) (rate(db_pool_waits_total{job=~".*catbird.*"}[5m])) > 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Requests are waiting for a database connection
      description: On {{ $labels.instance }}, {{ $value | humanize }} requests per second wait for a free database connection. DATABASE_MAX_CONNECTIONS limits them.
      runbook_url: docs/runbooks.md#catbirddatabasepoolexhausted
  - alert: CatbirdFileStoreUnusable
    expr: max by (namespace, job) (file_store_blocked{job=~".*catbird.*", cause="unusable"}) > 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: Catbird cannot use its store for files
      description: 'A node of {{ $labels.job }} cannot write, read or delete files. /health names the cause.'
      runbook_url: docs/runbooks.md#catbirdfilestoreunusable
  - alert: CatbirdFileStoreForeign
    expr: |-
      max by (namespace, job, cause) (file_store_blocked{job=~".*catbird.*", cause="foreign"}) > 0
      or max by (namespace, job, cause) (min_over_time(file_store_blocked{job=~".*catbird.*", cause="contested"}[3m])) > 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: Another database owns or uses the store for files
      description: 'The store of {{ $labels.job }} is {{ $labels.cause }}, so no files are deleted. Stop the nodes of the wrong database, and run catbirdctl files take on the right one.'
      runbook_url: docs/runbooks.md#catbirdfilestoreforeign
  - alert: CatbirdFileSweepRefused
    expr: max by (namespace, job) (file_store_blocked{job=~".*catbird.*", cause="sweep_refused"}) > 0
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: Many files have no record in the database
      description: 'The sweep of {{ $labels.job }} has found too many files without a record, and deletes none of them.'
      runbook_url: docs/runbooks.md#catbirdfilesweeprefused
  - alert: CatbirdHousekeepingFails
    expr: |-
      sum by (namespace, job) (increase(housekeeping_runs_total{job=~".*catbird.*", outcome="error"}[1h])) > 0
      unless sum by (namespace, job) (increase(housekeeping_runs_total{job=~".*catbird.*", outcome="ok"}[1h])) > 0
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: Expired rows are not being deleted
      description: No node of {{ $labels.job }} has deleted expired rows for two hours. The database is growing.
      runbook_url: docs/runbooks.md#catbirdhousekeepingfails
  - alert: CatbirdHousekeepingBehind
    expr: max by (namespace, job) (max_over_time(housekeeping_backlog_seconds{job=~".*catbird.*"}[5m])) > 3600
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: Expired messages are deleted too slowly
      description: '{{ $labels.job }} still stores messages that expired {{ $value | humanizeDuration }} ago.'
      runbook_url: docs/runbooks.md#catbirdhousekeepingbehind

- name: catbird-nodes
  rules:
  - alert: CatbirdNodeDown
    expr: |-
      up{job=~".*catbird.*"} == 0
      or max by (namespace, job, peer) (cluster_problems{job=~".*catbird.*", kind=~"died|expired"}) > 0
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: A Catbird node does not respond, or has died
      description: '{{ or $labels.peer $labels.instance }} of {{ $labels.job }} does not respond to scrapes, has lost its session without a shutdown, or keeps dying. catbirdctl status has the details.'
      runbook_url: docs/runbooks.md#catbirdnodedown
  - alert: CatbirdNodePaused
    expr: max by (namespace, job, peer) (cluster_problems{job=~".*catbird.*", kind="paused"}) > 0
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: A Catbird node keeps pausing
      description: 'Node {{ $labels.peer }} does not run for at least a fifth of the time, which slows requests on all nodes.'
      runbook_url: docs/runbooks.md#catbirdnodepaused
  - alert: CatbirdNodeNotReady
    expr: node_ready{job=~".*catbird.*"} == 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A Catbird node is stuck starting or stopping
      description: '{{ $labels.instance }} has been in state joining or leaving for 5 minutes.'
      runbook_url: docs/runbooks.md#catbirdnodenotready
  - alert: CatbirdRenewalLate
    expr: |-
      session_renewal_age_seconds{job=~".*catbird.*"} > 0.5 * session_ttl_seconds{job=~".*catbird.*"}
      or increase(session_lost_total{job=~".*catbird.*"}[10m]) > 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: A Catbird node renews its session late
      description: '{{ $labels.instance }} renews its session late, or has lost it. After 0.8 LEASE_TTL it stops serving from memory, and after LEASE_TTL other nodes may take over its conversations.'
      runbook_url: docs/runbooks.md#catbirdrenewallate
  - alert: CatbirdSubscriptionsNearLimit
    expr: |-
      events_subscriptions{job=~".*catbird.*"} > 0.9 * events_subscriptions_max{job=~".*catbird.*"}
      or sum by (namespace, job) (events_subscriptions{job=~".*catbird.*"})
        > (sum by (namespace, job) (events_subscriptions_max{job=~".*catbird.*"})
          - max by (namespace, job) (events_subscriptions_max{job=~".*catbird.*"}) > 0)
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Catbird is running out of room for subscriptions
      description: '{{ or $labels.instance $labels.job }} has {{ $value | humanize }} subscriptions. New clients will soon be refused, or those of a failed node would be.'
      runbook_url: docs/runbooks.md#catbirdsubscriptionsnearlimit
  - alert: CatbirdMemoryGrows
    expr: |-
      min_over_time(process_resident_memory_bytes{job=~".*catbird.*"}[1h])
        > 1.2 * max_over_time(process_resident_memory_bytes{job=~".*catbird.*"}[1h] offset 3h)
      and max_over_time(process_resident_memory_bytes{job=~".*catbird.*"}[1h] offset 3h)
        > 1.2 * max_over_time(process_resident_memory_bytes{job=~".*catbird.*"}[1h] offset 6h)
      and actor_registry_active_actors{job=~".*catbird.*"}
        <= 1.1 * (actor_registry_active_actors{job=~".*catbird.*"} offset 6h)
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: The memory of a Catbird node has been growing for hours
      description: '{{ $labels.instance }} uses {{ $value | humanize1024 }}B. That is a fifth more than 3 hours ago, which was a fifth more than 6 hours ago, without more conversations in memory.'
      runbook_url: docs/runbooks.md#catbirdmemorygrows

- name: catbird-actors
  rules:
  - alert: CatbirdActorSpawnsFail
    expr: sum by (namespace, job, instance) (rate(actor_spawn_failures_total{job=~".*catbird.*"}[5m])) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Actors cannot load their conversations
      description: On {{ $labels.instance }}, {{ $value | humanize }} actors per second cannot load their conversation.
      runbook_url: docs/runbooks.md#catbirdactorspawnsfail
  - alert: CatbirdActorsNearLimit
    expr: actor_registry_active_actors{job=~".*catbird.*"} > 0.9 * actor_registry_max_actors{job=~".*catbird.*"}
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: A Catbird node is close to ACTOR_MAX
      description: '{{ $labels.instance }} has {{ $value | humanize }} conversations in memory. Beyond ACTOR_MAX it removes the least recently used ones.'
      runbook_url: docs/runbooks.md#catbirdactorsnearlimit
  - alert: CatbirdActorsBypassed
    expr: |-
      sum by (namespace, job) (
        rate(delivery_operations_total{job=~".*catbird.*", path="direct"}[5m])
        and on (namespace, job, instance) actor_rollout_percent{job=~".*catbird.*"} == 100
      ) / sum by (namespace, job) (
        rate(delivery_operations_total{job=~".*catbird.*"}[5m])
        and on (namespace, job, instance) actor_rollout_percent{job=~".*catbird.*"} == 100
      ) > 0.01
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Actors are on, but requests bypass them
      description: '{{ $value | humanizePercentage }} of the operations of {{ $labels.job }} run directly on the database, on nodes whose actors are on for all conversations.'
      runbook_url: docs/runbooks.md#catbirdactorsbypassed
  - alert: CatbirdRolloutFailed
    expr: max by (namespace, job, criterion) (actor_rollout_failed{job=~".*catbird.*"}) > 0
    labels: {severity: warning}
    annotations:
      summary: The rollout has turned actors off
      description: 'The actors of {{ $labels.job }} have failed the criterion {{ $labels.criterion }}. catbirdctl rollout has the details.'
      runbook_url: docs/runbooks.md#catbirdrolloutfailed

- name: catbird-cluster
  rules:
  - alert: CatbirdNodeIsolated
    expr: max by (namespace, job, peer) (cluster_problems{job=~".*catbird.*", kind="isolated"}) > 0
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: A Catbird node is cut off from its cluster
      description: 'Node {{ $labels.peer }} uses the database of {{ $labels.job }}, but does not meet the other nodes. catbirdctl status names the cause.'
      runbook_url: docs/runbooks.md#catbirdnodeisolated
  - alert: CatbirdSettingsDiffer
    expr: max by (namespace, job, peer) (cluster_problems{job=~".*catbird.*", kind="settings"}) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: A Catbird node has other settings than its cluster
      description: 'Node {{ $labels.peer }} differs in a setting that must agree on all nodes. catbirdctl status names it.'
      runbook_url: docs/runbooks.md#catbirdsettingsdiffer
  - alert: CatbirdGossipSplit
    expr: |-
      max by (namespace, job) (sum by (namespace, job, instance) (cluster_members{job=~".*catbird.*"}))
        != min by (namespace, job) (sum by (namespace, job, instance) (cluster_members{job=~".*catbird.*"}))
      or max by (namespace, job) (cluster_ring_version{job=~".*catbird.*"})
        != min by (namespace, job) (cluster_ring_version{job=~".*catbird.*"})
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: Catbird nodes disagree on cluster membership
      description: Nodes of {{ $labels.job }} have had different hash rings for 2 minutes. Responses are correct, but some are slow.
      runbook_url: docs/runbooks.md#catbirdgossipsplit
  - alert: CatbirdRingUnstable
    expr: increase(cluster_ring_changes_total{job=~".*catbird.*"}[30m]) > 4 * cluster_ring_members{job=~".*catbird.*"} + 4
    labels: {severity: warning}
    annotations:
      summary: Catbird's hash ring changes too often
      description: '{{ $labels.instance }} has changed its hash ring {{ $value | humanize }} times in half an hour, more often than in a restart of all nodes.'
      runbook_url: docs/runbooks.md#catbirdringunstable
  - alert: CatbirdPeersOutOfReach
    expr: sum by (namespace, job, instance) (rate(peer_asks_total{job=~".*catbird.*", outcome=~"unreachable|lost"}[5m])) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A Catbird node cannot reach another one
      description: '{{ $labels.instance }} cannot forward requests to a node that is a member of the cluster.'
      runbook_url: docs/runbooks.md#catbirdpeersoutofreach
  - alert: CatbirdPeerUnauthorized
    expr: increase(peer_handshakes_refused_total{job=~".*catbird.*", reason="unauthorized"}[10m]) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A Catbird node rejects connections with a wrong secret
      description: '{{ $labels.instance }} rejects connections to its internal port, because the client has a different CLUSTER_SECRET.'
      runbook_url: docs/runbooks.md#catbirdpeerunauthorized
  - alert: CatbirdNameTaken
    expr: cluster_evictions_total{job=~".*catbird.*"} > 0
    labels: {severity: warning}
    annotations:
      summary: Two Catbird nodes have the same name
      description: Another node has the same NODE_NAME as {{ $labels.instance }}, which therefore stops.
      runbook_url: docs/runbooks.md#catbirdnametaken
  - alert: CatbirdDatabaseMismatch
    expr: |-
      max by (namespace, job) (cluster_database_mismatch{job=~".*catbird.*"}) > 0
      or max by (namespace, job) (cluster_members_other_database{job=~".*catbird.*"}) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: Catbird nodes use different databases
      description: Nodes of {{ $labels.job }} use different databases, and only those of one database are ready. Check that it is the right one.
      runbook_url: docs/runbooks.md#catbirddatabasemismatch
  - alert: CatbirdNodeOutdated
    expr: max by (namespace, job) (cluster_members_outdated{job=~".*catbird.*"}) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: A Catbird node runs a release that is too old for its cluster
      description: A node of {{ $labels.job }} runs a release before 0.7. Newer nodes do not start until it has stopped.
      runbook_url: docs/runbooks.md#catbirdnodeoutdated
  - alert: CatbirdHandoffSlow
    expr: handoff_running{job=~".*catbird.*"} == 1
    for: 30s
    labels: {severity: warning}
    annotations:
      summary: A hand-off takes longer than 30 seconds
      description: '{{ $labels.instance }} has been handing conversations over to other nodes for more than 30 seconds.'
      runbook_url: docs/runbooks.md#catbirdhandoffslow
  - alert: CatbirdRedisOutOfReach
    expr: redis_up{job=~".*catbird.*"} == 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: A Catbird node cannot reach Redis
      description: '{{ $labels.instance }} continues without Redis. All requests work, but live events are delayed, and each node detects reused tokens on its own.'
      runbook_url: docs/runbooks.md#catbirdredisoutofreach
  - alert: CatbirdRedisRejects
    expr: sum by (namespace, job, cause) (rate(redis_rejections_total{job=~".*catbird.*"}[2m])) > 0
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: Redis rejects commands of Catbird
      description: 'Redis responds, but keeps rejecting commands of {{ $labels.job }} with the cause {{ $labels.cause }}. Service tokens or live events may not work. /health names the fix. A failover that does not finish causes read_only or subscription.'
      runbook_url: docs/runbooks.md#catbirdredisrejects
  - alert: CatbirdEventsLost
    expr: rate(events_lost_notifications_total{job=~".*catbird.*"}[2m]) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A Catbird node cannot publish live events
      description: 'Messages that {{ $labels.instance }} stores reach clients of other nodes late.'
      runbook_url: docs/runbooks.md#catbirdeventslost
  - alert: CatbirdPushFails
    expr: rate(push_notifications_total{job=~".*catbird.*", outcome!="sent"}[3m]) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Catbird's push webhook is failing
      description: '{{ $labels.instance }} cannot report unread messages, so phones receive no notifications.'
      runbook_url: docs/runbooks.md#catbirdpushfails
  - alert: CatbirdWebPushFails
    expr: >-
      sum by (namespace, job, vendor) (increase(web_push_attempts_total{job=~".*catbird.*", vendor!="other", outcome=~"failed|refused|forbidden"}[1h])) >= 3
      unless sum by (namespace, job, vendor) (increase(web_push_attempts_total{job=~".*catbird.*", outcome="sent"}[1h])) > 0
      or sum by (namespace, job) (increase(web_push_requests_total{job=~".*catbird.*", outcome="dropped"}[1h]))
      > 100 + 0.01 * sum by (namespace, job) (increase(web_push_requests_total{job=~".*catbird.*", outcome="sent"}[1h]))
      or sum by (namespace, job) (increase(web_push_notifications_total{job=~".*catbird.*", outcome="dropped"}[1h])) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: Catbird's Web Pushes do not arrive
      description: 'Devices miss notifications from {{ $labels.job }}. If the alert has the label vendor, that push service accepts no pushes. Otherwise, nodes drop them.'
      runbook_url: docs/runbooks.md#catbirdwebpushfails
