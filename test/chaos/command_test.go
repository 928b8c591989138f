package main

import (
	"bytes"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"catbird/test/faults"
)

func TestInvalidFlags(t *testing.T) {
	for _, test := range []struct{ flag, want string }{
		{"--seed=seven", "seed"},
		{"--seconds=-1", "seconds"},
		{"--conversations=0", "conversations"},
		{"--only=freeze,earthquake", `unknown kind "earthquake"`},
		{"--no-such-flag", "unknown flag"},
	} {
		var out, errOut bytes.Buffer
		if code := execute([]string{test.flag, "--dir=" + t.TempDir()}, &out, &errOut); code != 2 || !strings.Contains(errOut.String(), test.want) {
			t.Errorf("%s: exit code %d and %q, want 2 and %q", test.flag, code, errOut.String(), test.want)
		}
	}
}

func TestOptions(t *testing.T) {
	t.Setenv("CHAOS_SECONDS", "30")
	t.Setenv("CHAOS_SEED", "7")
	t.Setenv("CHAOS_ONLY", "freeze,kill")
	opt, err := parse([]string{"--conversations=3"}, io.Discard, io.Discard)
	if err != nil || opt.Seed != 7 || opt.Seconds != 30 || opt.Conversations != 3 || !slices.Equal(opt.Only, []faults.Kind{faults.Freeze, faults.Crash}) {
		t.Errorf("parse = %+v, %v; want the values from the environment and the flag", opt, err)
	}
	if !strings.HasSuffix(filepath.Base(opt.Dir), "-7") {
		t.Errorf("the directory %s of the report does not contain the seed", opt.Dir)
	}
	t.Setenv("CHAOS_SEED", "0")
	first, err1 := parse(nil, io.Discard, io.Discard)
	second, err2 := parse(nil, io.Discard, io.Discard)
	if err1 != nil || err2 != nil || first.Seed == second.Seed {
		t.Errorf("got seeds %d and %d, want different seeds: %v, %v", first.Seed, second.Seed, err1, err2)
	}
}
