package harness

import (
	"context"
	"fmt"
	"testing"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
)

// Group is a conversation that a test has created.
type Group = workload.Group

// DID returns the DID of account n. Tests that share a database use different prefixes.
func DID(prefix string, n int) string { return fmt.Sprintf("did:plc:%s%d", prefix, n) }

// NewGroup creates a conversation of n members at epoch 0.
func NewGroup(t testing.TB, c *catbird.Client, n int) *Group {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), DefaultTimeout)
	defer cancel()
	g, err := workload.CreateGroup(ctx, c, n)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// NewAcceptedGroup is [NewGroup] with members who have accepted the conversation.
func NewAcceptedGroup(t testing.TB, c *catbird.Client, n int) *Group {
	t.Helper()
	g := NewGroup(t, c, n)
	if err := g.Accept(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	return g
}

// NewGroups creates several conversations.
func NewGroups(t testing.TB, c *catbird.Client, groups, members int) []*Group {
	t.Helper()
	out := make([]*Group, groups)
	for i := range out {
		out[i] = NewGroup(t, c, members)
	}
	return out
}

// ReadLog returns all messages that did can read, oldest first.
func ReadLog(t testing.TB, c *catbird.Client, convo, did string) []catbird.Message {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), DefaultTimeout)
	defer cancel()
	var log []catbird.Message
	since := int64(0)
	for {
		page, err := c.As(did).GetMessages(ctx, catbird.GetMessages{ConvoID: convo, Limit: 100, SinceSeq: &since})
		if err != nil {
			t.Fatalf("read the log of %s: %v", convo, err)
		}
		log = append(log, page.Messages...)
		if len(page.Messages) == 0 {
			return log
		}
		if since = page.Messages[len(page.Messages)-1].Seq; since >= page.LastSeq {
			return log
		}
	}
}

// Unread returns did's unread count in convo.
func Unread(t testing.TB, c *catbird.Client, convo, did string) int64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), DefaultTimeout)
	defer cancel()
	cursor := ""
	for {
		page, err := c.As(did).GetConvosWithoutMembers(ctx, 100, cursor)
		if err != nil {
			t.Fatalf("list the conversations of %s: %v", did, err)
		}
		for _, v := range page.Conversations {
			if v.ID == convo {
				return v.UnreadCount
			}
		}
		if cursor = page.Cursor; cursor == "" {
			t.Fatalf("%s is not in conversation %s", did, convo)
		}
	}
}
