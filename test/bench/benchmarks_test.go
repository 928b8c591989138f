package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestSelectBenchmarks(t *testing.T) {
	for args, want := range map[string][]string{
		"ring send-one": {"ring", "send-one"},
		"send":          {"send-many", "send-one", "send-latency"},
		"growth":        {"growth-members", "growth-conversations", "growth-messages", "growth-chat"},
		"chat":          {"chat-one", "chat-sqlite", "chat-three", "chat-online"},
	} {
		selected, err := selectBenchmarks(strings.Fields(args))
		if err != nil || !slices.EqualFunc(selected, want, func(b benchmark, name string) bool { return b.name == name }) {
			t.Errorf("%s: got %v, %v; want %v", args, selected, err, want)
		}
	}
	for _, name := range []string{"", "P1", "sen"} {
		if _, err := selectBenchmarks([]string{name}); err == nil || !strings.Contains(err.Error(), "send-many") {
			t.Errorf("%q: got %v, want an error that lists the names", name, err)
		}
	}
}

func TestManualListsEveryBenchmark(t *testing.T) {
	manual, err := os.ReadFile("../../docs/performance.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range benchmarks {
		if row := fmt.Sprintf("| `%s` |", b.name); !strings.Contains(string(manual), row) {
			t.Errorf("docs/performance.md has no row that starts with %s", row)
		}
	}
}
