package servers

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var errMissing = errors.New("frob is missing (apt-get install frob)")

// fakeApt replaces PATH with a directory in which apt-get runs script. It returns the file that
// records the arguments of each call.
func fakeApt(t *testing.T, script string) (calls string) {
	t.Helper()
	dir := t.TempDir()
	calls = filepath.Join(dir, "calls")
	text := "#!/bin/sh\necho \"$@\" >>" + calls + "\n" + script + "\n"
	if err := os.WriteFile(filepath.Join(dir, "apt-get"), []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	return calls
}

func TestNoMissingPackages(t *testing.T) {
	calls := fakeApt(t, "")
	if err := InstallPackages(t.Context(), &bytes.Buffer{}, nil, errMissing); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(calls); err == nil {
		t.Error("apt-get was called")
	}
}

func TestWithoutApt(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	if err := InstallPackages(t.Context(), &bytes.Buffer{}, []string{"frob"}, errMissing); err != errMissing {
		t.Errorf("got %v, want %v", err, errMissing)
	}
}

func TestInstallPackages(t *testing.T) {
	calls, log := fakeApt(t, ""), &bytes.Buffer{}
	err := InstallPackages(t.Context(), log, []string{"frob", "frob-dev"}, errMissing)
	if os.Geteuid() != 0 { // only root can install packages
		if err != errMissing {
			t.Errorf("got %v, want %v", err, errMissing)
		}
		return
	}
	got, _ := os.ReadFile(calls)
	if err != nil || string(got) != "-qq update\n-qq install --yes --no-install-recommends frob frob-dev\n" {
		t.Errorf("got error %v and apt-get calls %q, want update and install", err, got)
	}
	if !strings.Contains(log.String(), "installing frob frob-dev") {
		t.Errorf("the installation was not logged: %q", log)
	}
}

func TestInstallFails(t *testing.T) {
	fakeApt(t, "echo reading; echo no such package >&2; exit 100")
	err := InstallPackages(t.Context(), &bytes.Buffer{}, []string{"frob"}, errMissing)
	if !errors.Is(err, errMissing) {
		t.Fatalf("got %v, want %v", err, errMissing)
	}
	if os.Geteuid() == 0 && !strings.Contains(err.Error(), "no such package") {
		t.Errorf("the output of apt-get is missing: %v", err)
	}
}

func TestInstallIsCanceled(t *testing.T) {
	fakeApt(t, "")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := InstallPackages(ctx, &bytes.Buffer{}, []string{"frob"}, errMissing); !errors.Is(err, errMissing) {
		t.Errorf("got %v, want %v", err, errMissing)
	}
}
