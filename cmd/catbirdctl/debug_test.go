package main

import (
	"archive/zip"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime/pprof"
	"strings"
	"sync"
	"testing"

	catbird "catbird/clients/go"
	"catbird/server/config"
	"catbird/test/fakes3"
	"catbird/test/harness"
	"catbird/test/servers"
)

// startWithEnv starts a node in this process with its own logger, and returns it with the path of its log.
func startWithEnv(t *testing.T, env ...string) (n *harness.Node, log string) {
	t.Helper()
	dir := t.TempDir()
	c := harness.NewCluster(harness.Config{LogDir: dir, Env: append(env, "DATA_DIR="+t.TempDir())})
	n, err := c.Start(t.Context(), harness.NodeConfig{Name: "a"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	t.Setenv("CATBIRD_NODE", "https://"+n.InternalAddr())
	return n, filepath.Join(dir, "a.log")
}

// unpack returns the files of an archive, with its profiles decompressed.
func unpack(t *testing.T, name string) map[string]string {
	t.Helper()
	archive, err := zip.OpenReader(name)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = archive.Close() }()
	files := map[string]string{}
	for _, f := range archive.File {
		r, err := f.Open()
		if err == nil && strings.HasSuffix(f.Name, ".pprof") {
			r, err = gzip.NewReader(r)
		}
		if err != nil {
			t.Fatalf("%s: %v", f.Name, err)
		}
		data, err := io.ReadAll(r)
		if err != nil {
			t.Fatalf("%s: %v", f.Name, err)
		}
		files[f.Name] = string(data)
	}
	return files
}

func TestDebugArchiveHasNoSecret(t *testing.T) {
	sink := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(sink.Close)
	var planted []string
	word := func() string {
		planted = append(planted, rand.Text())
		return planted[len(planted)-1]
	}
	key := func() string { return base64.StdEncoding.EncodeToString([]byte(word() + "123456")) }
	withPassword := func(address, user string) string {
		u, err := url.Parse(address)
		if err != nil {
			t.Fatal(err)
		}
		if password, has := u.User.Password(); has { // the server of TEST_DATABASE_URL checks it
			planted = append(planted, password+"@")
			return address
		}
		u.User = url.UserPassword(cmp.Or(u.User.Username(), user), word())
		return u.String()
	}
	hook := func() string { return withPassword(sink.URL, "user") + "/" + word() + "?token=" + word() }
	settings := map[string]string{
		"DATABASE_URL": withPassword(servers.Postgres(t), ""), "REDIS_URL": withPassword(servers.Redis(t), "default"),
		"CLUSTER_SECRET": harness.ClusterSecret + "," + key(), "GOSSIP_KEY": key(), "JWT_SECRET": harness.Secret,
		"PUSH_WEBHOOK_URL": hook(), "PUSH_WEBHOOK_SECRET": key(), "REPORT_WEBHOOK_URL": hook(), "REPORT_WEBHOOK_SECRET": key(),
		"ALERT_URL": hook(), "HEARTBEAT_URL": hook(), "OTEL_EXPORTER_OTLP_ENDPOINT": hook(), "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": hook(),
		"S3_ACCESS_KEY_ID": word(), "S3_SECRET_ACCESS_KEY": word(), "S3_SESSION_TOKEN": word(),
		"BACKUP_S3_ACCESS_KEY_ID": word(), "BACKUP_S3_SECRET_ACCESS_KEY": word(),
	}
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "Authorization="+word())
	for _, group := range reflect.ValueOf(config.Config{}).Fields() {
		for field := range group.Fields() {
			if name := field.Tag.Get("env"); field.Type == reflect.TypeFor[config.Secret]() && settings[name] == "" {
				t.Errorf("this test plants no secret in %s", name)
			}
		}
	}
	env := []string{"S3_BUCKET=" + fakes3.Name, "S3_ENDPOINT=" + fakes3.Start(t).URL, "ENABLE_ACTOR_SYSTEM=true"}
	for name, value := range settings {
		env, planted = append(env, name+"="+value), append(planted, value)
	}
	n, _ := startWithEnv(t, env...)
	c := harness.Client(t, nil, n.URL)
	g := harness.NewGroup(t, c, 2)
	if _, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte(word())}); err != nil {
		t.Fatal(err)
	}
	planted = append(planted, harness.ClusterSecret, g.ID, g.Members[0])

	t.Chdir(t.TempDir())
	code, out, stderr := runTool(t, "debug", "--duration=100ms")
	if code != exitOK || strings.Contains(stderr, "lacks") {
		t.Fatalf("exit code %d, stderr %s", code, stderr)
	}
	name := strings.TrimSpace(out)
	files := unpack(t, name)
	for file, want := range map[string]string{
		"about.txt": "catbirdctl", "node-a/settings.json": `"DATABASE_URL":"[set]"`, "node-a/metrics.txt": "go_goroutines",
		"node-a/node.json": `"ready"`, "node-a/cluster.json": "members", "node-a/readiness.json": `"session":true`, "node-a/service.json": "upload",
		"node-a/cpu.pprof": "cpu", "node-a/heap.pprof": "inuse_space", "node-a/goroutine.pprof": "catbird/server",
		"node-a/mutex.pprof": "contentions", "node-a/block.pprof": "contentions",
	} {
		if !strings.Contains(files[file], want) {
			t.Errorf("%s lacks %q", file, want)
		}
	}
	for file, text := range files {
		for _, secret := range planted {
			for _, form := range []string{secret, hex.EncodeToString([]byte(secret)), base64.StdEncoding.EncodeToString([]byte(secret[:len(secret)/3*3]))} {
				if strings.Contains(text, form) {
					t.Errorf("%s contains %q", file, form)
				}
			}
		}
	}
	if code, _, stderr := runTool(t, "debug", name); code != exitFailure || len(unpack(t, name)) != len(files) {
		t.Errorf("with an existing file: exit code %d, stderr %s", code, stderr)
	}
	if code, _, _ := runTool(t, "debug", "--only=b", "b.zip"); code != exitFailure {
		t.Errorf("with an unknown node: exit code %d", code)
	}
	if _, err := os.Stat("b.zip"); err == nil {
		t.Error("a failure has left a file")
	}
	_, out, _ = runTool(t, "api", "GET", "/profiles/goroutine")
	if r, err := gzip.NewReader(strings.NewReader(out)); err != nil {
		t.Errorf("the profile from the command api: %v", err)
	} else if _, err := io.ReadAll(r); err != nil {
		t.Errorf("the profile from the command api: %v", err)
	}
}

func TestLogLevelAndSettingsChangeWithoutARestart(t *testing.T) {
	n, logFile := startWithEnv(t, "MAX_MEMBERS=77")
	c := harness.Client(t, nil, n.URL)
	logsRequests := func() bool {
		t.Helper()
		before, err := os.ReadFile(logFile)
		if err != nil {
			t.Fatal(err)
		}
		harness.NewGroup(t, c, 2)
		after, err := os.ReadFile(logFile)
		if err != nil {
			t.Fatal(err)
		}
		return bytes.Contains(after[len(before):], []byte(`"level":"DEBUG","msg":"request"`))
	}
	expect := func(wantCode int, pattern string, args ...string) {
		t.Helper()
		if code, out, stderr := runTool(t, args...); code != wantCode || !regexp.MustCompile(pattern).MatchString(out+stderr) {
			t.Errorf("%v: exit code %d, printed %s%s, want %s", args, code, out, stderr, pattern)
		}
	}
	expect(exitOK, `a +info +- +info`, "log-level")
	if logsRequests() {
		t.Error("requests are logged at level info")
	}
	expect(exitOK, `a +info,router=debug +20\S+Z +info`, "log-level", "router=debug")
	harness.Await(t, "a logged request", logsRequests)
	expect(exitOK, `on`, "flags", "set", "--actor-system")
	expect(exitOK, `(?s)ENABLE_ACTOR_SYSTEM +a +true.*JWT_SECRET +a +\[set\].*LOG_LEVEL +a +info,router=debug.*MAX_MEMBERS +a +77\n.*MESSAGE_RETENTION +a +1 year`, "settings")
	expect(exitFailure, `"loud" is not a level`, "log-level", "loud")
	expect(exitFailure, `--for: 48h0m0s is not between`, "log-level", "debug", "--for=48h")
	expect(exitFailure, `InvalidRequest: level: "x" is not a component`, "api", "PUT", "/log-level", "-d", `{"level":"x=debug"}`)
	expect(exitFailure, `InvalidRequest: the body`, "api", "PUT", "/log-level", "-d", `{}`)
	expect(exitFailure, `InvalidRequest: duration`, "api", "GET", "/profiles/cpu?duration=1h")
	expect(exitFailure, `InvalidRequest: there is no such profile`, "api", "GET", "/profiles/disk")
	expect(exitOK, `a +info +- +info`, "log-level", "reset")
	if logsRequests() {
		t.Error("requests are logged after the reset")
	}
}

func TestRecordingsDoNotDelayAStop(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t))
	node := n.Admin(t)
	var requests sync.WaitGroup
	for path, want := range map[string]string{"/traffic?duration=1m": `"seconds"`, "/profiles/block?duration=1m": "the node is stopping"} {
		requests.Go(func() {
			if data, err := node.Request(t.Context(), http.MethodGet, path, nil); !strings.Contains(fmt.Sprint(string(data), err), want) {
				t.Errorf("%s: got %s, %v, want %s", path, data, err, want)
			}
		})
	}
	harness.Await(t, "both to run", func() bool {
		var stacks strings.Builder
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1) // a Builder does not fail
		return strings.Contains(stacks.String(), "traffic.(*Counter).Sample") && strings.Contains(stacks.String(), "telemetry.Profile")
	})
	if err := n.Server.Stop(t.Context()); err != nil {
		t.Error(err)
	}
	requests.Wait()
}
