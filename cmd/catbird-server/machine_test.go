package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"catbird/router/admin"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

// machine runs the commands of a guide. It stands in for systemd, moves absolute paths below a directory, and
// replaces the hosts and the secrets of the examples. All other programs are real.
type machine struct {
	t                     *testing.T
	root                  string
	url, internal, gossip string
	// examples are pairs of a text in the guides and what it stands for.
	examples []string
	// settings are the content of catbird.env, and shell is the operator's environment.
	settings, shell []string
	node            *exec.Cmd
}

// building makes parallel tests take turns, so that only the first compiles catbirdctl.
var building sync.Mutex

func newMachine(t *testing.T) *machine {
	tier.Long(t, "builds catbirdctl and runs the commands of a guide")
	for _, program := range [][2]string{{"curl", "curl"}, {"pg_dump", "postgresql-client"}} {
		if _, err := exec.LookPath(program[0]); err != nil {
			check(t, servers.InstallPackages(t.Context(), t.Output(), program[1:], err))
		}
	}
	m := &machine{t: t, root: t.TempDir(), gossip: freePort(t)}
	for _, dir := range []string{"bin", "root", "var/tmp", "var/lib/private"} {
		check(t, os.MkdirAll(filepath.Join(m.root, dir), 0o700))
	}
	check(t, os.WriteFile(m.root+"/catbird.env", []byte("DATA_DIR="+m.root+"/var/lib/catbird\n"), 0o600))
	self, err := os.Executable()
	check(t, err)
	check(t, os.Symlink(self, m.root+"/bin/catbird-server"))
	check(t, os.Symlink("private/catbird", m.root+"/var/lib/catbird"))
	building.Lock()
	out, err := exec.CommandContext(t.Context(), "go", "build", "-o", m.root+"/bin/", "../catbirdctl").CombinedOutput()
	building.Unlock()
	if err != nil {
		t.Fatalf("build catbirdctl: %v: %s", err, out)
	}
	port, internal := freePort(t), freePort(t)
	m.url, m.internal = "http://127.0.0.1:"+port, "https://127.0.0.1:"+internal
	m.examples = []string{"http://127.0.0.1:8080", m.url, "https://10.0.0.1:8081", m.internal, " /var/", " " + m.root + "/var/", `"/var/`, `"` + m.root + "/var/", " /root/", " " + m.root + "/root/"}
	common := []string{asServerEnv + "=1", "CATBIRD_ENV_FILE=" + m.root + "/catbird.env", "PATH=" + m.root + "/bin:" + os.Getenv("PATH"), "HOME=" + m.root, "GORACE=" + os.Getenv("GORACE")}
	m.shell = append(slices.Clone(common), "CATBIRD_NODE="+m.internal)
	m.settings = append(common, "DATA_DIR="+m.root+"/var/lib/catbird", "SERVER_HOST=127.0.0.1", "SERVER_PORT="+port, "INTERNAL_PORT="+internal,
		"GOSSIP_HOST=127.0.0.1", "GOSSIP_PORT="+m.gossip, "DEV_TOKENS=true", "JWT_SECRET="+harness.Secret, "RATE_LIMIT_RPS=0", "DRAIN_DELAY=0s", "LOG_LEVEL=warn")
	t.Cleanup(func() { m.systemctl("stop") })
	return m
}

func freePort(t *testing.T) string {
	_, port, err := servers.FreeAddress()
	check(t, err)
	return port
}

// admin returns a client of the node's admin API. Without a secret, it uses the node's own.
func (m *machine) admin(secret string) *admin.Client {
	if secret == "" {
		own, err := config.ReadOwnSecret(m.root + "/var/lib/catbird")
		check(m.t, err)
		secret = own.Reveal()
	}
	cfg, err := config.AdminClient(secret, 0)
	check(m.t, err)
	c, err := admin.NewClient(cfg, "", m.internal)
	check(m.t, err)
	return c
}

func (m *machine) systemctl(verb string) {
	if m.node != nil && verb != "start" {
		limit := time.AfterFunc(2*harness.DefaultTimeout, func() { _ = m.node.Process.Kill() })
		err := errors.Join(m.node.Process.Signal(syscall.SIGTERM), m.node.Wait())
		limit.Stop()
		m.node = nil
		check(m.t, err)
	}
	if m.node == nil && verb != "stop" {
		check(m.t, os.MkdirAll(m.root+"/var/lib/private/catbird", 0o700))
		m.node = exec.CommandContext(context.WithoutCancel(m.t.Context()), m.root+"/bin/catbird-server", "serve")
		m.node.Env, m.node.Stderr = m.settings, m.t.Output()
		check(m.t, m.node.Start())
	}
}

func (m *machine) awaitReady() {
	m.run("curl -fsS --retry 60 --retry-delay 1 --retry-all-errors http://127.0.0.1:8080/health/ready")
}

var (
	settingLine = regexp.MustCompile(`^[A-Z0-9_]+=\S+$`)
	serviceLine = regexp.MustCompile(`^systemctl (start|stop|restart) catbird-server$`)
	exampleHost = regexp.MustCompile(`…|example\.org|[@=]db\b|catbird-0:|10\.0\.0\.1|//redis`)
)

// try runs a line of a guide: a command, or a line of catbird.env.
func (m *machine) try(line string) (output string, err error) {
	m.t.Log("$", line)
	line = strings.NewReplacer(m.examples...).Replace(line)
	switch {
	case exampleHost.MatchString(line):
		m.t.Fatalf("the test has no value for an example in %q", line)
	case settingLine.MatchString(line):
		m.settings = append(m.settings, line)
	case serviceLine.MatchString(line):
		m.systemctl(strings.Fields(line)[1])
	case strings.HasPrefix(line, "export "):
		m.shell = append(m.shell, strings.Fields(line)[1:]...)
	default:
		ctx, cancel := context.WithTimeout(m.t.Context(), 3*time.Minute)
		defer cancel()
		var out strings.Builder
		cmd := exec.CommandContext(ctx, "sh", "-c", line)
		cmd.Dir, cmd.Env, cmd.WaitDelay = m.root+"/root", m.shell, time.Second
		cmd.Stdout = io.MultiWriter(&out, m.t.Output())
		cmd.Stderr = cmd.Stdout
		if err = cmd.Run(); err != nil {
			err = fmt.Errorf("%s: %w", line, err)
		}
		output = out.String()
	}
	return output, err
}

func (m *machine) run(lines ...string) {
	m.t.Helper()
	for _, line := range lines {
		_, err := m.try(line)
		check(m.t, err)
	}
}

// guide returns the code of a page by heading.
func guide(t *testing.T, page string) map[string][]string {
	text, err := os.ReadFile(filepath.Join("../../docs", page))
	check(t, err)
	sections, heading := map[string][]string{}, ""
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			heading = strings.Trim(line, "# \n")
		} else if strings.HasPrefix(line, "    ") {
			sections[heading] = append(sections[heading], strings.TrimSpace(line))
		}
	}
	return sections
}
