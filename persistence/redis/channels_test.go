package redis

import (
	"context"
	"sync"
	"testing"
	"time"
)

func TestChannelsAreUnusedOnlyWithoutReceivers(t *testing.T) {
	server, client, _ := startRedis(t, 5*time.Second)
	sender, receiver := NewChannels(client, "test"), NewChannels(client, "test")
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(timeout(t))
	defer cancel()
	connecting, connected := context.WithCancel(ctx)
	running.Go(func() { receiver.Run(ctx, func([]byte) {}, connected) })
	<-connecting.Done()

	both := []string{"a", "b"}
	if !sender.NoReceivers(ctx, both) {
		t.Error("NoReceivers = false before a receiver has joined, want true")
	}
	if err := receiver.Join(ctx, both[1:]); err != nil {
		t.Fatal(err)
	}
	if sender.NoReceivers(ctx, both) {
		t.Error("NoReceivers = true after a receiver has joined, want false")
	}
	server.Close()
	if sender.NoReceivers(ctx, both[:1]) {
		t.Error("NoReceivers = true without a response from Redis, want false")
	}
	if NewChannels(newClient(t, startCluster(t)), "test").NoReceivers(ctx, both) {
		t.Error("NoReceivers = true on a cluster, want false because other servers may have receivers")
	}
}
