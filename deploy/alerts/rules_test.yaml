# Tests of all alerts in charts/catbird/files/rules.yaml. Each test lists all alerts that fire.
#
#     promtool test rules deploy/alerts/rules_test.yaml
#
# `make test STEP=chart` runs them, too.
rule_files: [../../charts/catbird/files/rules.yaml]
evaluation_interval: 1m
tests:
- name: 'healthy cluster with a rolling restart'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'node_ready{job="catbird",instance="b"}'
    values: '1x900'
  - series: 'up{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="200"}'
    values: '0+100x900'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="503"}'
    values: '0x900'
  - series: 'http_request_duration_seconds_bucket{job="catbird",instance="a",op="send_message",path="actor",le="0.025"}'
    values: '0+99x900'
  - series: 'http_request_duration_seconds_bucket{job="catbird",instance="a",op="send_message",path="actor",le="0.05"}'
    values: '0+100x900'
  - series: 'http_request_duration_seconds_bucket{job="catbird",instance="a",op="send_message",path="actor",le="+Inf"}'
    values: '0+100x900'
  - series: 'cluster_members{job="catbird",instance="a",state="ready"}'
    values: '2x900'
  - series: 'cluster_members{job="catbird",instance="b",state="ready"}'
    values: '2x900'
  - series: 'cluster_ring_version{job="catbird",instance="a"}'
    values: '77x900'
  - series: 'cluster_ring_version{job="catbird",instance="b"}'
    values: '77x900'
  - series: 'cluster_ring_changes_total{job="catbird",instance="a"}'
    values: '0+0x400 1 2 3 4+0x496'
  - series: 'cluster_ring_members{job="catbird",instance="a"}'
    values: '2x900'
  - series: 'session_renewal_age_seconds{job="catbird",instance="a"}'
    values: '1.6x900'
  - series: 'session_ttl_seconds{job="catbird",instance="a"}'
    values: '5x900'
  - series: 'session_renewals_total{job="catbird",instance="a",outcome="error"}'
    values: '0x900'
  - series: 'session_lost_total{job="catbird",instance="a"}'
    values: '0x900'
  - series: 'actor_registry_active_actors{job="catbird",instance="a"}'
    values: '800x900'
  - series: 'actor_registry_max_actors{job="catbird",instance="a"}'
    values: '1000x900'
  - series: 'process_resident_memory_bytes{job="catbird",instance="a"}'
    values: '50000000+1000x900'
  - series: 'actor_rollout_percent{job="catbird",instance="a"}'
    values: '100x900'
  - series: 'delivery_operations_total{job="catbird",instance="a",op="send_message",path="actor"}'
    values: '0+1000x900'
  - series: 'delivery_operations_total{job="catbird",instance="a",op="send_message",path="direct"}'
    values: '0+1x900'
  - series: 'handoff_running{job="catbird",instance="a"}'
    values: '0x400 1 0x498'
  - series: 'redis_up{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'db_pool_waits_total{job="catbird",instance="a"}'
    values: '0+3x900'
  - series: 'integrity_findings{job="catbird",instance="a",kind="duplicate_epochs"}'
    values: '0x900'
  - series: 'integrity_findings{job="catbird",instance="a",kind="sequence_gaps"}'
    values: '0x900'
  - series: 'cluster_evictions_total{job="catbird",instance="a"}'
    values: '0x900'
  - series: 'housekeeping_runs_total{job="catbird",instance="a",outcome="ok"}'
    values: '0+1x900'
  - series: 'housekeeping_runs_total{job="catbird",instance="a",outcome="error"}'
    values: '0 1x900'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 7h
    exp_samples: []
- name: 'no node is ready'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '0x20'
  - series: 'node_ready{job="catbird",instance="b"}'
    values: '0x20'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3m
    exp_samples:
    - {labels: '{alertname="CatbirdNoReadyNode"}', value: 1}
- name: 'no node is scraped'
  interval: 30s
  input_series:
  - series: 'go_goroutines{job="other"}'
    values: '1x20'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3m
    exp_samples:
    - {labels: '{alertname="CatbirdNoReadyNode"}', value: 1}
- name: 'a node stays unready'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'node_ready{job="catbird",instance="b"}'
    values: '0x30'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 6m
    exp_samples:
    - {labels: '{alertname="CatbirdNodeNotReady"}', value: 1}
- name: 'a node does not respond'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'up{job="catbird",instance="b"}'
    values: '0x30'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3m
    exp_samples:
    - {labels: '{alertname="CatbirdNodeDown"}', value: 1}
- name: '2% of requests fail'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="200"}'
    values: '0+98x130'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="503"}'
    values: '0+2x130'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 62m
    exp_samples:
    - {labels: '{alertname="CatbirdErrorBudgetBurnsFast"}', value: 1}
    - {labels: '{alertname="CatbirdErrors"}', value: 1}
- name: '0.8% of requests fail'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="200"}'
    values: '0+992x800'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="503"}'
    values: '0+8x800'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 6h
    exp_samples:
    - {labels: '{alertname="CatbirdErrors"}', value: 1}
- name: 'a burst of errors has ended, but endangers the budget'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x90'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="200"}'
    values: '0+100x90'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="503"}'
    values: '0x20 500x70'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 30m
    exp_samples:
    - {labels: '{alertname="CatbirdErrors"}', value: 1}
- name: '0.02% of requests fail'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="200"}'
    values: '0+9998x800'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="503"}'
    values: '0+2x800'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 6h
    exp_samples:
    - {labels: '{alertname="CatbirdErrors"}', value: 1}
- name: '0.009% of requests fail'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="200"}'
    values: '0+99991x800'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="503"}'
    values: '0+9x800'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 6h
    exp_samples: []
- name: 'client errors'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="200"}'
    values: '0+50x40'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="409"}'
    values: '0+50x40'
  - series: 'http_requests_total{job="catbird",instance="a",op="send_message",status="499"}'
    values: '0+5x40'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 15m
    exp_samples: []
- name: '6% of requests take more than 50 ms'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_request_duration_seconds_bucket{job="catbird",instance="a",op="send_message",path="actor",le="0.05"}'
    values: '0+94x40'
  - series: 'http_request_duration_seconds_bucket{job="catbird",instance="a",op="send_message",path="actor",le="0.1"}'
    values: '0+100x40'
  - series: 'http_request_duration_seconds_bucket{job="catbird",instance="a",op="send_message",path="actor",le="+Inf"}'
    values: '0+100x40'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples:
    - {labels: '{alertname="CatbirdSlow"}', value: 1}
- name: '4% of requests take more than 50 ms'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_request_duration_seconds_bucket{job="catbird",instance="a",op="send_message",path="actor",le="0.05"}'
    values: '0+96x40'
  - series: 'http_request_duration_seconds_bucket{job="catbird",instance="a",op="send_message",path="actor",le="0.1"}'
    values: '0+100x40'
  - series: 'http_request_duration_seconds_bucket{job="catbird",instance="a",op="send_message",path="actor",le="+Inf"}'
    values: '0+100x40'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples: []
- name: 'internal server error'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_errors_total{job="catbird",instance="a",error="InternalServerError"}'
    values: '0x10 1x20'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 6m
    exp_samples:
    - {labels: '{alertname="CatbirdFault"}', value: 1}
- name: '20 minutes after an internal server error'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_errors_total{job="catbird",instance="a",error="InternalServerError"}'
    values: '0x10 1x100'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 25m
    exp_samples: []
- name: 'unknown outcomes'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'delivery_unknown_outcomes_total{job="catbird",instance="a"}'
    values: '0+1x40'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples:
    - {labels: '{alertname="CatbirdOutcomesUnknown"}', value: 1}
- name: 'a full mailbox'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_errors_total{job="catbird",instance="a",error="MailboxFull"}'
    values: '0+5x40'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples:
    - {labels: '{alertname="CatbirdShedding"}', value: 1}
- name: 'an overloaded node'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_errors_total{job="catbird",instance="a",error="Overloaded"}'
    values: '0+5x40'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples:
    - {labels: '{alertname="CatbirdShedding"}', value: 1}
- name: 'requests rejected because of the client'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_errors_total{job="catbird",instance="a",error="EpochMismatch"}'
    values: '0+5x40'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples: []
- name: 'two commits at one epoch'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'integrity_findings{job="catbird",instance="b",kind="duplicate_epochs"}'
    values: '0x5 1x5'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 4m
    exp_samples:
    - {labels: '{alertname="CatbirdDuplicateEpochs"}', value: 1}
- name: 'a gap in a log'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'integrity_findings{job="catbird",instance="b",kind="sequence_gaps"}'
    values: '0x5 2x5'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 4m
    exp_samples:
    - {labels: '{alertname="CatbirdDataDamaged"}', value: 1}
- name: 'a restore has left the files behind'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'restore_problems{job="catbird",instance="a",kind="files_missing"}'
    values: '0x5 1x30'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 5m
    exp_samples: []
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 10m
    exp_samples:
    - {labels: '{alertname="CatbirdRestoreIncomplete"}', value: 1}
- name: 'no data check for days'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x9100'
  - series: 'integrity_checked_timestamp_seconds{job="catbird",instance="a"}'
    values: '0x9100'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 60h
    exp_samples: []
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 75h
    exp_samples:
    - {labels: '{alertname="CatbirdDataUnchecked"}', value: 1}
- name: 'the database is unreachable'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'session_renewals_total{job="catbird",instance="a",outcome="error"}'
    values: '0+10x20'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 4m
    exp_samples:
    - {labels: '{alertname="CatbirdDatabaseOutOfReach"}', value: 1}
- name: 'the connection pool is exhausted'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'db_pool_waits_total{job="catbird",instance="a"}'
    values: '0+60x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples:
    - {labels: '{alertname="CatbirdDatabasePoolExhausted"}', value: 1}
- name: 'cleanup fails'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'housekeeping_runs_total{job="catbird",instance="a",outcome="ok"}'
    values: '0x900'
  - series: 'housekeeping_runs_total{job="catbird",instance="a",outcome="error"}'
    values: '0+1x900'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3h
    exp_samples:
    - {labels: '{alertname="CatbirdHousekeepingFails"}', value: 1}
- name: 'cleanup falls behind'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'housekeeping_backlog_seconds{job="catbird",instance="a"}'
    values: '0+20x900'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3h
    exp_samples:
    - {labels: '{alertname="CatbirdHousekeepingBehind"}', value: 1}
- name: 'a session is renewed late'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'session_renewal_age_seconds{job="catbird",instance="a"}'
    values: '2.6x20'
  - series: 'session_ttl_seconds{job="catbird",instance="a"}'
    values: '5x20'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3m
    exp_samples:
    - {labels: '{alertname="CatbirdRenewalLate"}', value: 1}
- name: 'a session is lost'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'session_lost_total{job="catbird",instance="a"}'
    values: '0x10 1x20'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 7m
    exp_samples:
    - {labels: '{alertname="CatbirdRenewalLate"}', value: 1}
- name: 'memory grows'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'process_resident_memory_bytes{job="catbird",instance="a"}'
    values: '50000000+500000x900'
  - series: 'actor_registry_active_actors{job="catbird",instance="a"}'
    values: '1000x900'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 7h25m
    exp_samples:
    - {labels: '{alertname="CatbirdMemoryGrows"}', value: 1}
- name: 'memory grows with the number of conversations'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'process_resident_memory_bytes{job="catbird",instance="a"}'
    values: '50000000+500000x900'
  - series: 'actor_registry_active_actors{job="catbird",instance="a"}'
    values: '1000+10x900'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 7h25m
    exp_samples: []
- name: 'actors cannot load conversations'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'actor_spawn_failures_total{job="catbird",instance="a"}'
    values: '0+1x40'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples:
    - {labels: '{alertname="CatbirdActorSpawnsFail"}', value: 1}
- name: 'close to ACTOR_MAX'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'actor_registry_active_actors{job="catbird",instance="a"}'
    values: '950x60'
  - series: 'actor_registry_max_actors{job="catbird",instance="a"}'
    values: '1000x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples:
    - {labels: '{alertname="CatbirdActorsNearLimit"}', value: 1}
- name: 'a single node has room for subscriptions'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'events_subscriptions{job="catbird",instance="a"}'
    values: '8000x60'
  - series: 'events_subscriptions_max{job="catbird",instance="a"}'
    values: '9000x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples: []
- name: 'a single node is almost full of subscriptions'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'events_subscriptions{job="catbird",instance="a"}'
    values: '8200x60'
  - series: 'events_subscriptions_max{job="catbird",instance="a"}'
    values: '9000x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples:
    - {labels: '{alertname="CatbirdSubscriptionsNearLimit"}', value: 1}
- name: 'two nodes have room for the subscriptions of a third'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'events_subscriptions{job="catbird",instance="a"}'
    values: '5900x60'
  - series: 'events_subscriptions_max{job="catbird",instance="a"}'
    values: '9000x60'
  - series: 'events_subscriptions{job="catbird",instance="b"}'
    values: '5900x60'
  - series: 'events_subscriptions_max{job="catbird",instance="b"}'
    values: '9000x60'
  - series: 'events_subscriptions{job="catbird",instance="c"}'
    values: '5900x60'
  - series: 'events_subscriptions_max{job="catbird",instance="c"}'
    values: '9000x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples: []
- name: 'two nodes lack room for the subscriptions of a third'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'events_subscriptions{job="catbird",instance="a"}'
    values: '6100x60'
  - series: 'events_subscriptions_max{job="catbird",instance="a"}'
    values: '9000x60'
  - series: 'events_subscriptions{job="catbird",instance="b"}'
    values: '6100x60'
  - series: 'events_subscriptions_max{job="catbird",instance="b"}'
    values: '9000x60'
  - series: 'events_subscriptions{job="catbird",instance="c"}'
    values: '6100x60'
  - series: 'events_subscriptions_max{job="catbird",instance="c"}'
    values: '9000x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples:
    - {labels: '{alertname="CatbirdSubscriptionsNearLimit"}', value: 1}
- name: 'an actor crashes'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'actor_stops_total{job="catbird",instance="a",reason="crashed"}'
    values: '0x10 1x20'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 8m
    exp_samples:
    - {labels: '{alertname="CatbirdFault"}', value: 1}
- name: 'actors are bypassed'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'actor_rollout_percent{job="catbird",instance="a"}'
    values: '100x60'
  - series: 'delivery_operations_total{job="catbird",instance="a",op="send_message",path="actor"}'
    values: '0+97x60'
  - series: 'delivery_operations_total{job="catbird",instance="a",op="send_message",path="direct"}'
    values: '0+3x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples:
    - {labels: '{alertname="CatbirdActorsBypassed"}', value: 1}
- name: 'the rollout has turned actors off'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'actor_rollout_failed{job="catbird",instance="a",criterion="errors"}'
    values: '0x60'
  - series: 'actor_rollout_failed{job="catbird",instance="a",criterion="latency"}'
    values: '0x10 1x50'
  promql_expr_test:
  - expr: count by (alertname, criterion) (ALERTS{alertstate="firing"})
    eval_time: 7m
    exp_samples:
    - {labels: '{alertname="CatbirdRolloutFailed",criterion="latency"}', value: 1}
- name: 'actors are on for some conversations'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'actor_rollout_percent{job="catbird",instance="a"}'
    values: '97x60'
  - series: 'delivery_operations_total{job="catbird",instance="a",op="send_message",path="actor"}'
    values: '0+97x60'
  - series: 'delivery_operations_total{job="catbird",instance="a",op="send_message",path="direct"}'
    values: '0+3x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples: []
- name: 'one node has actors off'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'actor_rollout_percent{job="catbird",instance="a"}'
    values: '100x60'
  - series: 'delivery_operations_total{job="catbird",instance="a",op="send_message",path="actor"}'
    values: '0+100x60'
  - series: 'delivery_operations_total{job="catbird",instance="a",op="send_message",path="direct"}'
    values: '0+0x60'
  - series: 'actor_rollout_percent{job="catbird",instance="b"}'
    values: '0x60'
  - series: 'delivery_operations_total{job="catbird",instance="b",op="send_message",path="actor"}'
    values: '0+0x60'
  - series: 'delivery_operations_total{job="catbird",instance="b",op="send_message",path="direct"}'
    values: '0+100x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples: []
- name: 'actors are bypassed while one node has them off'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'actor_rollout_percent{job="catbird",instance="a"}'
    values: '100x60'
  - series: 'delivery_operations_total{job="catbird",instance="a",op="send_message",path="actor"}'
    values: '0+97x60'
  - series: 'delivery_operations_total{job="catbird",instance="a",op="send_message",path="direct"}'
    values: '0+3x60'
  - series: 'actor_rollout_percent{job="catbird",instance="b"}'
    values: '0x60'
  - series: 'delivery_operations_total{job="catbird",instance="b",op="send_message",path="actor"}'
    values: '0+0x60'
  - series: 'delivery_operations_total{job="catbird",instance="b",op="send_message",path="direct"}'
    values: '0+100x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples:
    - {labels: '{alertname="CatbirdActorsBypassed"}', value: 1}
- name: 'two nodes report that a third has died'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'cluster_problems{job="catbird",instance="a",kind="died",peer="c"}'
    values: '1x60'
  - series: 'cluster_problems{job="catbird",instance="b",kind="died",peer="c"}'
    values: '1x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3m
    exp_samples:
    - {labels: '{alertname="CatbirdNodeDown"}', value: 1}
- name: 'a node has lost its session'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'cluster_problems{job="catbird",instance="a",kind="expired",peer="c"}'
    values: '1x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3m
    exp_samples:
    - {labels: '{alertname="CatbirdNodeDown"}', value: 1}
- name: 'a node is isolated'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'cluster_problems{job="catbird",instance="a",kind="isolated",peer="c"}'
    values: '1x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3m
    exp_samples:
    - {labels: '{alertname="CatbirdNodeIsolated"}', value: 1}
- name: 'a node is paused'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'cluster_problems{job="catbird",instance="a",kind="paused",peer="c"}'
    values: '1x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3m
    exp_samples:
    - {labels: '{alertname="CatbirdNodePaused"}', value: 1}
- name: 'a node has other settings'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'cluster_problems{job="catbird",instance="a",kind="settings",peer="c"}'
    values: '1x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 11m
    exp_samples:
    - {labels: '{alertname="CatbirdSettingsDiffer"}', value: 1}
- name: 'a slow rollout changes a setting'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'cluster_problems{job="catbird",instance="a",kind="settings",peer="c"}'
    values: '1x10 0x2 1x10 0x40'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 11m
    exp_samples: []
- name: 'nodes see different members'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'cluster_members{job="catbird",instance="a",state="ready"}'
    values: '3x20'
  - series: 'cluster_members{job="catbird",instance="b",state="ready"}'
    values: '2x20'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 4m
    exp_samples:
    - {labels: '{alertname="CatbirdGossipSplit"}', value: 1}
- name: 'nodes have different rings'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'cluster_ring_version{job="catbird",instance="a"}'
    values: '71x20'
  - series: 'cluster_ring_version{job="catbird",instance="b"}'
    values: '72x20'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 4m
    exp_samples:
    - {labels: '{alertname="CatbirdGossipSplit"}', value: 1}
- name: 'the ring changes often'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'cluster_ring_changes_total{job="catbird",instance="a"}'
    values: '0+1x80'
  - series: 'cluster_ring_members{job="catbird",instance="a"}'
    values: '3x80'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 31m
    exp_samples:
    - {labels: '{alertname="CatbirdRingUnstable"}', value: 1}
- name: 'a node cannot reach another one'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'peer_asks_total{job="catbird",instance="a",peer="b",kind="change",outcome="unreachable"}'
    values: '0+1x40'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples:
    - {labels: '{alertname="CatbirdPeersOutOfReach"}', value: 1}
- name: 'connections with a wrong secret'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'peer_handshakes_refused_total{job="catbird",instance="a",reason="unauthorized"}'
    values: '0+1x40'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples:
    - {labels: '{alertname="CatbirdPeerUnauthorized"}', value: 1}
- name: 'two nodes have the same name'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'cluster_evictions_total{job="catbird",instance="a"}'
    values: '1x10'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 2m
    exp_samples:
    - {labels: '{alertname="CatbirdNameTaken"}', value: 1}
- name: 'a failover, then a node with another database, then one that only its peers report'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'cluster_database_mismatch{job="catbird",instance="b"}'
    values: '0 0 1 0x4 1x7 0x20'
  - series: 'cluster_members_other_database{job="catbird",instance="a"}'
    values: '0x19 1x10'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 2m
    exp_samples: []
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 6m
    exp_samples:
    - {labels: '{alertname="CatbirdDatabaseMismatch"}', value: 1}
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples:
    - {labels: '{alertname="CatbirdDatabaseMismatch"}', value: 1}
- name: 'a node of a release before 0.7'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'cluster_members_outdated{job="catbird",instance="a"}'
    values: '1x10'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 2m
    exp_samples:
    - {labels: '{alertname="CatbirdNodeOutdated"}', value: 1}
- name: 'a slow hand-off'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'handoff_running{job="catbird",instance="a"}'
    values: '0x4 1x10'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 4m
    exp_samples:
    - {labels: '{alertname="CatbirdHandoffSlow"}', value: 1}
- name: 'Redis is unreachable'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'redis_up{job="catbird",instance="a"}'
    values: '0x10'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3m
    exp_samples:
    - {labels: '{alertname="CatbirdRedisOutOfReach"}', value: 1}
- name: 'PostgreSQL and Redis reject commands'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'db_rejections_total{job="catbird",instance="a",cause="privilege"}'
    values: '0 0 1x40'
  - series: 'redis_rejections_total{job="catbird",instance="a",cause="memory"}'
    values: '0+30x12 360x30'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 4m
    exp_samples:
    - {labels: '{alertname="CatbirdDatabaseRejects"}', value: 1}
    - {labels: '{alertname="CatbirdRedisRejects"}', value: 1}
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 10m
    exp_samples: []
- name: 'the store for files is blocked'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'file_store_blocked{job="catbird",instance="a",cause="unusable"}'
    values: '1x8 0x30'
  - series: 'file_store_blocked{job="catbird",instance="a",cause="foreign"}'
    values: '1x8 0x30'
  - series: 'file_store_blocked{job="catbird",instance="a",cause="sweep_refused"}'
    values: '1x8 0x30'
  - series: 'file_store_blocked{job="catbird",instance="a",cause="resuming"}'
    values: '0x8 1x6 0x24'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3m
    exp_samples:
    - {labels: '{alertname="CatbirdFileStoreUnusable"}', value: 1}
    - {labels: '{alertname="CatbirdFileStoreForeign"}', value: 1}
    - {labels: '{alertname="CatbirdFileSweepRefused"}', value: 1}
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 7m
    exp_samples: []
- name: 'two installations use one bucket'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'file_store_blocked{job="catbird",instance="a",cause="contested"}'
    values: '1x14 0x30'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 6m
    exp_samples:
    - {labels: '{alertname="CatbirdFileStoreForeign"}', value: 1}
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 10m
    exp_samples: []
- name: 'A disk fills up, and is freed'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'storage_room_bytes{job="catbird",instance="a",limit="database"}'
    values: '50000000x9 0x9 900000000x20'
  - series: 'storage_full{job="catbird",instance="a",limit="database"}'
    values: '0x9 1x9 0x20'
  - series: 'storage_full{job="catbird",instance="a",limit="disk"}'
    values: '1x19 0x20'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 3m
    exp_samples:
    - {labels: '{alertname="CatbirdDiskAlmostFull"}', value: 1}
    - {labels: '{alertname="CatbirdNoRoomForFiles"}', value: 1}
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 8m
    exp_samples:
    - {labels: '{alertname="CatbirdDiskFull"}', value: 1}
    - {labels: '{alertname="CatbirdNoRoomForFiles"}', value: 1}
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples: []
- name: 'Redis is read-only during a failover'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'redis_rejections_total{job="catbird",instance="a",cause="read_only"}'
    values: '0 0 20x40'
  promql_expr_test:
  - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[10m]))
    eval_time: 10m
    exp_samples: []
- name: 'the addresses of PostgreSQL and Redis move five minutes after a failover'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'db_rejections_total{job="catbird",instance="a",cause="read_only"}'
    values: '0+120x10 1200x30'
  - series: 'redis_rejections_total{job="catbird",instance="a",cause="subscription"}'
    values: '0+7x10 70x30'
  promql_expr_test:
  - expr: count by (alertname, cause) (ALERTS{alertstate="firing"})
    eval_time: 5m
    exp_samples:
    - {labels: '{alertname="CatbirdDatabaseRejects",cause="read_only"}', value: 1}
    - {labels: '{alertname="CatbirdRedisRejects",cause="subscription"}', value: 1}
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 12m
    exp_samples: []
- name: 'events and push notifications fail'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'events_lost_notifications_total{job="catbird",instance="a"}'
    values: '0+5x20'
  - series: 'push_notifications_total{job="catbird",instance="a",outcome="failed"}'
    values: '0+5x20'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 8m
    exp_samples:
    - {labels: '{alertname="CatbirdEventsLost"}', value: 1}
    - {labels: '{alertname="CatbirdPushFails"}', value: 1}
- name: 'Apple refuses all pushes, Google some, and a private service all'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'web_push_attempts_total{job="catbird",instance="a",vendor="apple",outcome="refused"}'
    values: '0+1x60'
  - series: 'web_push_attempts_total{job="catbird",instance="a",vendor="apple",outcome="sent"}'
    values: '7x60'
  - series: 'web_push_attempts_total{job="catbird",instance="a",vendor="google",outcome="failed"}'
    values: '0+1x60'
  - series: 'web_push_attempts_total{job="catbird",instance="a",vendor="google",outcome="sent"}'
    values: '0+1x60'
  - series: 'web_push_attempts_total{job="catbird",instance="a",vendor="other",outcome="refused"}'
    values: '0+1x60'
  promql_expr_test:
  - expr: count by (alertname, vendor) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples:
    - {labels: '{alertname="CatbirdWebPushFails",vendor="apple"}', value: 1}
- name: 'one cluster drops a tenth of its pushes, one drops notifications, and one drops the pushes of a few devices'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'web_push_requests_total{job="catbird",instance="a",outcome="dropped"}'
    values: '0+100x60'
  - series: 'web_push_requests_total{job="catbird",instance="a",outcome="sent"}'
    values: '0+900x60'
  - series: 'web_push_notifications_total{job="catbird-full",instance="b",outcome="dropped"}'
    values: '0+1x60'
  - series: 'web_push_requests_total{job="catbird-well",instance="c",outcome="dropped"}'
    values: '0+100x60'
  - series: 'web_push_requests_total{job="catbird-well",instance="c",outcome="sent"}'
    values: '0+90000x60'
  promql_expr_test:
  - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
    eval_time: 25m
    exp_samples:
    - {labels: '{alertname="CatbirdWebPushFails",job="catbird"}', value: 1}
    - {labels: '{alertname="CatbirdWebPushFails",job="catbird-full"}', value: 1}
- name: 'one node has no certificate, one has six days left, and one eight'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'certificate_expiry_timestamp_seconds{job="catbird",instance="a"}'
    values: '0x60'
  - series: 'certificate_expiry_timestamp_seconds{job="catbird",instance="b"}'
    values: '518400x60'
  - series: 'certificate_expiry_timestamp_seconds{job="catbird",instance="c"}'
    values: '691200x60'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 10m
    exp_samples: []
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples:
    - {labels: '{alertname="CatbirdCertificateExpires"}', value: 2}
- name: 'metrics of another service'
  interval: 30s
  input_series:
  - series: 'node_ready{job="catbird",instance="a"}'
    values: '1x900'
  - series: 'http_requests_total{job="shop",instance="a",op="send_message",status="200"}'
    values: '0+50x130'
  - series: 'http_requests_total{job="shop",instance="a",op="send_message",status="503"}'
    values: '0+50x130'
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 62m
    exp_samples: []
