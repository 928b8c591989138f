package pods

import (
	"bufio"
	"context"
	"io/fs"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// withLibraries returns files of this machine by their paths in an image, with the libraries that programs need.
func withLibraries(t *testing.T, programs ...string) map[string][]byte {
	out, err := exec.CommandContext(t.Context(), "ldd", programs...).Output()
	check(t, err)
	files := map[string][]byte{}
	for _, name := range regexp.MustCompile(`/[^\s:]+`).FindAllString(string(out), -1) {
		files[name[1:]] = readFile(t, name)
	}
	return files
}

// serverImages returns stand-ins for the official images of PostgreSQL and Redis, made of Debian's programs.
func serverImages(t *testing.T) (postgres, redis []byte) {
	dirs, err := filepath.Glob("/usr/lib/postgresql/*")
	if err != nil || len(dirs) == 0 {
		t.Fatal("Debian's PostgreSQL is not installed")
	}
	dir := dirs[len(dirs)-1]
	files := withLibraries(t, dir+"/bin/initdb", dir+"/bin/postgres", dir+"/lib/plpgsql.so", dir+"/lib/dict_snowball.so")
	check(t, filepath.WalkDir("/usr/share/postgresql/"+filepath.Base(dir), func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			files[name[1:]] = readFile(t, name)
		}
		return err
	}))
	files["usr/share/zoneinfo/UTC"] = readFile(t, "/usr/share/zoneinfo/UTC")
	files["etc/passwd"] = []byte("postgres:x:65532:65532::/:/bin/sh\n")
	files["bin/sh"] = readFile(t, tools+"/machine/busybox")
	files["start"] = readFile(t, "testdata/postgres.sh")
	postgres = image(t, "postgres:18", files, "/start")

	files = withLibraries(t, "/usr/bin/redis-server")
	files["usr/local/bin/redis-server"] = readFile(t, "/usr/bin/redis-server")
	return postgres, image(t, "redis:8", files, "redis-server")
}

// trialVolume stands in for the storage provisioner of a local cluster.
const trialVolume = `apiVersion: v1
kind: PersistentVolume
metadata: {name: trial}
spec:
  capacity: {storage: 2Gi}
  accessModes: [ReadWriteOnce]
  hostPath: {path: /var/tmp}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [machine1]}]}]}}
`

// awaitLine runs kubectl until it prints a line that contains text.
func (c *cluster) awaitLine(t *testing.T, text string, args ...string) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	cmd := exec.CommandContext(ctx, filepath.Join(c.bin, "kubectl"), args...)
	cmd.Env = c.environment()
	out, err := cmd.StdoutPipe()
	defer cancel()
	check(t, err)
	check(t, cmd.Start())
	defer func() {
		cancel()
		_ = cmd.Wait() // it reports the kill
	}()
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if t.Log(lines.Text()); strings.Contains(lines.Text(), text) {
			return
		}
	}
	t.Fatalf("kubectl %v has not printed %q", args, text)
}

// trial installs the chart with one value, and opens it as its notes say. It does not run their load, because an
// emulated PostgreSQL cannot answer within a node's timeouts. The other steps have loads.
func trial(t *testing.T, r *release) {
	r.uninstall(t)
	r.run(t, "kubectl", "apply", "--filename="+r.write(t, "volume.yaml", []byte(trialVolume)))
	notes := r.run(t, "helm", "install", "catbird", current.chart(), "--set=trial.enabled=true", "--set=config.PLC_URL=http://127.0.0.1:1")
	var commands [][]string
	for _, m := range regexp.MustCompile(`(?m)^  kubectl (.*)`).FindAllStringSubmatch(notes, -1) {
		commands = append(commands, strings.Fields(m[1]))
	}
	if len(commands) != 3 {
		t.Fatalf("want three commands in the notes:\n%s", notes)
	}
	r.retry(t, "kubectl", "rollout", "status", "deployment/catbird-postgres")
	r.retry(t, "kubectl", "rollout", "status", "statefulset/catbird")
	open, remove := commands[0], commands[2]
	r.awaitLine(t, "ready=3", open...)
	r.run(t, "kubectl", append(remove, "--dry-run=server")...)

	serving := r.uid(t, "catbird-2")
	out, err := r.try(t, "helm", "upgrade", "catbird", current.chart(), "--reuse-values", "--set=config.MESSAGE_RETENTION=6m")
	if err == nil || !strings.Contains(out, "6m can mean months or minutes") || r.uid(t, "catbird-2") != serving {
		t.Errorf("the upgrade was not stopped with the server's message: %v\n%s", err, out)
	}
	r.uninstall(t)
	if left := r.get(t, ".items[*].metadata.name", "persistentvolumeclaims"); left != "" {
		t.Errorf("the trial has left %s", left)
	}
}
