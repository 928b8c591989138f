package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"catbird/router/admin"
)

// On a terminal, top updates its screen, outlasts a failure, and restores the terminal.
func TestTopOnATerminal(t *testing.T) {
	var samples atomic.Int32
	url := startFakeNode(t, "a", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/cluster" {
			_ = json.NewEncoder(w).Encode(admin.ClusterView{Node: "a", Members: []admin.Member{{Name: "a"}}})
		} else if n := samples.Add(1); n == 2 {
			http.Error(w, `{"error":"Unavailable","message":"gone for now"}`, http.StatusServiceUnavailable)
		} else {
			fmt.Fprintf(w, `{"seconds":1,"conversations":[{"id":"sample%d","requests":1}]}`, n)
		}
	})
	p := newTerminal(t, 80, 24)
	before, code := p.mode(), make(chan int, 1)
	go func() {
		code <- run([]string{"top", "--every=100ms", "--node=" + url}, streams{out: p.tty, err: p.tty, tty: p.tty.Name()}, func(int) {})
	}()
	for _, text := range []string{"Counting requests", enterScreen, "sample1", "Not counted: a: Unavailable: gone for now", "sample3"} {
		p.await(text)
	}
	p.press("q")
	p.await(leaveScreen)
	if c := <-code; c != exitOK || p.mode() != before {
		t.Errorf("exit code %d, terminal %+v, want %+v", c, p.mode(), before)
	}
}
