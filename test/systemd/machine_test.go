package systemd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"catbird/internal/ctxwait"
	"catbird/test/tier"
)

func TestMain(m *testing.M) {
	tier.LongPackage()
	goleak.VerifyTestMain(m)
}

const (
	tools    = "../../.tools/systemd"
	patience = 3 * time.Minute
	// usualLifetime is that of a certificate of Let's Encrypt.
	usualLifetime = 90 * 24 * time.Hour
)

// machine is a booted Debian. It has this release in /opt/release, and the previous one in /opt/0.7.
type machine struct {
	t      *testing.T
	root   string
	nspawn *exec.Cmd
	mounts []string // options of systemd-nspawn
	init   string   // the id of its first process
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// boot starts a new machine whose authority issues certificates with the given lifetime.
func boot(t *testing.T, lifetime time.Duration, mounts ...string) *machine {
	t.Helper()
	archive := os.Getenv("TEST_RELEASE_ARCHIVE")
	if archive == "" {
		t.Skip("run make test STEP=systemd")
	}
	dir := t.TempDir()
	m := &machine{t: t, mounts: mounts, root: filepath.Join(dir, "root")}
	const script = `mount -t tmpfs tmpfs "$1" && mkdir "$1/root" "$1/upper" "$1/work"
		mount -t overlay overlay -o "lowerdir=$2/debian,upperdir=$1/upper,workdir=$1/work" "$1/root"
		cp -RL "$2/pebble" "$2/0.7" "$1/root/opt/"
		mkdir "$1/root/opt/release" && tar -xzf "$3" -C "$1/root/opt/release" --strip-components=1
		sh testdata/machine.sh "$1/root" "$4"`
	out, err := exec.CommandContext(t.Context(), "sh", "-euc", script, "sh", dir, tools, archive, fmt.Sprint(int(lifetime.Seconds()))).CombinedOutput()
	t.Cleanup(func() {
		if m.nspawn != nil {
			if t.Failed() {
				lines, _ := m.try("journalctl --no-pager --lines=150 --unit='catbird-*' --unit=nginx --unit=caddy")
				t.Log(lines)
			}
			m.powerOff()
		}
		must(t, exec.CommandContext(context.WithoutCancel(t.Context()), "umount", "--recursive", dir).Run())
	})
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	m.powerOn()
	return m
}

func (m *machine) powerOn() {
	m.t.Helper()
	nspawn := exec.CommandContext(context.WithoutCancel(m.t.Context()), "systemd-nspawn", "--quiet", "--boot", "--directory="+m.root,
		"--register=no", "--keep-unit", "--resolv-conf=off", "--link-journal=no", "--console=pipe")
	nspawn.Args, nspawn.Stderr = append(nspawn.Args, m.mounts...), m.t.Output()
	must(m.t, nspawn.Start())
	m.nspawn = nspawn
	m.eventually("the machine boots", func() bool {
		children, _ := os.ReadFile(fmt.Sprintf("/proc/%[1]d/task/%[1]d/children", nspawn.Process.Pid))
		m.init = strings.TrimSpace(string(children))
		// Until the child process is named systemd, it is a helper of systemd-nspawn that still sees the files of the
		// machine that runs the test.
		if name, _ := os.ReadFile("/proc/" + m.init + "/comm"); m.init == "" || string(name) != "systemd\n" {
			return false
		}
		state, _ := m.try("systemctl is-system-running")
		return state == "running\n" || state == "degraded\n"
	})
}

func (m *machine) powerOff() {
	m.t.Helper()
	nspawn := m.nspawn
	m.nspawn = nil
	// The second signal kills the machine.
	defer time.AfterFunc(patience, func() { _ = nspawn.Process.Signal(syscall.SIGTERM) }).Stop()
	must(m.t, errors.Join(nspawn.Process.Signal(syscall.SIGTERM), nspawn.Wait()))
}

func (m *machine) eventually(what string, done func() bool) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), patience)
	defer cancel()
	for !done() {
		if !ctxwait.Sleep(ctx, 250*time.Millisecond) {
			m.t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// try runs a script as root in the machine, and returns what a terminal would show.
func (m *machine) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(m.t.Context()), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "--all", "--target="+m.init, "sh", "-ec", script)
	cmd.Env, cmd.WaitDelay = []string{"PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root"}, time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// run runs a script that must succeed, and whose output must match all patterns.
func (m *machine) run(script string, patterns ...string) string {
	m.t.Helper()
	return m.expect(true, script, patterns)
}

// fails is like run for a script that must fail.
func (m *machine) fails(script string, patterns ...string) string {
	m.t.Helper()
	return m.expect(false, script, patterns)
}

func (m *machine) expect(success bool, script string, patterns []string) string {
	m.t.Helper()
	out, err := m.try(script)
	m.t.Logf("# %s\n%s", script, out)
	if (err == nil) != success {
		m.t.Fatalf("got the error %v, want success: %v", err, success)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?s)" + pattern).MatchString(out) {
			m.t.Fatalf("the output does not match %s", pattern)
		}
	}
	return out
}

// await waits until a script succeeds.
func (m *machine) await(script string) {
	m.t.Helper()
	m.eventually(script, func() bool {
		_, err := m.try(script)
		return err == nil
	})
}

// unchanged checks that a script prints the same before and after f.
func (m *machine) unchanged(script string, f func()) {
	m.t.Helper()
	before := m.run(script)
	f()
	if m.run(script) != before {
		m.t.Fatal("the output has changed")
	}
}
