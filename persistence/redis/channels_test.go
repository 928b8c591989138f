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
	if !sender.Unused(ctx, both) {
		t.Error("in use before a receiver has joined")
	}
	if err := receiver.Join(ctx, both[1:]); err != nil {
		t.Fatal(err)
	}
	if sender.Unused(ctx, both) {
		t.Error("unused after a receiver has joined")
	}
	server.Close()
	if sender.Unused(ctx, both[:1]) {
		t.Error("unused without a response from Redis")
	}
	if NewChannels(newClient(t, startCluster(t)), "test").Unused(ctx, both) {
		t.Error("unused on a cluster, whose other servers may have receivers")
	}
}
