package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strconv"
	"time"

	"github.com/centrifugal/centrifuge"

	"catbird/conversation"
	"catbird/events"
	"catbird/persistence"
	"catbird/router"
	"catbird/router/auth"
)

var ciphertext = bytes.Repeat([]byte{0x5a}, 1024)

type publisher func(convo string, row conversation.Row) error

// serve starts a server, prints its address and memory usage, and then runs commands until
// standard input is closed.
func serve() error {
	start := startCatbird
	if *side == "centrifuge" {
		start = startCentrifuge
	}
	handler, publish, err := start()
	if err != nil {
		return err
	}
	fmt.Println(httptest.NewServer(handler).Listener.Addr(), memory())
	row := conversation.Row{ID: "0195a7f0-2c1e-7b3a-8f00-5a1c9d2e4b6f", Sender: "did:plc:alice", Kind: conversation.KindApp, Ciphertext: ciphertext, At: time.Now()}
	for commands := bufio.NewScanner(os.Stdin); commands.Scan(); {
		if commands.Text() == "memory" {
			fmt.Println(memory())
			continue
		}
		for range *burst {
			row.Seq++
			for convo := range *connections / *members {
				if err := publish(strconv.Itoa(convo), row); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// memory returns the heap and stack bytes in use.
func memory() uint64 {
	runtime.GC()
	runtime.GC() // the second collection empties sync.Pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc + m.StackInuse
}

func convoOf(user string) string {
	n, _ := strconv.Atoi(user) // tokens are always numbers; see connect
	return strconv.Itoa(n / *members)
}

func startCentrifuge() (http.Handler, publisher, error) {
	node, err := centrifuge.New(centrifuge.Config{})
	if err != nil {
		return nil, nil, err
	}
	node.OnConnecting(func(_ context.Context, e centrifuge.ConnectEvent) (centrifuge.ConnectReply, error) {
		return centrifuge.ConnectReply{
			Credentials: &centrifuge.Credentials{UserID: e.Token}, Subscriptions: map[string]centrifuge.SubscribeOptions{convoOf(e.Token): {}},
		}, nil
	})
	// The buffers are as small as those of Catbird, and the JSON is the same.
	handler := centrifuge.NewWebsocketHandler(node, centrifuge.WebsocketConfig{ReadBufferSize: 512, UseWriteBufferPool: true})
	return handler, func(convo string, row conversation.Row) error {
		const frameHeader = 4
		_, err := node.Publish(convo, router.EncodeEvent(events.Event{Kind: events.Message, Convo: convo, Row: &row})[frameHeader:])
		return err
	}, node.Run()
}

func startCatbird() (http.Handler, publisher, error) {
	hub := events.New(events.Config{Store: fakeStore{}, Encode: router.EncodeEvent, Logger: slog.Default()})
	hub.Start()
	store := events.NewStore(fakeStore{}, hub)
	handler, err := router.New(router.Config{Store: store, Events: hub, Verifier: fakeVerifier{}, Dispatcher: struct{ router.Dispatcher }{}})
	return handler, func(convo string, row conversation.Row) error {
		_, err := store.Append(context.Background(), []*conversation.WriteBatch{{Convo: convo, Rev: row.Seq, Seq: row.Seq, Rows: []conversation.Row{row}}})
		return err
	}, err
}

// fakeStore is a store that accepts all appends and puts each user in one conversation.
type fakeStore struct{ persistence.Store }

func (fakeStore) Append(context.Context, []*conversation.WriteBatch) ([]persistence.AppendOutcome, error) {
	return []persistence.AppendOutcome{persistence.Appended}, nil
}

func (fakeStore) Backlog() time.Duration { return 0 }

func (fakeStore) Memberships(_ context.Context, users, _ []string) (out []persistence.Membership, _ error) {
	for _, user := range users {
		out = append(out, persistence.Membership{DID: user, Convo: convoOf(user)})
	}
	return out, nil
}

// fakeVerifier is a verifier that accepts every token and returns it as the caller's DID.
type fakeVerifier struct{ router.Verifier }

func (fakeVerifier) Verify(_ context.Context, token, _ string, _ func(auth.Caller) error) (auth.Caller, error) {
	return auth.Caller{DID: token}, nil
}

func (fakeVerifier) Origin(context.Context, string) (*persistence.TokenOrigin, error) {
	return &persistence.TokenOrigin{}, nil
}

func (fakeVerifier) CheckRevocation(context.Context, string, *persistence.TokenOrigin) error {
	return nil
}
