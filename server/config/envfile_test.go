package config

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"
)

func TestReadEnvFile(t *testing.T) {
	type vars = map[string]string
	path := filepath.Join(t.TempDir(), "catbird.env")
	if _, err := ReadEnvFile(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	for text, want := range map[string]vars{
		"":                             {},
		"# A=1\n; B=2\n  #C=3\nword\n": {},
		"A=1\nB=\nA=2":                 {"A": "2", "B": ""},
		"  A = b  c \t\r\nB=x=y\r\n":   {"A": "b  c", "B": "x=y"},
		"A=1 # not a comment":          {"A": "1 # not a comment"},
		"A=$HOME it's \"so\"":          {"A": `$HOME it's "so"`},
		"A=a\\\nb\\\\c\\ \nB=\\":       {"A": `ab\c `, "B": ""},
		"A=' a\\\n\"b' \nB=1":          {"A": " a\\\n\"b", "B": "1"},
		`A="a\"b\\c\$d\ne" 'f' g`:      {"A": `a"b\c$d\nefg`},
		"A=\"a\\\nb\nc\"\nB=\"open":    {"A": "ab\nc", "B": "open"},
		"# comment \\\nA=ü":            {"A": "ü"},
		"export A=1":                   {"export A": "1"},
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadEnvFile(path); err != nil || !maps.Equal(got, want) {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
}
