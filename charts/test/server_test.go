package charttest

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"catbird/charts/test/chart"
)

// version is the version of the built server. The linker sets it with the flag that the
// Dockerfile and the Makefile use.
const version = "0.0.0-chart"

var build = sync.OnceValues(func() (string, error) {
	file := filepath.Join(binaries, "catbird-server")
	cmd := exec.Command("go", "build", "-buildvcs=false", "-ldflags", "-X catbird/server/telemetry.version="+version, "-o", file, "./cmd/catbird-server")
	cmd.Dir = repository
	if flags := os.Getenv("SERVER_GOFLAGS"); flags != "" { // with those of make test, nothing is compiled twice
		cmd.Env = append(os.Environ(), "GOFLAGS="+flags)
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		os.Stderr.Write(out)
	}
	return file, err
})

func serverBinary(t *testing.T) string {
	t.Helper()
	file, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// serverSettings returns the environment variables in the help text of the server.
func serverSettings(t *testing.T) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), serverBinary(t), "serve", "--help")
	help, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, m := range regexp.MustCompile(`\$([A-Z][A-Z0-9_]*)`).FindAllStringSubmatch(string(help), -1) {
		out = append(out, m[1])
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// chartSettings contains the settings that the chart derives from other values.
var chartSettings = []string{
	"SERVER_HOST", "SERVER_PORT", "INTERNAL_HOST", "INTERNAL_PORT", "DATABASE_URL", "DATA_DIR", "REDIS_URL", "NODE_NAME",
	"GOSSIP_HOST", "GOSSIP_PORT", "GOSSIP_ADVERTISE", "GOSSIP_JOIN", "GOSSIP_KEY", "CLUSTER_LABEL", "CLUSTER_SECRET",
	"ENABLE_ACTOR_SYSTEM", "ACTOR_ROLLOUT_PERCENT", "ACTOR_ROLLOUT_PLAN", "DRAIN_DELAY", "DRAIN_TIMEOUT", "DEV_TOKENS", "JWT_SECRET",
	"S3_SECRET_ACCESS_KEY",
	"PUSH_WEBHOOK_SECRET", // from extraEnv, because config is not secret
	"REPORT_WEBHOOK_SECRET",
	"S3_SESSION_TOKEN",
	"ALERT_URL", "HEARTBEAT_URL", "BACKUP_S3_SECRET_ACCESS_KEY",
	"SERVICE_DOMAIN", "BEHIND_PROXY_PORT", "ACME_CA", "PUBLIC_HOST", "PUBLIC_HTTPS_PORT", "PUBLIC_HTTP_PORT",
}

// Every setting of the server can be set by exactly one value.
func TestSchemaHasAllSettings(t *testing.T) {
	var schema struct {
		Defs struct {
			Settings struct {
				Properties map[string]any `json:"properties"`
			} `json:"settings"`
		} `json:"$defs"`
	}
	if err := json.Unmarshal([]byte(readFile(t, chart.Dir+"/values.schema.json")), &schema); err != nil {
		t.Fatal(err)
	}
	known := serverSettings(t)
	for name := range schema.Defs.Settings.Properties {
		if !slices.Contains(known, name) || slices.Contains(chartSettings, name) {
			t.Errorf("config accepts %s, which is not a setting or is set by the chart", name)
		}
	}
	for _, name := range known {
		if _, ok := schema.Defs.Settings.Properties[name]; !ok && !slices.Contains(chartSettings, name) {
			t.Errorf("config does not accept %s", name)
		}
	}
	for name := range renderNodes(t, "", "catbird").variables {
		if !slices.Contains(known, name) && !strings.HasPrefix(name, "GO") {
			t.Errorf("the chart sets %s, which is not a setting", name)
		}
	}
}

// overridableSettings contains the settings in chartSettings that may also come from elsewhere: the
// addresses of servers, and the secrets that nodes share.
var overridableSettings = []string{"DATABASE_URL", "REDIS_URL", "GOSSIP_ADVERTISE", "GOSSIP_KEY", "CLUSTER_SECRET", "PUSH_WEBHOOK_SECRET", "REPORT_WEBHOOK_SECRET", "S3_SECRET_ACCESS_KEY", "S3_SESSION_TOKEN", "ALERT_URL", "HEARTBEAT_URL", "BACKUP_S3_SECRET_ACCESS_KEY"}

// A setting that has its own value cannot be overridden in another way. Otherwise the chart
// could compute the grace period from a wrong value.
func TestSettingsCannotBeOverridden(t *testing.T) {
	for _, name := range chartSettings {
		flag := "--" + strings.ToLower(strings.ReplaceAll(name, "_", "-"))
		for _, text := range []string{fmt.Sprintf(`extraEnv: [{name: %s, value: a}]`, name), fmt.Sprintf(`extraArgs: ["%s=a"]`, flag)} {
			_, err := openChart(t).Render(parseValues(t, text), chart.Options{})
			if refused := err != nil; refused == slices.Contains(overridableSettings, name) {
				t.Errorf("%s: %v", text, err)
			}
		}
	}
}

// The schema accepts the same range of numbers as the server.
func TestSchemaHasTheLimitsOfTheServer(t *testing.T) {
	var schema struct {
		Defs struct {
			Settings struct {
				Properties map[string]struct {
					Type             string
					Minimum, Maximum int
				} `json:"properties"`
			} `json:"settings"`
		} `json:"$defs"`
	}
	if err := json.Unmarshal([]byte(readFile(t, chart.Dir+"/values.schema.json")), &schema); err != nil {
		t.Fatal(err)
	}
	tried := 0
	for name, s := range schema.Defs.Settings.Properties {
		if s.Type != "integer" {
			continue
		}
		tried++
		for value, valid := range map[int]bool{s.Minimum - 1: false, s.Minimum: true, s.Maximum: true, s.Maximum + 1: false} {
			cmd := exec.CommandContext(t.Context(), serverBinary(t), "serve")
			// The server checks LOG_FORMAT after the numbers, and exits because it is invalid.
			cmd.Env = []string{"SERVICE_DID=did:web:a", name + "=" + strconv.Itoa(value), "LOG_FORMAT=none", "NODE_NAME=a"}
			out, err := cmd.CombinedOutput()
			if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 2 {
				t.Fatalf("%s=%d: %v: %s", name, value, err, out)
			}
			if strings.Contains(string(out), name) == valid {
				t.Errorf("%s=%d: accepted by the schema: %v, output of the server: %s", name, value, valid, out)
			}
		}
	}
	if tried < 9 {
		t.Errorf("only %d settings were tested", tried)
	}
}

func TestSchemaTakesTheDurationsOfTheManual(t *testing.T) {
	for text, valid := range map[string]bool{"720h": true, "1h30m": true, "90d": true, "2 weeks": true, "1y": true, "3 months": true, "3M": false, "90": false} {
		for _, name := range []string{"MESSAGE_RETENTION", "ACTOR_IDLE_TIMEOUT"} {
			_, err := openChart(t).Render(parseValues(t, fmt.Sprintf(`config: {%s: %q}`, name, text)), chart.Options{})
			if (err == nil) != valid {
				t.Errorf("%s=%s: %v", name, text, err)
			}
		}
	}
}

// node is a server that runs with the settings of the chart, on free ports of the loopback
// interface.
type node struct {
	set  *nodeSet
	env  map[string]string
	cmd  *exec.Cmd
	url  string
	done chan error
}

// startNode runs the server like a pod of the StatefulSet, except for its addresses.
func startNode(t *testing.T, set *nodeSet) *node {
	t.Helper()
	env := maps.Clone(set.variables)
	for name, from := range set.from {
		env[name] = placeholder(t, name, from)
	}
	for _, name := range []string{"SERVER", "INTERNAL", "GOSSIP"} {
		env[name+"_HOST"], env[name+"_PORT"] = "127.0.0.1", "0"
	}
	if env["DATA_DIR"] != "" {
		env["DATA_DIR"], env["BACKUP_DIR"] = t.TempDir(), t.TempDir()
		env["PATH"], env["SERVER_PORT"] = binaries, freePort(t) // the jobs wait until this port reports readiness
	}
	n := &node{set: set, env: env, cmd: exec.Command(serverBinary(t), set.container.Args...), done: make(chan error, 1)}
	for name, value := range env {
		n.cmd.Env = append(n.cmd.Env, name+"="+value)
	}
	n.cmd.Dir = t.TempDir()
	stderr, err := n.cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := n.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop := syscall.SIGKILL
	if set.container.Args[0] == "supervise" { // its node would outlive it
		stop = syscall.SIGTERM
	}
	t.Cleanup(func() { _ = n.cmd.Process.Signal(stop); <-n.done; http.DefaultClient.CloseIdleConnections() })
	address := make(chan string, 1)
	go func() {
		defer close(n.done)
		followLog(t, stderr, address)
		n.done <- n.cmd.Wait()
	}()
	select {
	case a := <-address:
		n.url = "http://" + a
	case err := <-n.done:
		t.Fatalf("the server does not start: %v", err)
	case <-time.After(time.Minute):
		t.Fatal("the server does not log its address")
	}
	return n
}

func freePort(t *testing.T) string {
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
}

// followLog prints the log, and sends the address of the client port.
func followLog(t *testing.T, log io.Reader, address chan<- string) {
	for lines := bufio.NewScanner(log); lines.Scan(); {
		t.Log(lines.Text())
		var line struct {
			Msg     string `json:"msg"`
			Clients string `json:"clients"`
		}
		if json.Unmarshal(lines.Bytes(), &line) == nil && line.Msg == "node started" {
			address <- line.Clients
		}
	}
}

// placeholder returns a value for a variable whose value comes from a cluster. No server runs at the
// returned addresses.
func placeholder(t *testing.T, name, from string) string {
	t.Helper()
	switch name {
	case "DATABASE_URL":
		return "postgresql://catbird@127.0.0.1:1/catbird"
	case "REDIS_URL":
		return "redis://127.0.0.1:1"
	case "GOSSIP_ADVERTISE":
		return "127.0.0.1"
	case "GOSSIP_KEY":
		return "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE="
	case "NODE_NAME":
		return "catbird-0"
	case "CLUSTER_SECRET":
		return "YSBzZWNyZXQgZm9yIHRlc3RzIGFsb25lLCAzMiBieXRlcyBhbmQgbW9yZQ=="
	case "JWT_SECRET":
		return "a secret of at least 32 characters"
	}
	t.Fatalf("there is no placeholder for %s, which comes from %s", name, from)
	return ""
}

// probe sends one request and returns the status, 0 if there is no response.
func (n *node) probe(ctx context.Context, p *corev1.Probe) int {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(p.TimeoutSeconds)*10*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, n.url+p.HTTPGet.Path, nil)
	if err != nil {
		return 0
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0
	}
	defer res.Body.Close()
	_, _ = io.Copy(io.Discard, res.Body)
	return res.StatusCode
}

// A node with the settings of the chart starts. While its database is unreachable, it is alive,
// so that it is not restarted, but not ready.
func TestServerAcceptsTheSettingsOfTheChart(t *testing.T) {
	for _, text := range []string{"", matrix["canary"]} {
		n := startNode(t, renderNodes(t, text, "catbird"))
		if got := n.probe(t.Context(), n.set.container.StartupProbe); got != http.StatusOK {
			t.Errorf("the startup probe gets %d", got)
		}
		if got := n.probe(t.Context(), n.set.container.LivenessProbe); got != http.StatusOK {
			t.Errorf("the liveness probe gets %d", got)
		}
		if got := n.probe(t.Context(), n.set.container.ReadinessProbe); got != http.StatusServiceUnavailable {
			t.Errorf("without a database, the readiness probe gets %d", got)
		}
	}
}

// A node with the embedded database becomes ready, reports its version, makes a backup, and exits with 0 after
// SIGTERM before the kubelet would kill it. The manual's commands then restore the backup.
func TestSingleNodeStartsAndStops(t *testing.T) {
	n := startNode(t, renderNodes(t, matrix["single"], "catbird"))
	ready := time.NewTicker(20 * time.Millisecond)
	defer ready.Stop()
	for deadline := time.After(time.Minute); n.probe(t.Context(), n.set.container.ReadinessProbe) != http.StatusOK; {
		select {
		case <-ready.C:
		case <-deadline:
			t.Fatal("the node does not become ready")
		}
	}
	res, err := http.Get(n.url + "/health")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var health struct {
		Version string `json:"version"`
	}
	if err := json.NewDecoder(res.Body).Decode(&health); err != nil || health.Version != version {
		t.Errorf("/health returns version %q (%v), want %s", health.Version, err, version)
	}
	backup := awaitBackup(t, n.env["BACKUP_DIR"])
	if err := n.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-n.done:
		if err != nil {
			t.Errorf("the node exits with %v", err)
		}
	case <-time.After(time.Duration(*n.set.Template.Spec.TerminationGracePeriodSeconds) * time.Second):
		t.Fatal("the kubelet would have killed it")
	}
	restoreAsInTheManual(t, n.env["DATA_DIR"], backup)
}
