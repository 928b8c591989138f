{{/*
Rejects values that contradict each other. The schema has already checked each value on its own.
*/}}
{{- define "catbird.validate" -}}
{{- range $part := list "Names" "Trial" "Servers" "Bucket" "Shutdown" "Scale" "Updates" "Extras" "Resources" "Service" "Domain" "Contact" "Monitoring" }}
{{- include (printf "catbird.validate%s" $part) $ }}
{{- end }}
{{- end }}

{{/* The name of a release can be invalid for a Service. */}}
{{- define "catbird.validateNames" -}}
{{- $name := include "catbird.fullname" . }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name) }}
{{- fail (printf "%q is not a valid name for a Service: set fullnameOverride" $name) }}
{{- end }}
{{- end }}

{{/* A trial must not replace the database of another installation. */}}
{{- define "catbird.validateTrial" -}}
{{- $v := .Values }}
{{- if $v.trial.enabled }}
{{- $own := or $v.database.url $v.redis.url (ne $v.database.existingSecret "catbird-database") (ne $v.redis.existingSecret "catbird-redis") }}
{{- if or $own $v.database.embedded.enabled (not $v.redis.enabled) $v.migration.job.enabled }}
{{- fail "trial.enabled: installs its own PostgreSQL and Redis: remove database, redis and migration" }}
{{- end }}
{{- $name := include "catbird.fullname" . }}
{{- if and (lookup "apps/v1" "StatefulSet" (include "catbird.namespace" .) $name) (not (lookup "v1" "Service" (include "catbird.namespace" .) (print $name "-postgres"))) }}
{{- fail (printf "trial.enabled: %s is already installed with another database: choose another namespace or release name" $name) }}
{{- end }}
{{- end }}
{{- end }}

{{/* PostgreSQL, Redis and secrets. */}}
{{- define "catbird.validateServers" -}}
{{- $v := .Values }}
{{- $multiNode := include "catbird.multiNode" . }}
{{- if and $v.database.embedded.enabled (or $multiNode $v.redis.enabled) }}
{{- fail "database.embedded: supports only one node: remove replicas, redis.url, canary and autoscaling, or use PostgreSQL" }}
{{- end }}
{{- if and $multiNode (not $v.redis.enabled) }}
{{- fail "redis.enabled: several nodes need Redis: enable it, or set replicas to 1 and canary.enabled and autoscaling.enabled to false" }}
{{- end }}
{{- if not (or $v.database.embedded.enabled $v.database.url $v.database.existingSecret (include "catbird.inExtraEnv" (list . "DATABASE_URL"))) }}
{{- fail "database: set database.existingSecret, database.url or database.embedded.enabled" }}
{{- end }}
{{- if and $v.redis.enabled (not (or $v.redis.url $v.redis.existingSecret (include "catbird.inExtraEnv" (list . "REDIS_URL")))) }}
{{- fail "redis: set redis.existingSecret or redis.url, or redis.enabled to false" }}
{{- end }}
{{- if and $v.migration.job.databaseSecret (not $v.migration.job.enabled) }}
{{- fail "migration.job.databaseSecret: requires migration.job.enabled" }}
{{- end }}
{{- if and $v.migration.job.enabled $v.database.embedded.enabled }}
{{- fail "migration.job.enabled: not supported with the embedded database, which the node migrates itself" }}
{{- end }}
{{- range $name := list "clusterSecret" "gossipKey" "jwtSecret" }}
{{- $secret := index $v $name }}
{{- if and $secret.value $secret.existingSecret }}
{{- fail (printf "%s: set either value or existingSecret" $name) }}
{{- end }}
{{- end }}
{{- $dev := include "catbird.devTokens" . }}
{{- if not (or $dev $v.domain (get $v.config "SERVICE_DID") (include "catbird.inExtraEnv" (list . "SERVICE_DID"))) }}
{{- fail "config.SERVICE_DID: set it to the DID of this service, such as did:web:chat.example.org, or set domain, or set trial.enabled or jwtSecret for development and tests" }}
{{- end }}
{{- if and $dev $v.tests.keysSecret }}
{{- fail "tests.keysSecret: with jwtSecret, nodes do not accept tokens signed with these keys: remove one of them" }}
{{- end }}
{{- if and $v.tests.keysSecret $v.tests.tokensSecret }}
{{- fail "tests: set either keysSecret or tokensSecret" }}
{{- end }}
{{- end }}

{{/* A bucket needs its key, unless that may come from extraEnvFrom or from AWS. */}}
{{- define "catbird.validateBucket" -}}
{{- $secret := .Values.s3Secret }}
{{- if and $secret.value $secret.existingSecret }}
{{- fail "s3Secret: set either value or existingSecret" }}
{{- end }}
{{- if has (toString (get .Values.config "S3_AWS_CREDENTIALS")) (list "true" "1") }}
{{- if or $secret.value $secret.existingSecret (include "catbird.isSet" (list . "S3_ACCESS_KEY_ID")) }}
{{- fail "config.S3_AWS_CREDENTIALS: cannot be combined with s3Secret or S3_ACCESS_KEY_ID" }}
{{- end }}
{{- else if and (include "catbird.isSet" (list . "S3_BUCKET")) (not .Values.extraEnvFrom) (not (include "catbird.inExtraEnv" (list . "S3_AWS_CREDENTIALS"))) }}
{{- if not (include "catbird.isSet" (list . "S3_ACCESS_KEY_ID")) }}
{{- fail "config.S3_ACCESS_KEY_ID: is required with S3_BUCKET, unless S3_AWS_CREDENTIALS is true" }}
{{- end }}
{{- if not (or $secret.value $secret.existingSecret (include "catbird.inExtraEnv" (list . "S3_SECRET_ACCESS_KEY"))) }}
{{- fail "s3Secret: set existingSecret or value, which S3_BUCKET requires" }}
{{- end }}
{{- end }}
{{- end }}

{{/* The grace period must be long enough for a shutdown, and the drain delay for readiness probes to fail. */}}
{{- define "catbird.validateShutdown" -}}
{{- $v := .Values }}
{{- $s := $v.shutdown }}
{{- $r := $v.probes.readiness }}
{{- $needed := include "catbird.shutdownSeconds" . | int }}
{{- if lt (int (include "catbird.gracePeriod" .)) $needed }}
{{- fail (printf "shutdown.terminationGracePeriodSeconds: %d is less than %d, the sum of preStopSleepSeconds, drainDelaySeconds, drainTimeoutSeconds and marginSeconds" (int $s.terminationGracePeriodSeconds) $needed) }}
{{- end }}
{{- $probeSeconds := mul (int $r.periodSeconds) (int $r.failureThreshold) | int }}
{{- $openSeconds := add (int $s.preStopSleepSeconds) (int $s.drainDelaySeconds) | int }}
{{- if and (include "catbird.multiNode" .) (lt $openSeconds $probeSeconds) }}
{{- fail (printf "shutdown.drainDelaySeconds: a stopping node would close its port after %d s, but readiness probes need %d s to fail: raise drainDelaySeconds, or lower probes.readiness.periodSeconds or failureThreshold" $openSeconds $probeSeconds) }}
{{- end }}
{{- end }}

{{/* Autoscaling and the PodDisruptionBudget. */}}
{{- define "catbird.validateScale" -}}
{{- $v := .Values }}
{{- $a := $v.autoscaling }}
{{- if $a.enabled }}
{{- if lt (int $a.maxReplicas) (int $a.minReplicas) }}
{{- fail "autoscaling.maxReplicas: must not be less than autoscaling.minReplicas" }}
{{- end }}
{{- if not (or $a.cpuUtilization $a.subscriptions $a.activeActors $a.extraMetrics) }}
{{- fail "autoscaling: set cpuUtilization, subscriptions, activeActors or extraMetrics" }}
{{- end }}
{{- /* A node accepts subscriptions up to 90% of MAX_CONNECTIONS, and the autoscaler tolerates 10% above its target. */}}
{{- $highest := div (mul (get $v.config "MAX_CONNECTIONS" | default 10000 | int) 8) 10 | int }}
{{- $setElsewhere := or $v.extraEnvFrom (include "catbird.inExtraEnv" (list . "MAX_CONNECTIONS")) (contains "--max-connections" (join " " $v.extraArgs)) }}
{{- if and (gt (int $a.subscriptions) $highest) (not $setElsewhere) }}
{{- fail (printf "autoscaling.subscriptions: nodes would refuse clients before the autoscaler adds one: set it to at most %d, or raise config.MAX_CONNECTIONS" $highest) }}
{{- end }}
{{- if and $a.cpuUtilization (not (dig "requests" "cpu" (dig "limits" "cpu" "" $v.resources) $v.resources)) }}
{{- fail "autoscaling.cpuUtilization: requires resources.requests.cpu: set it, or set cpuUtilization to 0" }}
{{- end }}
{{- end }}
{{- $b := $v.podDisruptionBudget }}
{{- if $b.enabled }}
{{- $maxUnavailable := include "catbird.textOrEmpty" $b.maxUnavailable }}
{{- $minAvailable := include "catbird.textOrEmpty" $b.minAvailable }}
{{- if eq (empty $maxUnavailable) (empty $minAvailable) }}
{{- fail "podDisruptionBudget: set either maxUnavailable or minAvailable, and the other one to \"\"" }}
{{- end }}
{{- $nodes := include "catbird.replicas" . | int }}
{{- if $v.canary.enabled }}{{ $nodes = add $nodes (int $v.canary.replicas) | int }}{{ end }}
{{- $minAvailablePods := trimSuffix "%" $minAvailable | default "0" | int }}
{{- if hasSuffix "%" $minAvailable }}{{ $minAvailablePods = divf (mulf $minAvailablePods $nodes) 100 | ceil | int }}{{ end }}
{{- $maxUnavailablePods := trimSuffix "%" $maxUnavailable | default "0" | int }}
{{- if hasSuffix "%" $maxUnavailable }}{{ $maxUnavailablePods = divf (mulf $maxUnavailablePods $nodes) 100 | ceil | int }}{{ end }}
{{- if and (include "catbird.multiNode" .) (or (ge $maxUnavailablePods $nodes) (regexMatch "^0+%?$" $minAvailable)) }}
{{- fail (printf "podDisruptionBudget: all of the %d nodes could be evicted at once: lower maxUnavailable or raise minAvailable" $nodes) }}
{{- end }}
{{- if and (include "catbird.multiNode" .) (or (regexMatch "^0+%?$" $maxUnavailable) (ge $minAvailablePods $nodes)) }}
{{- fail (printf "podDisruptionBudget: none of the %d nodes could be evicted, which blocks draining machines: raise maxUnavailable or lower minAvailable" $nodes) }}
{{- end }}
{{- end }}
{{- end }}

{{/* A value as text; "" if it is null. */}}
{{- define "catbird.textOrEmpty" -}}
{{- if not (kindIs "invalid" .) }}{{ include "catbird.text" . }}{{ end }}
{{- end }}

{{- define "catbird.validateUpdates" -}}
{{- $v := .Values }}
{{- $partition := int $v.updateStrategy.partition }}
{{- $nodes := ternary $v.autoscaling.maxReplicas $v.replicas $v.autoscaling.enabled | int }}
{{- if and (eq $v.updateStrategy.type "OnDelete") (or (gt $partition 0) (gt (int $v.canary.partition) 0)) }}
{{- fail "updateStrategy.partition, canary.partition: require updateStrategy.type RollingUpdate" }}
{{- end }}
{{- if gt $partition $nodes }}
{{- fail (printf "updateStrategy.partition: %d is more than the number of nodes (%d)" $partition $nodes) }}
{{- end }}
{{- if gt (int $v.canary.partition) (int $v.canary.replicas) }}
{{- fail (printf "canary.partition: %d is more than canary.replicas (%d)" (int $v.canary.partition) (int $v.canary.replicas)) }}
{{- end }}
{{- $ttl := get $v.config "LEASE_TTL" }}
{{- if ne $ttl (get $v.canary.config "LEASE_TTL" | default $ttl) }}
{{- fail "canary.config.LEASE_TTL: must be the same on all nodes of a cluster: set config.LEASE_TTL" }}
{{- end }}
{{- end }}

{{/* Additional variables, arguments, volumes and containers must not conflict with those of the chart. */}}
{{- define "catbird.validateExtras" -}}
{{- $v := .Values }}
{{- $reserved := include "catbird.reserved" . | fromYaml }}
{{- range $v.extraEnv }}
{{- if hasKey $reserved .name }}
{{- fail (printf "extraEnv: %s is set by %s" .name (get $reserved .name)) }}
{{- end }}
{{- end }}
{{- range $argument := $v.extraArgs }}
{{- $flag := regexFind "^--[-a-z]+" $argument }}
{{- $name := trimPrefix "--" $flag | trimPrefix "no-" | upper | replace "-" "_" }}
{{- if and $flag (hasKey $reserved $name) }}
{{- fail (printf "extraArgs: %s is set by %s" $flag (get $reserved $name)) }}
{{- end }}
{{- end }}
{{- $embedded := $v.database.embedded.enabled }}
{{- if and $embedded $v.extraArgs }}
{{- fail "extraArgs: the nightly backups of the embedded database would not see these flags: move them to config, such as config.MAX_MEMBERS for --max-members" }}
{{- end }}
{{- $volumes := ternary (list "data" "tmp") list $embedded }}
{{- if include "catbird.backupMount" . }}{{ $volumes = append $volumes "nightly" }}{{ end }}
{{- if has (include "catbird.backupMount" .) (list "/" "/data" "/tmp") }}
{{- fail "BACKUP_DIR: the backups have a volume of their own: remove this setting, or name another directory" }}
{{- end }}
{{- include "catbird.unique" (dict "of" (list "extraEnv") "key" "name" "values" $v) }}
{{- include "catbird.unique" (dict "of" (list "extraVolumes") "key" "name" "own" $volumes "values" $v) }}
{{- include "catbird.unique" (dict "of" (list "extraVolumeMounts") "key" "mountPath" "own" (ternary (list "/data" "/tmp") list $embedded) "values" $v) }}
{{- include "catbird.unique" (dict "of" (list "initContainers" "sidecars") "key" "name" "own" (ternary (list "catbird" "migrate") (list "catbird") $v.migration.job.enabled) "values" $v) }}
{{- range $v.extraVolumes }}{{ $volumes = append $volumes .name }}{{ end }}
{{- range $v.extraVolumeMounts }}
{{- if not (has .name $volumes) }}
{{- fail (printf "extraVolumeMounts: volume %s does not exist: add it to extraVolumes" .name) }}
{{- end }}
{{- end }}
{{- $ports := include "catbird.ports" . | fromYamlArray }}
{{- range $container := concat $v.initContainers $v.sidecars }}
{{- range dig "ports" list $container }}
{{- $name := get . "name" }}
{{- range $ports }}
{{- if eq .name $name }}
{{- fail (printf "sidecars: port %[2]s of %[1]s has the name of one of the server's ports" $container.name $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- range $v.topologySpreadConstraints }}
{{- if and (eq (get . "topologyKey") "kubernetes.io/hostname") (eq (get . "whenUnsatisfiable") $v.spread.host) }}
{{- fail "topologySpreadConstraints: the chart already has one for kubernetes.io/hostname: set spread.host to none" }}
{{- end }}
{{- if and (eq (get . "topologyKey") "topology.kubernetes.io/zone") (eq (get . "whenUnsatisfiable") $v.spread.zone) }}
{{- fail "topologySpreadConstraints: the chart already has one for topology.kubernetes.io/zone: set spread.zone to none" }}
{{- end }}
{{- end }}
{{- end }}

{{/* Rejects duplicate entries of lists, and entries that the chart has: (dict "of" lists' names "key" "name" "own" list "values" .Values). */}}
{{- define "catbird.unique" -}}
{{- $seen := .own | default list }}
{{- range $list := .of }}
{{- range index $.values $list }}
{{- if has (get . $.key) $seen }}
{{- fail (printf "%s: %s is a duplicate, or used by the chart" $list (get . $.key)) }}
{{- end }}
{{- $seen = append $seen (get . $.key) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Settings that cannot be set in extraEnv and extraArgs, with the values that set them. */}}
{{- define "catbird.reserved" -}}
DRAIN_DELAY: shutdown.drainDelaySeconds
DRAIN_TIMEOUT: shutdown.drainTimeoutSeconds
ENABLE_ACTOR_SYSTEM: actors.enabled
ACTOR_ROLLOUT_PERCENT: actors.rolloutPercent
ACTOR_ROLLOUT_PLAN: actors.rolloutPlan
SERVER_HOST: listenAddress
INTERNAL_HOST: listenAddress
GOSSIP_HOST: listenAddress
SERVER_PORT: the chart; clients use service.port
INTERNAL_PORT: the chart
SERVICE_DOMAIN: domain
BEHIND_PROXY_PORT: domain
ACME_CA: the Ingress or the Gateway, which provides HTTPS
PUBLIC_HOST: the chart
PUBLIC_HTTPS_PORT: the chart
PUBLIC_HTTP_PORT: the chart
GOSSIP_PORT: the chart
GOSSIP_JOIN: gossipJoin
CLUSTER_LABEL: clusterLabel
NODE_NAME: the name of the pod
DATA_DIR: database.embedded
DEV_TOKENS: jwtSecret
JWT_SECRET: jwtSecret
{{- end }}

{{- define "catbird.validateResources" -}}
{{- $requests := dig "requests" dict .Values.resources | default dict }}
{{- $limits := dig "limits" dict .Values.resources | default dict }}
{{- with get $limits "memory" }}
{{- if lt (include "catbird.mebibytes" (list "resources.limits.memory" .) | int64) 32 }}
{{- fail (printf "resources.limits.memory: %v is too little for a node: use a value such as 512Mi or 1Gi" .) }}
{{- end }}
{{- end }}
{{- range $kind, $parse := dict "cpu" "catbird.millicores" "memory" "catbird.mebibytes" }}
{{- $request := get $requests $kind }}
{{- $limit := get $limits $kind }}
{{- if and $request $limit }}
{{- $a := include $parse (list (printf "resources.requests.%s" $kind) $request) | int64 }}
{{- if gt $a (include $parse (list (printf "resources.limits.%s" $kind) $limit) | int64) }}
{{- fail (printf "resources.requests.%s: %v is above the limit of %v" $kind $request $limit) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "catbird.validateService" -}}
{{- $s := .Values.service }}
{{- if eq $s.type "ClusterIP" }}
{{- if gt (int $s.nodePort) 0 }}
{{- fail "service.nodePort: requires service.type NodePort or LoadBalancer" }}
{{- end }}
{{- if $s.externalTrafficPolicy }}
{{- fail "service.externalTrafficPolicy: requires service.type NodePort or LoadBalancer" }}
{{- end }}
{{- end }}
{{- end }}

{{/* The domain needs its port of the Service, and one of the chart's routes, if there are any. */}}
{{- define "catbird.validateDomain" -}}
{{- $v := .Values }}
{{- with $domain := $v.domain }}
{{- if eq (int $v.service.port) 8082 }}
{{- fail "service.port: with domain, the Service already has port 8082: use another one, such as 80" }}
{{- end }}
{{- $lists := list }}
{{- $routed := false }}
{{- if $v.httpRoute.enabled }}
{{- $lists = append $lists "httpRoute.hostnames" }}
{{- range $v.httpRoute.hostnames | default (list $domain) }}
{{- if or (eq . $domain) (and (hasPrefix "*." .) (hasSuffix (trimPrefix "*" .) $domain)) }}{{ $routed = true }}{{ end }}
{{- end }}
{{- end }}
{{- if $v.ingress.enabled }}
{{- $lists = append $lists "ingress.hosts" }}
{{- range $v.ingress.hosts }}
{{- /* In an Ingress, a wildcard matches only one label. */}}
{{- if has . (list "" $domain (regexReplaceAll "^[^.]+" $domain "*")) }}{{ $routed = true }}{{ end }}
{{- end }}
{{- end }}
{{- if and $lists (not $routed) }}
{{- fail (printf "domain: no route matches %s: add it to %s" $domain (join " or " $lists)) }}
{{- end }}
{{- end }}
{{- end }}

{{/* A private service needs a contact, unless one of the two settings may come from outside config. */}}
{{- define "catbird.validateContact" -}}
{{- $v := .Values }}
{{- $inEnv := or (include "catbird.inExtraEnv" (list . "OPERATOR_CONTACT")) (include "catbird.inExtraEnv" (list . "PRIVATE_SERVICE")) }}
{{- $inArgs := regexMatch "--(operator-contact|private-service)" (join " " $v.extraArgs) }}
{{- if not (or $v.extraEnvFrom $inEnv $inArgs) }}
{{- range list dict (ternary $v.canary.config dict $v.canary.enabled) }}
{{- $settings := include "catbird.settings" (dict "root" $ "config" .) | fromYaml }}
{{- if and (has (get $settings "PRIVATE_SERVICE") (list "true" "1")) (not (trim (get $settings "OPERATOR_CONTACT"))) }}
{{- fail "config.OPERATOR_CONTACT: is required with PRIVATE_SERVICE: set it to your handle or email address" }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "catbird.validateMonitoring" -}}
{{- $v := .Values }}
{{- if and $v.serviceMonitor.enabled $v.podMonitor.enabled }}
{{- fail "serviceMonitor, podMonitor: enable only one of them, or every node is scraped twice" }}
{{- end }}
{{- range $name := list "prometheusRule:files/rules.yaml" "dashboard:files/dashboard.json" }}
{{- $part := splitList ":" $name }}
{{- if and (index $v (index $part 0)).enabled (not ($.Files.Get (index $part 1))) }}
{{- fail (printf "%s.enabled: the chart has no file %s" (index $part 0) (index $part 1)) }}
{{- end }}
{{- end }}
{{- end }}
