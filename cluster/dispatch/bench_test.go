package dispatch_test

import (
	"fmt"
	"sync/atomic"
	"testing"

	"catbird/conversation"
)

// BenchmarkEpoch reads the epoch on the owner, as the router and other nodes do.
func BenchmarkEpoch(b *testing.B) {
	tc := newCluster(b)
	n := tc.startNode("a", nodeOptions{flags: actorsOn, quiet: true})
	if _, err := n.try(request(convo, alice, send(0))); err != nil {
		b.Fatal(err)
	}
	b.Run("Epoch", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, err := n.dispatcher.Epoch(b.Context(), convo, alice); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("TryEpoch", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, ok := n.dispatcher.TryEpoch(convo, alice); !ok {
				b.Fatal("not answered from memory")
			}
		}
	})
}

// BenchmarkExecute sends small messages to 100 conversations from 64 goroutines, through
// actors and directly.
func BenchmarkExecute(b *testing.B) {
	for name, s := range map[string]nodeOptions{"Actors": {flags: actorsOn, quiet: true}, "Direct": {flags: actorsOff, quiet: true}} {
		b.Run(name, func(b *testing.B) {
			tc := newCluster(b)
			tc.store.DiscardHistory()
			n := tc.startNode("a", s)
			for i := range 100 {
				tc.store.Seed(convoID(i), alice)
			}
			var next atomic.Int64
			b.ReportAllocs()
			b.SetParallelism(32)
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					i := int(next.Add(1))
					r := &conversation.Request{ID: fmt.Sprint("id", i), Convo: convoID(i % 100), Caller: alice, Command: send(0)}
					if _, err := n.try(r); err != nil {
						b.Error(err)
					}
				}
			})
		})
	}
}
