package main

import (
	"bufio"
	"context"
	"io"
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/server/config"
	"catbird/test/harness"
)

func TestTail(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t))
	c := harness.Client(t, nil, n.URL)
	g := harness.NewAcceptedGroup(t, c, 2)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, w := io.Pipe()
	done := make(chan error, 1)
	go func() {
		cmd := tailCmd{accountFlags{URL: []string{n.URL}, JWTSecret: config.Secret(harness.Secret)}, g.Members[1]}
		done <- cmd.Run(ctx, &tool{streams: streams{out: w}})
		w.Close()
	}()
	lines := bufio.NewScanner(r)
	if !lines.Scan() || strings.TrimSpace(lines.Text()) != "ready" {
		t.Fatalf("the first line is %q", lines.Text())
	}
	if _, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("hello")}); err != nil {
		t.Fatal(err)
	}
	if want := "message   " + g.ID + " seq 1 epoch 0: app, 5 bytes from " + g.Members[0]; !lines.Scan() || lines.Text() != want {
		t.Errorf("the second line is %q, want %q", lines.Text(), want)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
