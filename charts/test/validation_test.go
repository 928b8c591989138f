package charttest

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/v2/lint"
	"sigs.k8s.io/yaml"

	"catbird/charts/test/chart"
)

// invalidValues are rejected with an error that contains the text.
var invalidValues = []struct{ values, text string }{
	// Rejected by the schema.
	{`replica: 2`, "replica"},
	{`shutdown: {drainDelay: 5}`, "drainDelay"},
	{`replicas: "3"`, "/replicas"},
	{`replicas: 0`, "/replicas"},
	{`actors: {rolloutPercent: 101}`, "/actors/rolloutPercent"},
	{`actors: {rolloutPlan: true}`, "/actors/rolloutPlan"},
	{`actors: {enabled: "on"}`, "/actors/enabled"},
	{`config: {LEASE_TLL: 5s}`, "LEASE_TLL"},
	{`config: {NODE_NAME: a}`, "NODE_NAME"},
	{`config: {JWT_SECRET: a}`, "JWT_SECRET"},
	{`config: {LEASE_TTL: 5}`, "/config/LEASE_TTL"},
	{`config: {SERVICE_DID: "https://chat"}`, "/config/SERVICE_DID"},
	{`config: {REMOVE_POLICY: nobody}`, "/config/REMOVE_POLICY"},
	{`canary: {config: {GOSSIP_JOIN: a}}`, "GOSSIP_JOIN"},
	{`database: {url: "mysql://db"}`, "/database/url"},
	{`redis: {url: "memcached://a"}`, "/redis/url"},
	{`image: {digest: "sha256:12"}`, "/image/digest"},
	{`image: {tag: "a b"}`, "/image/tag"},
	{`image: {pullPolicy: Sometimes}`, "/image/pullPolicy"},
	{`service: {port: 70000}`, "/service/port"},
	{`ingress: {paths: [xrpc]}`, "/ingress/paths"},
	{`ingress: {enabled: true}`, "/ingress/hosts"},
	{`httpRoute: {enabled: true}`, "/httpRoute/parentRefs"},
	{`extraEnv: [{value: a}]`, "/extraEnv"},
	{`prometheusRule: {runbooks: docs/runbooks.md}`, "/prometheusRule/runbooks"},
	{`podAntiAffinity: always`, "/podAntiAffinity"},
	{`podLabels: {a: 1}`, "/podLabels/a"},
	{`gossipJoin: [other]`, "/gossipJoin"},
	{`resources: {limits: {memory: much}}`, "/resources/limits/memory"},
	{`resources: {limits: {cpu: two}}`, "/resources/limits/cpu"},
	{`resources: {limits: {memry: 1Gi}}`, "/resources/limits"},
	{`fullnameOverride: chat.example`, "/fullnameOverride"},
	{`fullnameOverride: 1chat`, "/fullnameOverride"},
	{`podLabels: {team: "a b"}`, "/podLabels/team"},
	{`commonLabels: {"a b": c}`, "/commonLabels"},
	{`service: {type: NodePort, nodePort: 80}`, "/service/nodePort"},
	{`ingress: {enabled: true, hosts: ["https://chat.example.com"]}`, "/ingress/hosts/0"},
	{`httpRoute: {enabled: true, parentRefs: [{name: g}], hostnames: ["chat.example.com:443"]}`, "/httpRoute/hostnames/0"},
	{`gossipKey: {value: secret}`, "/gossipKey/value"},
	{`clusterSecret: {value: secret}`, "/clusterSecret/value"},
	{`gossipKey: {value: MDEyMzQ1Njc4OTAxMjM0NTY3ODk=}`, "/gossipKey/value"},
	{`probes: {readiness: {path: /nonsense}}`, "/probes/readiness/path"},
	{`probes: {readiness: {path: /health/live}}`, "/probes/readiness/path"},
	{`probes: {liveness: {path: /health/ready}}`, "/probes/liveness/path"},
	{`probes: {liveness: {successThreshold: 2}}`, "/probes/liveness/successThreshold"},
	{`probes: {readiness: {timeoutSeconds: 1}}`, "/probes/readiness/timeoutSeconds"},
	{`securityContext: {privileged: true}`, "/securityContext/privileged"},
	{`podSecurityContext: {runAsUser: 0}`, "/podSecurityContext/runAsUser"},
	{`podSecurityContext: {runAsNonRoot: false}`, "/podSecurityContext/runAsNonRoot"},
	{`securityContext: {readOnlyRootFilesystem: false}`, "/securityContext/readOnlyRootFilesystem"},
	{`securityContext: {capabilities: {add: [SYS_ADMIN]}}`, "/securityContext/capabilities/add"},
	{`securityContext: {capabilities: {drop: []}}`, "/securityContext/capabilities/drop"},
	{`config: {REQUEST_TIMEOUT: 0s}`, "/config/REQUEST_TIMEOUT"},
	{`config: {DATABASE_MAX_CONNECTIONS: 2}`, "/config/DATABASE_MAX_CONNECTIONS"},
	{`config: {LOG_LEVEL: verbose}`, "/config/LOG_LEVEL"},
	{`config: {OTEL_EXPORTER_OTLP_ENDPOINT: "collector:4317"}`, "/config/OTEL_EXPORTER_OTLP_ENDPOINT"},
	{`topologySpreadConstraints: [{maxSkew: 2, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway}]`, "/topologySpreadConstraints/0"},
	{`networkPolicy: {internal: [{}]}`, "/networkPolicy/internal/0"},
	{`autoscaling: {extraMetrics: [{type: Bogus}]}`, "/autoscaling/extraMetrics/0/type"},
	{`ingress: {enabled: true, hosts: [a, a]}`, "/ingress/hosts"},
	{`check: {schedule: "99 99 * * *"}`, "/check/schedule"},
	{`check: {schedule: "1 2 * *"}`, "/check/schedule"},
	{`check: {schedule: daily}`, "/check/schedule"},
	{`check: {since: "two days"}`, "/check/since"},
	// Values that contradict each other.
	{`{replicas: 2, database: {embedded: {enabled: true}}}`, "supports only one node"},
	{`{database: {embedded: {enabled: true}}, redis: {url: "redis://redis"}}`, "supports only one node"},
	{`{trial: {enabled: true}, database: {existingSecret: mine}}`, "installs its own PostgreSQL"},
	{`{trial: {enabled: true}, database: {embedded: {enabled: true}}}`, "installs its own PostgreSQL"},
	{`{trial: {enabled: true}, migration: {job: {enabled: true}}}`, "installs its own PostgreSQL"},
	{`{replicas: 1, canary: {enabled: true}, database: {embedded: {enabled: true}}, redis: {enabled: false}}`, "supports only one node"},
	{`redis: {enabled: false}`, "several nodes need Redis"},
	{`{replicas: 1, redis: {enabled: false}, autoscaling: {enabled: true, minReplicas: 1}}`, "several nodes need Redis"},
	{`database: {existingSecret: ""}`, "database.existingSecret"},
	{`redis: {existingSecret: ""}`, "redis.existingSecret"},
	{`clusterSecret: {value: YSBzZWNyZXQgZm9yIHRlc3RzIGFsb25lLCAzMiBieXRlcyBhbmQgbW9yZQ==, existingSecret: b}`, "clusterSecret: set either"},
	{`gossipKey: {value: MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=, existingSecret: b}`, "gossipKey: set either"},
	{`shutdown: {terminationGracePeriodSeconds: 44}`, "44 is less than 45"},
	{`shutdown: {preStopSleepSeconds: 1, terminationGracePeriodSeconds: 45}`, "45 is less than 46"},
	{`shutdown: {drainDelaySeconds: 3}`, "after 3 s, but readiness probes need 4 s"},
	{`probes: {readiness: {periodSeconds: 3}}`, "need 6 s"},
	{`autoscaling: {enabled: true, maxReplicas: 2}`, "autoscaling.maxReplicas"},
	{`autoscaling: {enabled: true, cpuUtilization: 0}`, "autoscaling: set cpuUtilization, subscriptions, activeActors or extraMetrics"},
	{`autoscaling: {enabled: true, subscriptions: 8001}`, "autoscaling.subscriptions: nodes would refuse clients"},
	{`{autoscaling: {enabled: true, subscriptions: 5000}, config: {MAX_CONNECTIONS: 5000}}`, "at most 4000"},
	{`migration: {job: {databaseSecret: mine}}`, "requires migration.job.enabled"},
	{`prometheusRule: {enabled: true, disabledAlerts: [CatbirdSlow, CatbirdSlwo]}`, "no alert called CatbirdSlwo"},
	{`podDisruptionBudget: {minAvailable: 2}`, "either maxUnavailable or minAvailable"},
	{`podDisruptionBudget: {maxUnavailable: ""}`, "either maxUnavailable or minAvailable"},
	{`{serviceMonitor: {enabled: true}, podMonitor: {enabled: true}}`, "enable only one of them"},
	{`{replicas: 1, redis: {enabled: false}, database: {embedded: {enabled: true}}, extraArgs: [--max-members=5]}`, "move them to config"},
	{`{replicas: 1, redis: {enabled: false}, database: {embedded: {enabled: true}}, config: {BACKUP_DIR: /data/}}`, "a volume of their own"},
	{`{replicas: 1, redis: {enabled: false}, database: {embedded: {enabled: true}}, migration: {job: {enabled: true}}}`, "migration.job.enabled"},
	{`updateStrategy: {type: OnDelete, partition: 1}`, "updateStrategy.partition"},
	{`extraEnv: [{name: DRAIN_TIMEOUT, value: 300s}]`, "extraEnv: DRAIN_TIMEOUT is set by shutdown.drainTimeoutSeconds"},
	{`extraArgs: [--drain-timeout=300s]`, "extraArgs: --drain-timeout is set by shutdown.drainTimeoutSeconds"},
	{`extraArgs: [--drain-delay, 1m]`, "extraArgs: --drain-delay is set by shutdown.drainDelaySeconds"},
	{`extraArgs: [--no-enable-actor-system]`, "set by actors.enabled"},
	{`extraEnv: [{name: NODE_NAME, value: a}]`, "extraEnv: NODE_NAME is set by the name of the pod"},
	{`extraEnv: [{name: A, value: a}, {name: A, value: b}]`, "extraEnv: A is a duplicate"},
	{`sidecars: [{name: catbird, image: a}]`, "sidecars: catbird is a duplicate, or used by the chart"},
	{`{initContainers: [{name: w, image: a}], sidecars: [{name: w, image: a}]}`, "sidecars: w is a duplicate"},
	{`initContainers: [{name: catbird, image: a}]`, "initContainers: catbird is a duplicate"},
	{`{migration: {job: {enabled: true}}, initContainers: [{name: migrate, image: a}]}`, "initContainers: migrate is a duplicate"},
	{`{extraVolumes: [{name: a, emptyDir: {}}], extraVolumeMounts: [{name: a, mountPath: /x}, {name: a, mountPath: /x}]}`, "extraVolumeMounts: /x is a duplicate"},
	{`{replicas: 1, redis: {enabled: false}, database: {embedded: {enabled: true}}, extraVolumes: [{name: a, emptyDir: {}}], extraVolumeMounts: [{name: a, mountPath: /data}]}`, "/data is a duplicate, or used by the chart"},
	{`sidecars: [{name: a, image: a, ports: [{name: http, containerPort: 1}]}]`, "sidecars: port http of a"},
	{`topologySpreadConstraints: [{maxSkew: 2, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {}}]`, "set spread.host to none"},
	{`topologySpreadConstraints: [{maxSkew: 2, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {}}]`, "set spread.zone to none"},
	{`resources: {requests: {memory: 1}, limits: {memory: 1}}`, "resources.limits.memory: 1 is too little"},
	{`podDisruptionBudget: {maxUnavailable: "100%"}`, "all of the 3 nodes could be evicted at once"},
	{`podDisruptionBudget: {maxUnavailable: "", minAvailable: 0}`, "all of the 3 nodes could be evicted at once"},
	{`extraVolumeMounts: [{name: ca, mountPath: /ca}]`, "extraVolumeMounts: volume ca does not exist"},
	{`service: {nodePort: 30080}`, "service.nodePort: requires"},
	{`service: {externalTrafficPolicy: Local}`, "service.externalTrafficPolicy: requires"},
	{`resources: {requests: {memory: 2Gi}}`, "resources.requests.memory: 2Gi is above the limit of 1Gi"},
	{`resources: {requests: {cpu: 2500m}}`, "resources.requests.cpu: 2500m is above the limit of 2"},
	{`resources: {limits: {memory: 1Ei}}`, "resources.limits.memory"},
	{`updateStrategy: {partition: 4}`, "updateStrategy.partition: 4 is more than the number of nodes (3)"},
	{`canary: {enabled: true, partition: 2}`, "canary.partition: 2 is more than canary.replicas (1)"},
	{`canary: {config: {LEASE_TTL: 3s}}`, "canary.config.LEASE_TTL: must be the same on all nodes"},
	{`podDisruptionBudget: {maxUnavailable: 0}`, "none of the 3 nodes could be evicted"},
	{`podDisruptionBudget: {maxUnavailable: "0%"}`, "none of the 3 nodes could be evicted"},
	{`podDisruptionBudget: {maxUnavailable: "", minAvailable: 3}`, "none of the 3 nodes could be evicted"},
	{`podDisruptionBudget: {maxUnavailable: "", minAvailable: "70%"}`, "none of the 3 nodes could be evicted"},
	{`{autoscaling: {enabled: true}, resources: {requests: {cpu: null}, limits: {cpu: null}}}`, "autoscaling.cpuUtilization: requires resources.requests.cpu"},
	{`tests: {keysSecret: a, tokensSecret: b}`, "tests: set either"},
	{`config: {SERVICE_DID: ""}`, "config.SERVICE_DID: set it to the DID of this service"},
	{`jwtSecret: {value: secret}`, "/jwtSecret/value"},
	{`{tests: {keysSecret: a}, jwtSecret: {existingSecret: a}}`, "tests.keysSecret: with jwtSecret"},
}

func TestInvalidValuesAreRejected(t *testing.T) {
	c := openChart(t)
	for _, test := range invalidValues {
		t.Run(test.values, func(t *testing.T) {
			_, err := c.Render(parseValues(t, test.values), chart.Options{})
			if err == nil || !strings.Contains(err.Error(), test.text) {
				t.Errorf("error %v, want one with %q", err, test.text)
			}
		})
	}
}

// The schedule of the daily check can be any valid cron expression.
func TestSchedules(t *testing.T) {
	for _, schedule := range []string{"17 3 * * *", "@daily", "*/15 0-6 1,15 * MON-FRI", "0 0 1 JAN,JUL 0", "5,35 * * * 7"} {
		if _, err := openChart(t).Render(parseValues(t, fmt.Sprintf("check: {schedule: %q}", schedule)), chart.Options{}); err != nil {
			t.Errorf("%s: %v", schedule, err)
		}
	}
}

// A release can have a name that is not valid for a Service.
func TestReleaseNames(t *testing.T) {
	for _, release := range []string{"my.chat", "1chat"} {
		_, err := openChart(t).Render(parseValues(t, ""), chart.Options{Release: release})
		if err == nil || !strings.Contains(err.Error(), "set fullnameOverride") {
			t.Errorf("%s: %v", release, err)
		}
		if _, err := openChart(t).Render(parseValues(t, "fullnameOverride: chat"), chart.Options{Release: release}); err != nil {
			t.Errorf("%s: %v", release, err)
		}
	}
}

// Setting a value to null removes its default. If the chart needs the value, the error names
// it; if not, the chart renders without it.
func TestNullValues(t *testing.T) {
	var defaults chart.Values
	if err := yaml.Unmarshal([]byte(readFile(t, chart.Dir+"/values.yaml")), &defaults); err != nil {
		t.Fatal(err)
	}
	// These values are optional in the Kubernetes API, so they can be null.
	nullable := []string{
		"podDisruptionBudget.maxUnavailable", "podDisruptionBudget.minAvailable", "autoscaling.behavior.", "dashboard.labels.", ".resources.", "resources.",
		"podSecurityContext.runAsUser", "podSecurityContext.runAsGroup", "podSecurityContext.fsGroup", "podSecurityContext.fsGroupChangePolicy",
	}
	released := slices.Collect(leaves("", releasedDefaults(t)[0]))
	c := openChart(t)
	n := 0
	for path := range leaves("", defaults) {
		n++
		text := "null"
		for _, name := range slices.Backward(strings.Split(path, ".")) {
			text = fmt.Sprintf("{%s: %s}", name, text)
		}
		if path == "podDisruptionBudget.maxUnavailable" {
			text = "{podDisruptionBudget: {maxUnavailable: null, minAvailable: 1}}"
		}
		_, err := c.Render(parseValues(t, text), chart.Options{})
		name := path[strings.LastIndex(path, ".")+1:]
		switch {
		// helm upgrade --reuse-values passes no value that is newer than the installed chart.
		case !slices.Contains(released, path), slices.ContainsFunc(nullable, func(s string) bool {
			return strings.HasPrefix(path, s) || strings.HasPrefix(s, ".") && strings.Contains(path, s)
		}):
			if err != nil {
				t.Errorf("%s cannot be null: %v", path, err)
			}
		case err == nil:
			t.Errorf("%s can be null", path)
		case !strings.Contains(err.Error(), "missing propert") || !strings.Contains(err.Error(), "'"+name+"'"):
			t.Errorf("%s: %v", path, err)
		}
	}
	if n < 150 {
		t.Errorf("only %d values were tested", n)
	}
}

// leaves yields the paths of all values and of the maps that contain them.
func leaves(prefix string, v map[string]any) iter.Seq[string] {
	return func(yield func(string) bool) {
		for name, value := range v {
			if !yield(prefix + name) {
				return
			}
			inner, _ := value.(map[string]any)
			for path := range leaves(prefix+name+".", inner) {
				if !yield(path) {
					return
				}
			}
		}
	}
}

// A copy of the chart without the file of alerts results in an error, not in a release without
// alerts.
func TestMissingFilesAreDetected(t *testing.T) {
	for _, test := range []struct{ values, file string }{
		{`prometheusRule: {enabled: true}`, "files/rules.yaml"},
		{`dashboard: {enabled: true}`, "files/dashboard.json"},
	} {
		_, err := openChart(t).Render(parseValues(t, test.values), chart.Options{Files: map[string]string{test.file: ""}})
		if err == nil || !strings.Contains(err.Error(), test.file) {
			t.Errorf("without %s: %v", test.file, err)
		}
	}
}

func TestLint(t *testing.T) {
	version, err := common.ParseKubeVersion("v1.30.0")
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"", matrix["everything"]} {
		for _, m := range lint.RunAll(chart.Dir, parseValues(t, text), "chat", lint.WithKubeVersion(version)).Messages {
			if !strings.Contains(m.Err.Error(), "icon is recommended") {
				t.Errorf("%v: %v", m.Path, m.Err)
			}
		}
	}
}

// checkRefusal checks that the values result in an error that contains refusal, or in none if that is empty.
func checkRefusal(t *testing.T, values, refusal string) {
	t.Helper()
	_, err := openChart(t).Render(parseValues(t, values), chart.Options{})
	if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
		t.Errorf("%q: got %v, want %q", values, err, refusal)
	}
}

func TestPrivateServiceNeedsAContact(t *testing.T) {
	const private = "config: {PRIVATE_SERVICE: true}\n"
	for _, values := range []string{
		private,
		"config: {PRIVATE_SERVICE: 1, OPERATOR_CONTACT: ' '}",
		"canary: {enabled: true, config: {PRIVATE_SERVICE: true}}",
	} {
		checkRefusal(t, values, "config.OPERATOR_CONTACT")
	}
	for _, values := range []string{
		"config: {PRIVATE_SERVICE: 'false'}",
		"config: {PRIVATE_SERVICE: true, OPERATOR_CONTACT: a.test}",
		"config: {OPERATOR_CONTACT: a.test}\ncanary: {enabled: true, config: {PRIVATE_SERVICE: true}}",
		private + "extraEnv: [{name: OPERATOR_CONTACT, valueFrom: {secretKeyRef: {name: a, key: b}}}]",
		private + "extraEnv: [{name: PRIVATE_SERVICE, value: 'false'}]",
		private + "extraEnvFrom: [{secretRef: {name: a}}]",
		private + "extraArgs: [--operator-contact=a.test]",
	} {
		checkRefusal(t, values, "")
	}
}
