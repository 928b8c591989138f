package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"catbird/server/upkeep"
	"catbird/test/harness"
)

// container runs the command of the Dockerfile with its environment, as a plain process.
type container struct {
	*machine
	command string
	alerts  chan string
}

func newContainer(t *testing.T) *container {
	c := &container{machine: newMachine(t), alerts: make(chan string, 100)}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		c.alerts <- string(body)
	}))
	t.Cleanup(receiver.Close)
	image, err := os.ReadFile("../../Dockerfile")
	check(t, err)
	found := regexp.MustCompile(`\nENV PATH=\S+ (.*)(?s:.*)\nCMD \["(\w+)"\]`).FindStringSubmatch(string(image))
	c.settings = append(c.settings, strings.Fields(strings.ReplaceAll(found[1], "=/", "="+c.root+"/"))...)
	c.command, c.settings = found[2], append(c.settings, "CATBIRD_ENV_FILE=", "ALERT_URL="+receiver.URL)
	return c
}

func (c *container) start() {
	c.node = serverCommand(c.t, c.settings, c.command)
	c.node.Stderr = c.t.Output()
	check(c.t, c.node.Start())
}

// exec runs a command whose output must contain want, and nothing about systemd.
func (c *container) exec(command, want string) {
	c.t.Helper()
	cmd := exec.CommandContext(c.t.Context(), "sh", "-c", command)
	cmd.Env = c.settings
	if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), want) || regexp.MustCompile(`systemctl|journal|/etc/|\{`).Match(out) {
		c.t.Fatalf("%s: got %v, and want %q in:\n%s", command, err, want, out)
	}
}

func (c *container) expectAlert(want string) {
	c.t.Helper()
	harness.Await(c.t, "the alert "+want, func() bool { return len(c.alerts) > 0 && strings.Contains(<-c.alerts, want) })
}

func (c *container) awaitStarts(starts int) {
	harness.Await(c.t, "the start", func() bool {
		text, _ := os.ReadFile(c.root + "/data/catbird.starts")
		return len(strings.Fields(string(text))) == starts
	})
}

// crash kills the node when it has recorded its start, and waits until the container has ended.
func (c *container) crash(starts int) {
	c.awaitStarts(starts)
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", c.node.Process.Pid))
	if lists == nil {
		c.t.Skip("this system does not list the children of a process")
	}
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			if line, _ := os.ReadFile("/proc/" + child + "/cmdline"); strings.HasSuffix(string(line), "\x00serve\x00") {
				pid, _ := strconv.Atoi(child)
				check(c.t, syscall.Kill(pid, syscall.SIGKILL))
			}
		}
	}
	if c.node.Wait() == nil {
		c.t.Error("the container reports success")
	}
	c.node = nil
}

func TestContainerLooksAfterItself(t *testing.T) {
	t.Parallel()
	c := newContainer(t)
	check(t, os.WriteFile(c.root+"/backups", nil, 0o600))
	c.start()
	c.expectAlert("repeat it with: docker exec catbird catbird-server job backup")
	harness.Await(t, "the status", func() bool { return upkeep.Status.Last(c.root + "/data").Failed })
	c.exec("catbirdctl status", "check of the data has succeeded")
	c.exec("rm $BACKUP_DIR && catbird-server job backup && catbirdctl status", "nightly backup has succeeded")
	c.exec("catbird-server restore --data-dir $HOME/new $BACKUP_DIR/nightly-*.db", "Restored")

	c.crash(1)
	c.expectAlert("The server does not respond")
	c.start()
	c.crash(2)
	c.start()
	c.crash(3)
	c.expectAlert("keeps crashing")
	c.exec("catbirdctl status", "docker restart catbird")

	c.start()
	c.awaitReady()
	c.systemctl("stop")
	c.start()
	c.awaitStarts(1)
	c.exec("catbirdctl status", "has not crashed")
}

func TestContainerReportsThatItCannotStart(t *testing.T) {
	t.Parallel()
	c := newContainer(t)
	expectExit(t, append(c.settings, "MAX_MEMBERS=many"), exitUsage, "MAX_MEMBERS", c.command)
	c.expectAlert("The server does not respond")
}
