package main

import (
	"errors"
	"strings"
	"testing"
)

func TestNumbersAreDecimal(t *testing.T) {
	for _, args := range [][]string{{"flags", "set", "--rollout-percent=0x10"}, {"load", "--clients=0x10"}} {
		var out strings.Builder
		code := run(append(args, "--node=https://127.0.0.1:1"), streams{out: &out, err: &out}, func(int) {})
		if code != exitFailure || !strings.Contains(out.String(), "decimal") {
			t.Errorf("%v: exit code %d, output %q; want an error that asks for a decimal number", args, code, out.String())
		}
	}
}

func TestErrorsContainNoInvisibleCharacters(t *testing.T) {
	var out strings.Builder
	fail(&out, errors.New("a\u009b\u202eb"))
	if got, want := out.String(), "catbirdctl: error: a��b\n"; got != want {
		t.Errorf("got %+q, want %+q", got, want)
	}
}
