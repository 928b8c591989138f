package events

import (
	"log/slog"
	"testing"

	"catbird/conversation"
	"catbird/persistence/redis"
	"catbird/test/servers"
)

// BenchmarkPublish measures what a message of 1 KiB costs a node if nobody is subscribed.
func BenchmarkPublish(b *testing.B) {
	fakeConn, err := redis.New(redis.Config{URL: servers.Redis(b), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	defer fakeConn.Close()
	h := New(Config{Channels: redis.NewChannels(fakeConn, "bench"), Logger: slog.New(slog.DiscardHandler)})
	s := NewStore(nil, h)
	wb := &conversation.WriteBatch{Convo: group, Rev: 1, Seq: 1, Rows: []conversation.Row{
		{ID: "0197a3e5-0000-7000-8000-000000000000", Sender: alice, Kind: conversation.KindApp, Seq: 1, Ciphertext: make([]byte, 1024)},
	}}
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		s.publish(wb)
		if n%64 == 63 {
			h.publisher.publish(b.Context())
		}
	}
}
