package router

import (
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/router/xrpc"
)

func TestLongListsAreRefusedBeforeTheyAreBuilt(t *testing.T) {
	e := newEnv(t, limitFiles(1, 1))
	in := &putBackupInput{Revision: 1, Manifest: []byte{1}, UploadIDs: strings.Repeat("a ", 900_000)}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := e.rt.putBackup(nil, in)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; conversation.CodeOf(err) != conversation.MessageTooLarge || used > 1<<20 {
		t.Errorf("got %v after allocating %d bytes", err, used)
	}
	e.get(alice, "getReachable", slices.Repeat([]string{"dids", bob}, xrpc.MaxListLength+1)...).want(t, conversation.InvalidRequest)
}

func TestPublicStateCountsAsSeveralRequests(t *testing.T) {
	t.Parallel()
	now := time.Now()
	e := newEnv(t, func(c *Config) {
		c.RateLimit, c.RateBurst, c.Clock = 1, publicStateCost+1, func() time.Time { return now }
	})
	for _, want := range []conversation.Code{conversation.ConvoNotFound, conversation.ConvoNotFound, conversation.RateLimitExceeded} {
		e.get(alice, "getPublicState", "convoId", group, "epoch", "0").want(t, want)
	}
	now = now.Add((publicStateCost - 1) * time.Second)
	e.get(alice, "getConvos").want(t, conversation.RateLimitExceeded)
	now = now.Add(time.Second)
	e.get(alice, "getConvos").want(t, "")
}
