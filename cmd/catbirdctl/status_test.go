package main

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	catbird "catbird/clients/go"
	"catbird/server/backups"
	"catbird/server/config"
	"catbird/server/status"
	"catbird/test/harness"
	"catbird/test/tier"
)

// host is a machine with an installed node. Its systemctl prints the file in dir that has the name of the unit.
type host struct {
	*moderated
	dir      string
	stopped  bool
	received chan string // what ALERT_URL and HEARTBEAT_URL receive
}

func newHost(t *testing.T, options ...harness.Option) *host {
	h := &host{dir: t.TempDir(), received: make(chan string, 16)}
	public := httptest.NewUnstartedServer(nil)
	h.moderated = newModerated(t, append(options, harness.SQLite(t), func(c *config.Config) {
		c.Cluster.Secret, c.Server.PublicURL, c.Attachments.MaxUploadBytes = harness.ClusterSecret, "http://"+public.Listener.Addr().String(), 1
	})...)
	target, err := url.Parse(h.node.URL)
	h.expect(err, "", "parse")
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	public.Config.Handler = proxy
	public.Start()
	t.Cleanup(public.Close)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the test compares it
		h.received <- r.URL.Path + " " + string(body)
	}))
	t.Cleanup(receiver.Close)
	_, port, _ := net.SplitHostPort(h.node.InternalAddr())
	h.write("catbird.env", "SERVICE_DID=did:web:chat.test\nINTERNAL_PORT="+port+"\nCLUSTER_SECRET='"+harness.ClusterSecret+"'\nBACKUP_SAME_DISK=true\nBACKUP_DIR="+h.dir+
		"\nALERT_URL="+receiver.URL+"/alert\r\nHEARTBEAT_URL = "+receiver.URL+"/beat\n")
	h.write("systemctl", "#!/bin/sh\nread -r line <\""+h.dir+"/$3\" && printf '%s\\n' $line\n")
	h.write(filepath.Base(backups.Next(h.dir, time.Now()).Name), "")
	return h
}

// write appends to a file of the machine.
func (h *host) write(name, text string) {
	old, _ := os.ReadFile(filepath.Join(h.dir, name)) // it may be new
	h.expect(os.WriteFile(filepath.Join(h.dir, name), append(old, text...), 0o700), "", "write")
}

// run runs the tool in a process of its own, with nothing but the file of settings.
func (h *host) run(args ...string) (code int, output string) {
	ctx, cancel := context.WithTimeout(h.t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Args[0], args...)
	cmd.Env = []string{actAsTool + "=1", "PATH=" + h.dir, "CATBIRD_ENV_FILE=" + filepath.Join(h.dir, "catbird.env"), "GORACE=atexit_sleep_ms=0"}
	out, _ := cmd.CombinedOutput() // the caller checks the exit code
	return cmd.ProcessState.ExitCode(), string(out)
}

// expectDaily runs the command of the systemd unit for the daily check. It expects one request that contains all of
// want, or no request if want is empty.
func (h *host) expectDaily(wantCode int, want ...string) {
	h.t.Helper()
	h.expectUnit("status", wantCode, want...)
}

func (h *host) expectUnit(name string, wantCode int, want ...string) {
	h.t.Helper()
	unit, err := config.ReadEnvFile("../../deploy/systemd/catbird-" + name + ".service")
	h.expect(err, "", "read the unit")
	args := append(strings.Fields(unit["ExecStart"])[1:], "--state-file", filepath.Join(h.dir, "sent.json"))
	if h.stopped {
		args = append(args, "--timeout=1s")
	}
	code, out := h.run(args...)
	if len(h.received) != min(len(want), 1) || code != wantCode {
		h.t.Fatalf("got exit code %d and %d requests, want %d and %q:\n%s", code, len(h.received), wantCode, want, out)
	}
	if len(want) > 0 {
		if got := <-h.received; slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(got, w) }) {
			h.t.Fatalf("got %q, want %q", got, want)
		} else if strings.Contains(got, "spam") {
			h.t.Fatalf("the alert has a text of the report: %q", got)
		}
	}
}

func TestDailyStatus(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	h.expectDaily(exitOK, "/beat")
	if code, out := h.run("status", "--test-alert"); code != exitOK || !strings.Contains(<-h.received, "This is a test") {
		t.Errorf("--test-alert: exit code %d: %s", code, out)
	}

	content := h.text("spam")
	id := h.report(h.reporter, h.send(h.sender, content, catbird.SendMessage{}), content, "", "report")
	h.write("catbird-backup.service", "ActiveState=failed\n")
	h.write("catbird-check.service", "ActiveState=failed\n")
	h.write("catbird-server.service", "UnitFileState=disabled\n")
	h.expectDaily(exitCheckFailed, "/alert", "does not start when the machine does", "1 open report", "journalctl -u catbird-backup", "journalctl -u catbird-check")
	h.expectDaily(exitCheckFailed)

	if code, out := h.run("reports", "close", id); code != exitOK { // the tool finds the address and the secret in the settings file
		t.Fatalf("exit code %d: %s", code, out)
	}
	h.expect(os.Remove(filepath.Join(h.dir, "catbird-backup.service")), "", "remove")
	h.write("catbird-backup.service", "ActiveState=inactive ExecMainExitTimestampMonotonic=100\n")
	h.expectDaily(exitCheckFailed, `Resolved: "Members have reported`, `Resolved: "The last nightly backup`)

	h.node.Server.Kill()
	h.stopped = true
	h.write("catbird.env", "MAX_MEMBERS=many\n")
	h.expectDaily(exitCheckFailed, "Problem: The server does not respond", "MAX_MEMBERS")
	h.expectDaily(exitCheckFailed)
}

func TestBackupsBesideTheDataAreAProblemUntilTheHostAnswers(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	h.write("catbird.env", "DATA_DIR="+h.dir+"\nBACKUP_SAME_DISK=false\n")
	if code, out := h.run("status"); code != exitCheckFailed || !strings.Contains(out, "on the same disk as the data") {
		t.Errorf("exit code %d: %s", code, out)
	}
	h.write("catbird.env", "BACKUP_SAME_DISK=true\n")
	if code, out := h.run("status"); code != exitOK {
		t.Errorf("after the answer: exit code %d: %s", code, out)
	}
}

func TestUrgentStatus(t *testing.T) {
	tier.More(t)
	t.Parallel()
	h := newHost(t)
	h.expectUnit("watch", exitOK)
	content := h.text("spam")
	h.report(h.reporter, h.send(h.sender, content, catbird.SendMessage{}), content, "", "report")
	h.expectUnit("watch", exitCheckFailed, "/alert", "1 open report")
	h.expectUnit("watch", exitCheckFailed)
	h.expectDaily(exitCheckFailed, "/beat")

	h.write("catbird.env", "DATA_DIR="+h.dir+"\n")
	h.write("catbird.starts", strings.Repeat(time.Now().Format(time.RFC3339)+"\n", 3))
	h.expectUnit("watch", exitCheckFailed, "keeps crashing: 2 times")
	_, out := h.run("status")
	for _, want := range []string{"deleted after 1 year", "a day, which is", "set BACKUP_SHARE_FILES=true"} {
		if !strings.Contains(out, want) {
			t.Errorf("want %q in:\n%s", want, out)
		}
	}
}

func TestStatusReportsFailingPushes(t *testing.T) {
	tier.Long(t, "waits for notifications")
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer service.Close()
	h := newHost(t, func(c *config.Config) { c.Push.AllowHosts = []string{"127.0.0.1"} })
	g := harness.NewAcceptedGroup(t, h.api, 4)
	for _, did := range g.Members[1:] {
		phone := harness.Client(t, func(c *catbird.Config) { c.DeviceID = "phone" }, h.node.URL).As(did)
		_, err := phone.PublishKeyPackages(t.Context(), []catbird.NewKeyPackage{{KeyPackage: []byte(did), CipherSuite: "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"}}, false)
		h.expect(err, "", "register")
		subscription, err := harness.NewPushSubscription(t.Context(), phone, service.URL+"/"+did)
		h.expect(err, "", "create a subscription")
		h.expect(phone.PutPushSubscription(t.Context(), subscription), "", "subscribe")
	}
	_, err := h.api.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("hello")})
	h.expect(err, "", "send")
	harness.Await(t, "the failures", func() bool {
		s, err := h.node.Admin(t).Service(t.Context())
		return err == nil && len(s.Push) == 1 && s.Push[0].Failures >= 3
	})
	code, out := h.run("status", "--json")
	var report status.Report
	h.expect(json.Unmarshal([]byte(out), &report), "", out)
	if problems := report.Problems(); code != exitCheckFailed || len(problems) != 1 || !strings.Contains(problems[0].Text, "through 127.0.0.1 have failed: status 403") {
		t.Errorf("exit code %d: %s", code, out)
	}
}

func TestBackupKey(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key.txt")
	_, out, _ := runTool(t, "backup-key", file)
	if code, _, _ := runTool(t, "backup-key", file); code != exitFailure {
		t.Errorf("an existing key: exit code %d", code)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	keys, err := age.ParseIdentities(strings.NewReader(string(text)))
	if err != nil || out != "BACKUP_PUBLIC_KEY="+keys[0].(*age.X25519Identity).Recipient().String()+"\n" {
		t.Errorf("got %q, %v", out, err)
	}
}
