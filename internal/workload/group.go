package workload

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
)

// Group is a conversation with the members that it was created with, the creator first.
type Group struct {
	ID      string
	Members []string
}

// CreateGroup creates a conversation of new accounts.
func CreateGroup(ctx context.Context, api *catbird.Client, members int) (*Group, error) {
	var id [16]byte
	_, _ = rand.Read(id[:]) // never fails
	g := &Group{ID: hex.EncodeToString(id[:])}
	for i := range members {
		g.Members = append(g.Members, fmt.Sprintf("did:plc:%s%d", g.ID[:8], i))
	}
	return g, g.Create(ctx, api)
}

// Create creates the conversation.
func (g *Group) Create(ctx context.Context, api *catbird.Client) error {
	_, err := api.As(g.Members[0]).CreateConvo(ctx, catbird.CreateConvo{
		GroupID: g.ID, CipherSuite: suite, InitialMembers: g.Members[1:], IdempotencyKey: "create",
	})
	if err != nil {
		return fmt.Errorf("create a conversation: %w", err)
	}
	return nil
}

// Accept accepts the conversation on behalf of all members, so that they receive its events.
func (g *Group) Accept(ctx context.Context, api *catbird.Client) error {
	for _, did := range g.Members[1:] {
		if err := api.As(did).AcceptConvo(ctx, g.ID); err != nil {
			return fmt.Errorf("accept a conversation: %w", err)
		}
	}
	return nil
}

// SendMessage sends a new message to g as did, for epoch, and records its outcome.
func (l *Ledger) SendMessage(ctx context.Context, api *catbird.Client, g *Group, did string, epoch int64) (catbird.SendResult, error) {
	return l.SendPayload(ctx, api, g, did, epoch, nil)
}

// SendPayload is SendMessage with a message that begins with payload.
func (l *Ledger) SendPayload(ctx context.Context, api *catbird.Client, g *Group, did string, epoch int64, payload []byte) (catbird.SendResult, error) {
	a, err := l.convo(g.ID, g.Members[0]).do(ctx, request{
		op: SendMessage, as: api.As(did), epoch: epoch, payload: append(append([]byte{0xff}, payload...), make([]byte, identityBytes)...),
	})
	return catbird.SendResult{MessageID: a.id, Seq: a.seq, Epoch: a.epoch, ReceivedAt: a.at}, err
}

// Commit commits to g as did, at its current epoch, records the outcome and returns the new epoch.
// If dids are given, the commit adds them.
func (l *Ledger) Commit(ctx context.Context, api *catbird.Client, g *Group, did string, dids ...string) (epoch int64, err error) {
	r := request{op: Commit, as: api.As(did), payload: append([]byte{0xff}, make([]byte, identityBytes)...), dids: dids}
	if len(dids) > 0 {
		r.op = AddMembers
	}
	a, err := l.convo(g.ID, g.Members[0]).do(ctx, r)
	return a.epoch, err
}

// SendToEach sends one message to each conversation in ids, or to all if ids is empty, and returns
// when all are acknowledged or have failed.
func (e *Engine) SendToEach(ctx context.Context, ids ...string) error {
	var g errgroup.Group
	for _, c := range e.convos {
		if len(ids) > 0 && !slices.Contains(ids, c.ID) {
			continue
		}
		g.Go(func() error {
			for epoch := c.ledger.position().epoch; ; {
				_, err := e.ledger.SendMessage(ctx, e.client, &c.Group, c.creator(), epoch)
				current, conflict := currentEpoch(err)
				if !conflict || current <= epoch { // a correct refusal names a later epoch
					return err
				}
				epoch = current
			}
		})
	}
	return g.Wait()
}
