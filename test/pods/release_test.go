package pods

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"catbird/router/admin"
	"catbird/server/config"
	"catbird/test/network"
	"catbird/test/servers"
)

const (
	jwtSecret = "a secret for the tokens of the test"
	// nodePods selects the pods of nodes, with the canary.
	nodePods = "--selector=app.kubernetes.io/component=node"
)

// version is a directory with the programs and the chart of a version of Catbird.
type version struct{ dir string }

var (
	current  = version{"../.."}
	previous = version{tools + "/previous"}
)

func (v version) chart() string { return v.dir + "/charts/catbird" }

// tag returns the tag of the image that the chart installs.
func (v version) tag(t *testing.T) string {
	return string(regexp.MustCompile(`appVersion: "(.*)"`).FindSubmatch(readFile(t, v.chart()+"/Chart.yaml"))[1])
}

// reported returns the version that its nodes report.
func (v version) reported(t *testing.T) string {
	out, err := exec.CommandContext(t.Context(), v.dir+"/bin/catbird-server", "version").Output()
	check(t, err)
	return strings.TrimSpace(string(out))
}

// release is the Helm release catbird in the default namespace.
type release struct {
	*cluster
	whole         *testing.T // its servers outlive the steps
	values        string     // a flag of Helm
	clusterSecret string
	// ready means that three pods of the current version run with the values of install.
	ready bool
}

// install replaces the release by a new one with three pods, and with its own databases and bucket.
func (r *release) install(t *testing.T, v version) {
	r.uninstall(t)
	redis, err := servers.StartRedis()
	check(t, err)
	r.whole.Cleanup(redis.Close)
	bucket := servers.SeaweedFS(r.whole)
	r.clusterSecret = newSecret()
	for name, literals := range map[string][]string{
		"catbird-database": {"url=" + r.expose(t, servers.Postgres(r.whole))},
		"catbird-redis":    {"url=" + r.expose(t, redis.URL())},
		"catbird-s3":       {"S3_SECRET_ACCESS_KEY=" + bucket.SecretAccessKey},
		"catbird-cluster":  {"CLUSTER_SECRET=" + r.clusterSecret, "GOSSIP_KEY=" + newSecret()},
	} {
		args := []string{"create", "secret", "generic", name}
		for _, literal := range literals {
			args = append(args, "--from-literal="+literal)
		}
		r.run(t, "kubectl", args...)
	}
	type object = map[string]any
	values, err := json.Marshal(object{
		"clusterSecret": object{"existingSecret": "catbird-cluster"},
		"gossipKey":     object{"existingSecret": "catbird-cluster"},
		"s3Secret":      object{"existingSecret": "catbird-s3"},
		"jwtSecret":     object{"value": jwtSecret},
		"resources":     object{"requests": object{"cpu": "100m"}, "limits": object{"cpu": "1"}}, // a machine has one CPU
		"config": object{
			"PLC_URL": "http://127.0.0.1:1", "S3_ENDPOINT": r.expose(t, bucket.Endpoint), "S3_BUCKET": bucket.Name, "S3_ACCESS_KEY_ID": bucket.AccessKeyID,
		},
	})
	check(t, err)
	r.values = "--values=" + r.write(t, "values.json", values)
	r.run(t, "helm", "install", "catbird", v.chart(), r.values, "--wait")
	r.awaitNodes(t, 3)
}

func (r *release) uninstall(t *testing.T) {
	r.run(t, "helm", "uninstall", "catbird", "--ignore-not-found", "--wait", "--cascade=foreground")
	r.run(t, "kubectl", "delete", "secrets,jobs,pods", "--all")
}

// awaitRequest waits until a pod has served a client with the operation op.
func (r *release) awaitRequest(t *testing.T, pod, op string) {
	served := regexp.MustCompile(`http_requests_total\{.*op="` + op + `".*\} [1-9]`)
	await(t, func() error {
		if !served.MatchString(r.run(t, "kubectl", "get", "--raw=/api/v1/namespaces/default/pods/"+pod+":8080/proxy/metrics")) {
			return fmt.Errorf("%s has not served %s", pod, op)
		}
		return nil
	})
}

// expose returns a URL under which the pods reach a server on loopback.
func (r *release) expose(t *testing.T, server string) string {
	u, err := url.Parse(server)
	check(t, err)
	l, err := (&net.ListenConfig{KeepAlive: -1}).Listen(t.Context(), "tcp", host+":0")
	check(t, err)
	r.whole.Cleanup(network.OpenProxy(l, u.Host).Close)
	u.Host = l.Addr().String()
	return u.String()
}

func newSecret() string {
	return base64.StdEncoding.EncodeToString([]byte((rand.Text() + rand.Text())[:32]))
}

// upgrade upgrades to the current chart, with the values of install and those in set. It does not wait.
func (r *release) upgrade(t *testing.T, set ...string) {
	t.Helper()
	args := []string{"upgrade", "catbird", current.chart(), r.values}
	for _, value := range set {
		args = append(args, "--set="+value)
	}
	r.run(t, "helm", args...)
}

// awaitNodes waits until the rollout is over, and n ready pods form a cluster. It returns its members, sorted by name.
func (r *release) awaitNodes(t *testing.T, n int) (members []admin.Member) {
	t.Helper()
	r.run(t, "kubectl", "rollout", "status", "statefulset", nodePods)
	await(t, func() error {
		ready := r.get(t, `.items[*].status.conditions[?(@.type=="Ready")].status`, "pods", nodePods)
		if ready != strings.TrimSpace(strings.Repeat("True ", n)) {
			return fmt.Errorf("want %d ready pods, have %q", n, ready)
		}
		view, err := r.view(t, r.clusterSecret)
		members = view.Members
		if err == nil && (len(members) != n || slices.ContainsFunc(members, func(m admin.Member) bool { return m.Checks == nil })) {
			return fmt.Errorf("want %d nodes that respond, have %+v", n, members)
		}
		return err
	})
	slices.SortFunc(members, func(a, b admin.Member) int { return strings.Compare(a.Name, b.Name) })
	return members
}

// view returns the cluster from the admin API of the first pod.
func (r *release) view(t *testing.T, secret string) (admin.ClusterView, error) {
	cfg, err := config.AdminClient(secret, 30*time.Second)
	check(t, err)
	client, err := admin.NewClient(cfg, "", "https://"+r.get(t, ".status.podIP", "pod/catbird-0")+":8081")
	check(t, err)
	return client.Cluster(t.Context())
}

// setting returns the value of a variable in a pod.
func (r *release) setting(t *testing.T, pod, name string) string {
	return r.get(t, fmt.Sprintf(`.spec.containers[0].env[?(@.name==%q)].value`, name), "pod/"+pod)
}

// logsText reports whether the node of a pod has started with LOG_FORMAT=text.
func (r *release) logsText(t *testing.T, pod string) bool {
	return strings.Contains(r.run(t, "kubectl", "logs", pod), `msg="node started"`)
}

func (r *release) uid(t *testing.T, pod string) string { return r.get(t, ".metadata.uid", "pod/"+pod) }

// awaitReplaced waits until a ready pod has taken the place of the one with this uid.
func (r *release) awaitReplaced(t *testing.T, pod, uid string) {
	t.Helper()
	await(t, func() error {
		out, err := r.try(t, "kubectl", "get", "pod/"+pod, `--output=jsonpath={.metadata.uid} {.status.conditions[?(@.type=="Ready")].status}`)
		if err == nil && (strings.HasPrefix(out, uid) || !strings.HasSuffix(out, "True")) {
			return fmt.Errorf("%s was not replaced by a ready pod", pod)
		}
		return err
	})
}

// evict requests the eviction of a pod, which its PodDisruptionBudget may refuse.
func (r *release) evict(t *testing.T, pod string) error {
	request := r.write(t, "eviction.json", fmt.Appendf(nil, `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`, pod))
	_, err := r.try(t, "kubectl", "create", "--raw=/api/v1/namespaces/default/pods/"+pod+"/eviction", "--filename="+request)
	return err
}

// replace evicts a pod as soon as that is allowed, and waits for the new one.
func (r *release) replace(t *testing.T, pod string) {
	t.Helper()
	uid := r.uid(t, pod)
	await(t, func() error { return r.evict(t, pod) })
	r.awaitReplaced(t, pod, uid)
}

// aloneOnMachine2 moves pods until machine2 has exactly one, and returns its name.
func (r *release) aloneOnMachine2(t *testing.T) string {
	move := func(pod, from string) {
		r.run(t, "kubectl", "cordon", from)
		r.replace(t, pod)
		r.run(t, "kubectl", "uncordon", from)
	}
	pods := strings.Fields(r.get(t, ".items[*].metadata.name", "pods", nodePods, "--field-selector=spec.nodeName=machine2"))
	if len(pods) == 0 {
		pods = []string{"catbird-2"}
		move(pods[0], "machine1")
	}
	for _, pod := range pods[1:] {
		move(pod, "machine2")
	}
	r.awaitNodes(t, 3)
	return pods[0]
}

// saveState writes the state and the logs of the pods to the directory of logs.
func (r *release) saveState(t *testing.T) {
	var state strings.Builder
	for _, command := range []string{"get pods --output=wide", "events", "describe pods", "logs --prefix --tail=-1 --ignore-errors " + nodePods} {
		out, _ := r.try(r.whole, "kubectl", strings.Fields(command)...) // the output includes the error
		state.WriteString(out + "\n")
	}
	name := filepath.Join(logs, filepath.Base(t.Name())+".log")
	check(t, os.WriteFile(name, []byte(state.String()), 0o644))
	t.Log("the state of the pods is in", name)
}
