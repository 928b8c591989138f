// Package smalldisk runs a test with a small file system that it can fill to the last byte.
//
// The file system is a tmpfs in a mount namespace, so it needs Linux, but no privileges, and it cannot outlast the test.
package smalldisk

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

const (
	childEnv = "CATBIRD_TEST_SMALL_DISK"
	// Files is the number of inodes of a Disk.
	Files = 1024
)

// Disk is the path of a small file system.
type Disk string

// Run calls f with a new file system of size bytes. To enter the namespace, it starts the test binary again for
// only this test, so the test must do nothing but call Run.
func Run(t *testing.T, size int64, f func(t *testing.T, d Disk)) {
	t.Helper()
	if os.Getenv(childEnv) != "" {
		dir := t.TempDir()
		if err := mount(t, dir, size); err != nil {
			t.Skip(err)
		}
		f(t, Disk(dir))
		return
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := exec.CommandContext(t.Context(), self, "-test.v", "-test.timeout=10m", "-test.run="+pattern)
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), childEnv+"=1"), newNamespace()
	out, err := cmd.CombinedOutput()
	switch {
	case cmd.Process == nil, strings.Contains(string(out), "--- SKIP: "+t.Name()+" "):
		reason := fmt.Sprintf("%s NOT RUN: it needs Linux and the right to mount a tmpfs in a user namespace: %v\n%s", t.Name(), err, out)
		fmt.Fprintln(os.Stderr, reason)
		t.Skip(reason)
	case err != nil, !strings.Contains(string(out), "--- PASS: "+t.Name()+" "):
		t.Fatalf("%v\n%s", err, out)
	}
}

// Fill takes all free space, like another program that writes a log.
func (d Disk) Fill(t *testing.T) {
	t.Helper()
	f, err := os.OpenFile(d.filler(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	for block := make([]byte, 1<<20); err == nil; {
		_, err = f.Write(block)
	}
	if err := errors.Join(err, f.Close()); !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

// Free returns the space that Fill has taken.
func (d Disk) Free(t *testing.T) {
	t.Helper()
	if err := os.Remove(d.filler()); err != nil {
		t.Fatal(err)
	}
}

func (d Disk) filler() string { return filepath.Join(string(d), "filler") }
