package mutations

import (
	"crypto/rand"
	"encoding/hex"
	"log/slog"
	"testing"
	"time"
	"uuid"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/postgres"
	"catbird/test/fakestore"
	"catbird/test/linearizability"
	"catbird/test/servers"
)

const (
	alice = "did:plc:alice"
	bob   = "did:plc:bob"
)

// database is a store and a function that reads the whole log of a conversation.
type database struct {
	store
	log func(t testing.TB, convo string) []linearizability.Row
}

func inMemory(testing.TB) database {
	s := fakestore.New()
	return database{s, func(_ testing.TB, convo string) (rows []linearizability.Row) {
		for _, r := range s.Log(convo) {
			rows = append(rows, linearizability.Row{ID: r.ID, Kind: r.Kind, Sender: r.Sender, Epoch: r.Epoch, Seq: r.Seq, Payload: string(r.Ciphertext)})
		}
		return rows
	}}
}

func onPostgres(t testing.TB) database {
	t.Helper()
	s, err := postgres.Open(t.Context(), postgres.Config{
		URL: servers.Postgres(t), Logger: slog.New(slog.DiscardHandler), MaxConnections: 12,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	if err := s.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	return database{s, func(t testing.TB, convo string) (rows []linearizability.Row) {
		page, err := s.Messages(t.Context(), persistence.MessagesQuery{Convo: convo, Caller: alice, Limit: 100})
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range page.Messages {
			rows = append(rows, linearizability.Row{ID: m.ID, Kind: m.Kind, Sender: m.Sender, Epoch: m.Epoch, Seq: m.Seq, Payload: string(m.Ciphertext)})
		}
		return rows
	}}
}

// create creates a conversation of alice and bob and returns its id.
func (d database) create(t testing.TB) string {
	t.Helper()
	id := make([]byte, 16)
	rand.Read(id) // never fails
	r := &conversation.Request{ID: newID(), Convo: hex.EncodeToString(id), Caller: alice}
	c := conversation.CreateConvo{Creator: alice, InitialMembers: []string{bob}, CipherSuite: "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"}
	env := conversation.Env{Now: time.Now().UTC().Truncate(time.Microsecond), Policy: conversation.DefaultPolicy()}
	_, batch, err := c.Create(env, r)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := d.Create(t.Context(), persistence.CreateRequest{Request: r, Convo: c, Batch: batch}); err != nil {
		t.Fatal(err)
	}
	return r.Convo
}

func newID() string { return uuid.NewV7().String() }
