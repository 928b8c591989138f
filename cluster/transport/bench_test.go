package transport

import "testing"

// BenchmarkCall measures calls from 64 concurrent callers on 2 cores, with both nodes in this
// process.
func BenchmarkCall(b *testing.B) {
	owner := startNode(b, &fakeHandler{}, nil)
	client := newTestClient(b, nil)
	for name, r := range map[string]Request{"epoch": newEpochRequest("00aa"), "send1KiB": newSendRequest("x", 1024)} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			b.SetParallelism(32)
			b.RunParallel(func(pb *testing.PB) {
				ctx := b.Context()
				for pb.Next() {
					if _, err := client.Call(ctx, "b", owner.address, r); err != nil {
						b.Error(err)
						return
					}
				}
			})
		})
	}
}
