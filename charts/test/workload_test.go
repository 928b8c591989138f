package charttest

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"catbird/charts/test/chart"
)

// The grace period is long enough for a node to shut down.
func TestGracePeriod(t *testing.T) {
	for _, test := range []struct {
		values         string
		delay, timeout string
		preStop, grace int64
	}{
		{"", "5s", "30s", 0, 45},
		{"shutdown: {preStopSleepSeconds: 4, drainDelaySeconds: 20, drainTimeoutSeconds: 90, marginSeconds: 15}", "20s", "90s", 4, 129},
		{"shutdown: {terminationGracePeriodSeconds: 120}", "5s", "30s", 0, 120},
	} {
		p := renderNodes(t, test.values, "catbird")
		if p.variables["DRAIN_DELAY"] != test.delay || p.variables["DRAIN_TIMEOUT"] != test.timeout {
			t.Errorf("%q: DRAIN_DELAY %s, DRAIN_TIMEOUT %s", test.values, p.variables["DRAIN_DELAY"], p.variables["DRAIN_TIMEOUT"])
		}
		var preStop int64
		if hook := p.container.Lifecycle; hook != nil {
			preStop = hook.PreStop.Sleep.Seconds
		}
		if grace := *p.Template.Spec.TerminationGracePeriodSeconds; preStop != test.preStop || grace != test.grace {
			t.Errorf("%q: preStop %d, grace %d, want %d and %d", test.values, preStop, grace, test.preStop, test.grace)
		}
	}
}

func TestPartition(t *testing.T) {
	p := renderNodes(t, "replicas: 4", "catbird")
	if p.UpdateStrategy.Type != appsv1.RollingUpdateStatefulSetStrategyType || p.PodManagementPolicy != appsv1.ParallelPodManagement ||
		*p.Replicas != 4 || *p.UpdateStrategy.RollingUpdate.Partition != 0 || p.MinReadySeconds != 5 {
		t.Errorf("unexpected StatefulSet spec: %+v", p.StatefulSetSpec)
	}
	if p := renderNodes(t, "{replicas: 4, updateStrategy: {partition: 3}}", "catbird"); *p.UpdateStrategy.RollingUpdate.Partition != 3 {
		t.Errorf("partition = %d, want 3", *p.UpdateStrategy.RollingUpdate.Partition)
	}
}

// The revision of the pods changes when their configuration changes, and only then.
func TestRevisions(t *testing.T) {
	named := "{clusterSecret: {value: YSBzZWNyZXQgZm9yIHRlc3RzIGFsb25lLCAzMiBieXRlcyBhbmQgbW9yZQ==}, gossipKey: {value: MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=}, canary: {enabled: true}, "
	before := renderNodes(t, named+"replicas: 3}", "catbird")
	for text, same := range map[string]bool{
		"replicas: 5}": true, "updateStrategy: {partition: 2}}": true, "podDisruptionBudget: {maxUnavailable: 2}}": true,
		"image: {tag: v9}}": false, "actors: {rolloutPercent: 5}}": false, "config: {LEASE_TTL: 3s}}": false,
		"shutdown: {drainDelaySeconds: 6}}": false, "podLabels: {a: b}}": false,
	} {
		if after := renderNodes(t, named+text, "catbird"); (after.revision == before.revision) != same {
			t.Errorf("%s: revisions %s and %s", text, before.revision, after.revision)
		}
	}
	// The flags of the canary do not affect the other nodes, and the common settings apply to
	// all.
	before = renderNodes(t, named+"replicas: 3}", "catbird-canary")
	for text, same := range map[string]bool{"actors: {enabled: false}}": true, "config: {LEASE_TTL: 3s}}": false} {
		if after := renderNodes(t, named+text, "catbird-canary"); (after.revision == before.revision) != same {
			t.Errorf("canary, %s: revisions %s and %s", text, before.revision, after.revision)
		}
	}
}

// The client service and the disruption budget select the pods of both StatefulSets.
func TestServiceAndBudgetIncludeTheCanary(t *testing.T) {
	objects := render(t, matrix["canary"]).Objects
	service := find[corev1.Service](t, objects, "catbird")
	if service.Spec.PublishNotReadyAddresses {
		t.Error("the client service includes pods that are not ready")
	}
	budget := find[policyv1.PodDisruptionBudget](t, objects, "catbird")
	budgeted, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"catbird", "catbird-canary"} {
		pod := labels.Set(find[appsv1.StatefulSet](t, objects, name).Spec.Template.Labels)
		if !labels.SelectorFromSet(service.Spec.Selector).Matches(pod) {
			t.Errorf("the client service does not select the pods of %s", name)
		}
		if !budgeted.Matches(pod) {
			t.Errorf("the disruption budget does not select the pods of %s", name)
		}
	}
	// The eviction API refuses to evict a pod that two budgets select.
	for _, o := range objects {
		if _, ok := o.Typed.(*policyv1.PodDisruptionBudget); ok && o.Name != budget.Name {
			t.Errorf("there is a second disruption budget, %s", o.Name)
		}
	}
}

func TestProbes(t *testing.T) {
	c := renderNodes(t, "", "catbird").container
	for _, test := range []struct {
		name, path string
		probe      *corev1.Probe
	}{
		{"startup", "/health/live", c.StartupProbe}, {"liveness", "/health/live", c.LivenessProbe}, {"readiness", "/health/ready", c.ReadinessProbe},
	} {
		if test.probe == nil || test.probe.HTTPGet == nil || test.probe.HTTPGet.Path != test.path || test.probe.HTTPGet.Port.StrVal != "http" {
			t.Errorf("the %s probe is %+v, want GET %s on port http", test.name, test.probe, test.path)
		}
	}
	if !slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.Name == "http" && p.ContainerPort == 8080 }) {
		t.Errorf("port http is not 8080: %+v", c.Ports)
	}
	if c := renderNodes(t, matrix["minimal"], "catbird").container; c.StartupProbe != nil || c.LivenessProbe != nil || c.ReadinessProbe != nil {
		t.Errorf("disabled probes: %+v", c)
	}
}

// The chart sets the memory limit of the Go runtime, which does not detect the limit of the pod,
// and leaves room for memory that the runtime does not count.
func TestGoMemoryLimit(t *testing.T) {
	for _, test := range []struct{ values, memory, procs string }{
		{"", "921MiB", "2"},
		{"resources: {limits: {memory: 1.5G, cpu: 1500m}}", "1287MiB", "2"},
		{"resources: {limits: {memory: 536870912, cpu: 4}}", "460MiB", "4"},
		{"{resources: {limits: {memory: 2Gi, cpu: 100m}, requests: {cpu: 50m}}, runtime: {memoryLimitPercent: 50}}", "1024MiB", "1"},
		{"{resources: {limits: {memory: null, cpu: null}}}", "", ""},
		{"{runtime: {memoryLimitPercent: 0, maxProcs: 7}}", "", "7"},
	} {
		p := renderNodes(t, test.values, "catbird")
		if p.variables["GOMEMLIMIT"] != test.memory || p.variables["GOMAXPROCS"] != test.procs {
			t.Errorf("%q: GOMEMLIMIT %q, GOMAXPROCS %q, want %q and %q", test.values, p.variables["GOMEMLIMIT"], p.variables["GOMAXPROCS"], test.memory, test.procs)
		}
	}
}

// Both StatefulSets form one cluster: they have the same peers, label and secrets.
func TestCanaryDiffersOnlyInItsFlags(t *testing.T) {
	stable, canary := renderNodes(t, matrix["canary"], "catbird"), renderNodes(t, matrix["canary"], "catbird-canary")
	want := map[string][2]string{
		"ENABLE_ACTOR_SYSTEM": {"false", "true"}, "ACTOR_ROLLOUT_PERCENT": {"100", "25"}, "LOG_LEVEL": {"", "debug"}, "MAX_MEMBERS": {"60", "50"},
	}
	for name := range canary.variables {
		w, differs := want[name]
		if !differs {
			w = [2]string{canary.variables[name], canary.variables[name]}
		}
		if stable.variables[name] != w[0] || canary.variables[name] != w[1] {
			t.Errorf("%s is %q and %q, want %q", name, stable.variables[name], canary.variables[name], w)
		}
	}
	if len(stable.from) == 0 || len(stable.from) != len(canary.from) {
		t.Errorf("secrets: %v and %v", stable.from, canary.from)
	}
	if n := canary.variables["ACTOR_MAX"]; n != "10000000" {
		t.Errorf("ACTOR_MAX = %q, want 10000000", n)
	}
	set := find[appsv1.StatefulSet](t, render(t, matrix["canary"]).Objects, "catbird-canary")
	if image := set.Spec.Template.Spec.Containers[0].Image; image != "catbird:v9" || *set.Spec.Replicas != 2 {
		t.Errorf("the canary has %d replicas of %s, want 2 of catbird:v9", *set.Spec.Replicas, image)
	}
}

// A variable in extraEnv replaces the chart's own. Server-side apply, which Helm 4 uses,
// rejects a container that has a variable twice.
func TestNoDuplicateVariables(t *testing.T) {
	for _, text := range []string{"", matrix["everything"], matrix["canary"], `extraEnv: [{name: GOMAXPROCS, value: "1"}, {name: CLUSTER_SECRET, value: a}]`} {
		for _, o := range render(t, text).Objects {
			pod := o.Pod()
			if pod == nil {
				continue
			}
			for _, c := range pod.Spec.Containers {
				seen := map[string]bool{}
				for _, e := range c.Env {
					if seen[e.Name] {
						t.Errorf("%s has %s twice", o, e.Name)
					}
					seen[e.Name] = true
				}
			}
		}
	}
	if p := renderNodes(t, `extraEnv: [{name: GOMAXPROCS, value: "1"}]`, "catbird"); p.variables["GOMAXPROCS"] != "1" {
		t.Errorf("GOMAXPROCS = %q, want 1", p.variables["GOMAXPROCS"])
	}
}

// A pod that the partition excludes from an update keeps its flags when it restarts, because they
// are part of its revision, not of the shared settings.
func TestFlagBelongsToTheRevision(t *testing.T) {
	objects := render(t, matrix["canary"]).Objects
	for name, want := range map[string]string{"catbird": "false", "catbird-canary": "true"} {
		set := find[appsv1.StatefulSet](t, objects, name)
		if i := slices.IndexFunc(set.Spec.Template.Spec.Containers[0].Env, func(e corev1.EnvVar) bool { return e.Name == "ENABLE_ACTOR_SYSTEM" && e.Value == want }); i < 0 {
			t.Errorf("%s does not set ENABLE_ACTOR_SYSTEM=%s", name, want)
		}
	}
}

func TestNodeNamesAndAddresses(t *testing.T) {
	p := renderNodes(t, "", "catbird")
	if p.from["NODE_NAME"] != "field metadata.name" || p.from["GOSSIP_ADVERTISE"] != "field status.podIP" || p.variables["GOSSIP_JOIN"] != "catbird-nodes:7946" {
		t.Errorf("unexpected node name or gossip addresses: %v %v", p.from, p.variables)
	}
	alone := renderNodes(t, matrix["single on PostgreSQL"], "catbird")
	for _, name := range []string{"GOSSIP_JOIN", "GOSSIP_KEY", "REDIS_URL"} {
		if alone.variables[name]+alone.from[name] != "" {
			t.Errorf("a single node has %s", name)
		}
	}
}

func TestAutoscaling(t *testing.T) {
	r := render(t, matrix["autoscaled"])
	if set := find[appsv1.StatefulSet](t, r.Objects, "catbird"); set.Spec.Replicas != nil {
		t.Errorf("an upgrade would set the number of nodes to %d", *set.Spec.Replicas)
	}
	scaler := find[autoscalingv2.HorizontalPodAutoscaler](t, r.Objects, "catbird")
	names := ""
	for _, m := range scaler.Spec.Metrics {
		switch m.Type {
		case autoscalingv2.PodsMetricSourceType:
			names += m.Pods.Metric.Name + "=" + m.Pods.Target.AverageValue.String() + " "
		default:
			names += string(m.Resource.Name) + " "
		}
	}
	if names != "cpu actor_registry_active_actors=50k events_subscriptions=5k memory " || *scaler.Spec.MinReplicas != 4 || scaler.Spec.MaxReplicas != 10 {
		t.Errorf("min %d, max %d, %s", *scaler.Spec.MinReplicas, scaler.Spec.MaxReplicas, names)
	}
}

// With the autoscaler, the chart must not set the number of replicas. Until the autoscaler has
// set one, Helm must not remove the field: the API server would set it to 1.
func TestEnablingTheAutoscalerKeepsTheReplicas(t *testing.T) {
	set := find[appsv1.StatefulSet](t, render(t, "replicas: 5").Objects, "catbird")
	set.Namespace = "chat"
	replicas := func() *int32 {
		t.Helper()
		r, err := openChart(t).Render(parseValues(t, matrix["autoscaled"]), chart.Options{Cluster: chart.ClusterWith(set)})
		if err != nil {
			t.Fatal(err)
		}
		return find[appsv1.StatefulSet](t, r.Objects, "catbird").Spec.Replicas
	}
	if got := replicas(); got == nil || *got != 5 {
		t.Errorf("enabling the autoscaler changes the replicas from 5 to %v", got)
	}
	set.ManagedFields = []metav1.ManagedFieldsEntry{{
		Manager: "kube-controller-manager", Operation: metav1.ManagedFieldsOperationUpdate, Subresource: "scale",
		FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:replicas":{}}}`),
	}}
	if got := replicas(); got != nil {
		t.Errorf("an upgrade changes the replicas that the autoscaler has set: %d", *got)
	}
}

// A limit that is removed with null is not rendered.
func TestBudgetLimitRemovedWithNull(t *testing.T) {
	budget := find[policyv1.PodDisruptionBudget](t, render(t, `podDisruptionBudget: {maxUnavailable: null, minAvailable: 2}`).Objects, "catbird")
	if budget.Spec.MaxUnavailable != nil || budget.Spec.MinAvailable.IntValue() != 2 {
		t.Errorf("unexpected budget: %+v", budget.Spec)
	}
}

func TestBudgetNeedsSeveralNodes(t *testing.T) {
	budget := find[policyv1.PodDisruptionBudget](t, render(t, "").Objects, "catbird")
	if budget.Spec.MaxUnavailable.IntValue() != 1 || budget.Spec.MinAvailable != nil || *budget.Spec.UnhealthyPodEvictionPolicy != policyv1.AlwaysAllow {
		t.Errorf("unexpected budget: %+v", budget.Spec)
	}
	if _, err := chart.Find[policyv1.PodDisruptionBudget](render(t, "replicas: 1").Objects, "catbird"); err == nil {
		t.Error("a single node has a disruption budget, so it could never be evicted")
	}
	if _, err := chart.Find[policyv1.PodDisruptionBudget](render(t, matrix["minimal"]).Objects, "catbird"); err == nil {
		t.Error("the budget exists although it is disabled")
	}
	budget = find[policyv1.PodDisruptionBudget](t, render(t, matrix["autoscaled"]).Objects, "catbird")
	if budget.Spec.MinAvailable.String() != "66%" || budget.Spec.MaxUnavailable != nil {
		t.Errorf("unexpected budget: %+v", budget.Spec)
	}
}

// The migration runs before the objects of the release exist, so it must not use them.
func TestMigrationIsIndependentOfTheRelease(t *testing.T) {
	for _, name := range []string{"inline", "named secrets", "migration"} {
		var before []chart.Object
		for _, o := range render(t, matrix[name]).Objects {
			if strings.HasPrefix(o.Hook(), "pre-install") {
				before = append(before, o)
			}
		}
		checkReferences(t, before)
		job := find[batchv1.Job](t, before, "catbird-migrate")
		if args := strings.Join(job.Spec.Template.Spec.Containers[0].Args, " "); args != "migrate --timeout=240s" {
			t.Errorf("%s: runs %s", name, args)
		}
	}
}

// The migration has everything that nodes need to reach the database: the certificate of a
// private CA, a password from another Secret, a proxy as a sidecar.
func TestMigrationReachesTheDatabase(t *testing.T) {
	r := render(t, `
database: {existingSecret: ""}
migration: {job: {enabled: true, timeoutSeconds: 900, serviceAccountName: vault, podLabels: {egress: database}, podAnnotations: {inject: "false"}}}
extraEnv: [{name: DATABASE_URL, value: "postgresql://$(USER)@db/x?sslmode=verify-full&sslrootcert=/ca/ca.crt"}]
extraEnvFrom: [{secretRef: {name: database-user}}]
extraVolumes: [{name: ca, secret: {secretName: ca}}]
extraVolumeMounts: [{name: ca, mountPath: /ca, readOnly: true}]
initContainers: [{name: proxy, image: sql-proxy, restartPolicy: Always}]`)
	job := find[batchv1.Job](t, r.Objects, "catbird-migrate")
	node := find[appsv1.StatefulSet](t, r.Objects, "catbird").Spec.Template.Spec
	pod := job.Spec.Template.Spec
	c := pod.Containers[0]
	if len(c.Env) != 1 || c.Env[0].Name != "DATABASE_URL" || !strings.HasSuffix(c.Env[0].Value, "ca.crt") || len(c.EnvFrom) != 1 {
		t.Errorf("variables %+v, from %+v", c.Env, c.EnvFrom)
	}
	if !reflect.DeepEqual(c.VolumeMounts, node.Containers[0].VolumeMounts) || !reflect.DeepEqual(pod.Volumes, node.Volumes) ||
		!reflect.DeepEqual(pod.InitContainers, node.InitContainers) || len(pod.Volumes) != 1 || len(pod.InitContainers) != 1 {
		t.Errorf("mounts %v, volumes %v, init containers %v", c.VolumeMounts, pod.Volumes, pod.InitContainers)
	}
	if *job.Spec.ActiveDeadlineSeconds != 900 || pod.ServiceAccountName != "vault" ||
		job.Spec.Template.Labels["egress"] != "database" || job.Spec.Template.Annotations["inject"] != "false" {
		t.Errorf("%d s, account %s, labels %v", *job.Spec.ActiveDeadlineSeconds, pod.ServiceAccountName, job.Spec.Template.Labels)
	}
	for _, e := range node.Containers[0].Env {
		if e.Name == "DATABASE_URL" && e.ValueFrom != nil {
			t.Errorf("a node has %+v", e)
		}
	}
}

// Helm stops waiting for a hook after five minutes, and would report a migration that still
// runs as failed.
func TestHelmWaitsForTheMigration(t *testing.T) {
	job := find[batchv1.Job](t, render(t, "migration: {job: {enabled: true}}").Objects, "catbird-migrate")
	if got := *job.Spec.ActiveDeadlineSeconds; got >= 300 {
		t.Errorf("the Job's deadline is %d s, want less than 300", got)
	}
}

// The daily check has the nodes' secret, wherever it comes from.
func TestDailyDataCheck(t *testing.T) {
	for text, want := range map[string]string{
		"": "secretKeyRef catbird-", `clusterSecret: {existingSecret: mine}`: "secretKeyRef mine",
		`extraEnv: [{name: CLUSTER_SECRET, value: plain}]`: "plain",
	} {
		r := render(t, text)
		job := find[batchv1.CronJob](t, r.Objects, "catbird-check")
		c := job.Spec.JobTemplate.Spec.Template.Spec.Containers[0]
		if got := strings.Join(append(c.Command, c.Args...), " "); got != "catbirdctl --timeout=3600s check --since=48h" {
			t.Errorf("runs %s", got)
		}
		env := map[string]string{}
		for _, e := range c.Env {
			if env[e.Name] = e.Value; e.ValueFrom != nil {
				env[e.Name] = "secretKeyRef " + e.ValueFrom.SecretKeyRef.Name
			}
		}
		if !strings.HasPrefix(env["CLUSTER_SECRET"], want) || !strings.HasPrefix(env["CATBIRD_NODE"], "https://catbird-0.catbird-nodes:8081,https://catbird-1.catbird-nodes:8081") || env["DATABASE_URL"] != "" {
			t.Errorf("%s: variables %v", text, env)
		}
	}
	if _, err := chart.Find[batchv1.CronJob](render(t, "check: {enabled: false}").Objects, "catbird-check"); err == nil {
		t.Error("the CronJob exists although it is disabled")
	}
}

// Without tokens, the test of the chart still checks that the client service reaches a node
// that works.
func TestChartTestWithoutTokens(t *testing.T) {
	for text, want := range map[string]string{
		"":                               "--anonymous",
		"jwtSecret: {existingSecret: a}": "",
		"{tests: {keysSecret: a}}":       "--keys=/accounts/file",
		"tests: {tokensSecret: a}":       "--token=/accounts/file",
	} {
		pod := find[corev1.Pod](t, render(t, text).Objects, "catbird-test-smoke")
		c := pod.Spec.Containers[0]
		if got := strings.TrimSpace(strings.TrimPrefix(strings.Join(c.Args, " "), "smoke --url=http://catbird:80")); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
		if signs := slices.ContainsFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == "JWT_SECRET" }); signs != (want == "") {
			t.Errorf("%s: has JWT_SECRET: %v", text, signs)
		}
	}
}

// The public endpoints give no access to /metrics or the internal port.
func TestOnlyTheAPIIsPublic(t *testing.T) {
	r := render(t, `{ingress: {enabled: true, hosts: [a]}, httpRoute: {enabled: true, parentRefs: [{name: g}]}}`)
	var ingress, route []string
	for _, p := range find[networkingv1.Ingress](t, r.Objects, "catbird").Spec.Rules[0].HTTP.Paths {
		ingress = append(ingress, p.Path)
	}
	for _, m := range find[gatewayv1.HTTPRoute](t, r.Objects, "catbird").Spec.Rules[0].Matches {
		route = append(route, *m.Path.Value)
	}
	if want := []string{"/xrpc", "/.well-known/did.json"}; !slices.Equal(ingress, want) || !slices.Equal(route, want) {
		t.Errorf("the Ingress forwards %v and the HTTPRoute %v, want %v", ingress, route, want)
	}
	if ports := find[corev1.Service](t, r.Objects, "catbird").Spec.Ports; len(ports) != 1 || ports[0].TargetPort.StrVal != "http" {
		t.Errorf("the client service has %+v", ports)
	}
}
