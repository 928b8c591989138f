package main

import (
	"io"
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/persistence"
	"catbird/router/admin"
)

func TestOutputsContainNoInvisibleCharacters(t *testing.T) {
	const invisible = "\u009b\u202e\u200b\x1b"
	const text = "before" + invisible + "after"
	cluster := snapshot{View: admin.ClusterView{Node: text}}
	for name, show := range map[string]func(*tool) error{
		"tail": func(t *tool) error {
			return t.printEvent(catbird.Event{Kind: catbird.EventEphemeral, ConvoID: text, Sender: text})
		},
		"convo":  func(t *tool) error { return write(t, persistence.Overview{ID: text}, writeOverview) },
		"actors": func(t *tool) error { return write(t, admin.ActorsPage{Cursor: text}, writeActors) },
		"smoke":  func(t *tool) error { return write(t, workload.SmokeReport{Convo: text}, writeSmokeReport) },
		"watch": func(t *tool) error {
			if t.json {
				return cluster.writeJSON(t.out)
			}
			_, err := io.WriteString(t.out, cluster.line()+strings.Join(cluster.frame(200, 24, false), "\n"))
			return err
		},
	} {
		for _, asJSON := range []bool{false, true} {
			var out strings.Builder
			if err := show(&tool{out: &out, json: asJSON}); err != nil {
				t.Fatal(err)
			}
			want := "before����after"
			if asJSON {
				want = `before\u009b\u202e\u200b\u001bafter`
			}
			if got := out.String(); strings.ContainsAny(got, invisible) || !strings.Contains(got, want) {
				t.Errorf("%s, JSON %v: got %+q, want %+q in it", name, asJSON, got, want)
			}
		}
	}
}
