package ring

import (
	"log/slog"
	"testing"
)

func BenchmarkRingOwner(b *testing.B) {
	r := New(Config{Logger: slog.New(slog.DiscardHandler)})
	if _, err := r.Set(memberNames("catbird-", 10)); err != nil {
		b.Fatal(err)
	}
	const convo = "8a3f0c6e5b7d41929c4e1f2a3b4c5d6e"
	b.ReportAllocs()
	for b.Loop() {
		if _, ok := r.Table().Owner(convo); !ok {
			b.Fatal("no owner")
		}
	}
}
