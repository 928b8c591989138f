package install

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const (
	repository  = "../../.."
	current     = repository + "/charts/catbird"
	serviceDID  = "--set=config.SERVICE_DID=did:web:chat.example.com"
	lastRelease = "81a34f25"
	embedded    = "--set=replicas=1,redis.enabled=false,database.embedded.enabled=true"
	filesOff    = "Attachments are off"
)

func TestInstallAndUpgrade(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a Kubernetes control plane: make test STEP=kubernetes")
	}
	c := startCluster(t)
	c.installCRDs(t)
	scenario := func(name string, f func(n *namespace)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f(c.newNamespace(t, name))
		})
	}
	scenario("defaults", func(n *namespace) {
		n.want(n.helm("install", current, serviceDID), filesOff, true)
		n.checkOtherPods()
		n.addBucket()
	})
	scenario("embedded", func(n *namespace) {
		n.want(n.helm("install", current, serviceDID, embedded), filesOff, false)
		n.addBucket()
	})
	scenario("production", func(n *namespace) {
		values := "--values=" + current + "/values-production.yaml"
		n.want(n.helm("install", current, values), filesOff, false)
		n.awaitNodes(3)
		n.checkOtherPods()
		n.helm("upgrade", current, values, "--set=image.tag=next")
		n.want(n.run("kubectl", "get", "pod/catbird-0", "--output=yaml"), "catbird:next", true)
	})
	old := checkOutChart(t, lastRelease)
	scenario("upgrade-defaults", func(n *namespace) { n.upgradeFrom(old, serviceDID) })
	scenario("upgrade-embedded", func(n *namespace) {
		claims := func() string {
			return n.run("kubectl", "get", "pvc/data-catbird-0", "pvc/catbird-nightly", "--output=jsonpath={.items[*].metadata['uid','deletionTimestamp']}")
		}
		n.helm("install", old, serviceDID, embedded)
		n.helm("upgrade", current, "--reuse-values")
		n.want(n.run("kubectl", "get", "pod/catbird-0", "--output=yaml"), "claimName: catbird-nightly", true)
		first := claims()
		n.run("helm", "rollback", "catbird", "1", "--wait", "--timeout=3m")
		n.helm("upgrade", current, "--reuse-values")
		n.run("helm", "uninstall", "catbird", "--wait", "--timeout=3m")
		n.helm("install", current, serviceDID, embedded)
		if got := claims(); got != first {
			n.t.Errorf("the claims are %s, want %s", got, first)
		}
	})
	scenario("upgrade-production", func(n *namespace) {
		n.upgradeFrom(old, "--values="+old+"/values-production.yaml", "--set=config.MESSAGE_RETENTION=30d")
	})
}

// namespace is the namespace of one release, named catbird.
type namespace struct {
	*cluster
	t    *testing.T
	name string
}

// secretCommand matches the commands of a guide that create Secrets.
var secretCommand = regexp.MustCompile(`(?m)^    kubectl create secret (.*\\\n)*.*$`)

// newNamespace creates a namespace with the Secrets of the installation guide.
func (c *cluster) newNamespace(t *testing.T, name string) *namespace {
	n := &namespace{c, t, name}
	n.run("kubectl", "create", "namespace", name)
	n.run("kubectl", "label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted")
	guide, err := os.ReadFile(repository + "/docs/kubernetes.md")
	check(t, err)
	for _, command := range secretCommand.FindAllString(string(guide), -1) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", command+" --namespace="+name)
		cmd.Env = c.environment()
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", command, err, out)
		}
	}
	c.runPods(t, name)
	return n
}

func (n *namespace) run(program string, args ...string) string {
	n.t.Helper()
	out, err := n.try(n.t, "", program, append(args, "--namespace="+n.name)...)
	if err != nil {
		events, _ := n.try(n.t, "", "kubectl", "events", "--types=Warning", "--namespace="+n.name) // if kubectl fails, events contains its error
		n.t.Fatalf("%s %s: %v\n%s\n%s", program, strings.Join(args, " "), err, out, events)
	}
	return out
}

// helm installs or upgrades the release, waits until its pods are ready, and returns its notes.
func (n *namespace) helm(command, chart string, args ...string) string {
	n.t.Helper()
	return n.run("helm", append([]string{command, "catbird", chart, "--wait", "--timeout=3m"}, args...)...)
}

func (n *namespace) want(output, text string, present bool) {
	n.t.Helper()
	if strings.Contains(output, text) != present {
		n.t.Errorf("%q is present: %v, want %v:\n%s", text, !present, present, output)
	}
}

func (n *namespace) awaitNodes(count int) {
	n.run("kubectl", "wait", "statefulset/catbird", fmt.Sprintf("--for=jsonpath={.status.readyReplicas}=%d", count), "--timeout=3m")
}

// checkOtherPods runs the pods of the chart's tests and of its CronJob.
func (n *namespace) checkOtherPods() {
	n.run("helm", "test", "catbird", "--timeout=3m")
	n.run("kubectl", "create", "job", "check", "--from=cronjob/catbird-check")
	n.run("kubectl", "wait", "job/check", "--for=condition=Complete", "--timeout=3m")
}

// upgradeFrom installs an earlier chart, upgrades it with its values, and rolls back.
func (n *namespace) upgradeFrom(old string, args ...string) {
	n.helm("install", old, args...)
	n.awaitNodes(3)
	hasBucket := strings.Contains(n.run("helm", "get", "values", "catbird"), "S3_BUCKET")
	n.want(n.helm("upgrade", current, "--reuse-values"), filesOff, !hasBucket)
	n.addBucket()
	n.run("helm", "rollback", "catbird", "1", "--wait", "--timeout=3m")
	n.awaitNodes(3)
}

func (n *namespace) addBucket() {
	notes := n.helm("upgrade", current, "--reuse-values", "--set=s3Secret.existingSecret=catbird-s3,config.S3_BUCKET=files,config.S3_ACCESS_KEY_ID=id")
	n.want(notes, filesOff, false)
	n.want(n.run("kubectl", "get", "pod/catbird-0", "--output=yaml"), "key: S3_SECRET_ACCESS_KEY", true)
}

// checkOutChart returns a directory with the chart of a release.
func checkOutChart(t *testing.T, release string) string {
	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", `git archive -o "$2/chart.tar" "$1:charts/catbird"; cd "$2"; tar -xf chart.tar; rm chart.tar`, "sh", release, dir)
	cmd.Dir = repository
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("reading the chart of release %s: %v: %s", release, err, out)
	}
	return dir
}

// monitoringCRD defines a resource of the Prometheus Operator, whose Go module has no definitions.
// TestCustomResourcesAreValid checks the fields.
const monitoringCRD = `---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[2]s.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: %[1]s, plural: %[2]s}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`

// installCRDs installs what the production values require.
func (c *cluster) installCRDs(t *testing.T) {
	module, err := exec.CommandContext(t.Context(), "go", "list", "-f", "{{.Module.Dir}}", "sigs.k8s.io/gateway-api/apis/v1").Output()
	check(t, err)
	routes, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(module)), "config/crd/standard/gateway.networking.k8s.io_httproutes.yaml"))
	check(t, err)
	all := string(routes) + fmt.Sprintf(monitoringCRD, "ServiceMonitor", "servicemonitors") + fmt.Sprintf(monitoringCRD, "PrometheusRule", "prometheusrules")
	if out, err := c.try(t, all, "kubectl", "create", "--filename=-"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	(&namespace{c, t, "default"}).run("kubectl", "wait", "crd", "--all", "--for=condition=Established", "--timeout=3m")
}
