package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"catbird/conversation"
	"catbird/router/admin"
)

// lookupConcurrency limits how many conversations are looked up concurrently.
const lookupConcurrency = 4

// ownership returns the actual and the assigned owner of each conversation. It omits conversations
// that do not exist yet.
func (s *scenario) ownership(ctx context.Context, convos []string) (map[string]admin.Ownership, error) {
	nodes := s.cluster.Nodes()
	if len(nodes) == 0 {
		return nil, errors.New("no node runs")
	}
	node := s.cluster.Admin(nodes[0].Name)
	found := make([]*admin.Ownership, len(convos))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(lookupConcurrency)
	for i, convo := range convos {
		g.Go(func() error {
			o, err := node.Owner(ctx, convo)
			var refusal *admin.Error
			switch {
			case err == nil:
				found[i] = &o
			case errors.As(err, &refusal) && refusal.Code == string(conversation.ConvoNotFound):
			default:
				return fmt.Errorf("looking up the owner of a conversation: %w", err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	out := map[string]admin.Ownership{}
	for i, o := range found {
		if o != nil {
			out[convos[i]] = *o
		}
	}
	return out, nil
}

// owners returns the owner of each conversation that has one.
func (s *scenario) owners(ctx context.Context, convos []string) (map[string]string, error) {
	all, err := s.ownership(ctx, convos)
	out := map[string]string{}
	for convo, o := range all {
		if o.Claim != nil {
			out[convo] = o.Claim.Node
		}
	}
	return out, err
}

// simulatedConvos returns the conversations of the simulated clients.
func (s *scenario) simulatedConvos() (ids []string) {
	for _, g := range s.load.Groups() {
		ids = append(ids, g.ID)
	}
	return ids
}

func (s *scenario) ownedBy(ctx context.Context, node string) (owned []string, err error) {
	owners, err := s.owners(ctx, slices.Concat(s.replays, s.simulatedConvos()))
	for convo, name := range owners {
		if name == node {
			owned = append(owned, convo)
		}
	}
	return owned, err
}

// countShare returns how many conversations node should own, and how many of those it
// owns. Replayed conversations count only while they have an owner: they may be idle.
func (s *scenario) countShare(ctx context.Context, node string) (share, owned int, err error) {
	all, err := s.ownership(ctx, slices.Concat(s.replays, s.simulatedConvos()))
	for convo, o := range all {
		if o.ShouldOwn != node || o.Claim == nil && slices.Contains(s.replays, convo) {
			continue
		}
		share++
		if o.Claim != nil && o.Claim.Node == node {
			owned++
		}
	}
	return share, owned, err
}

// awaitOwners waits until each conversation of the simulated clients has an owner.
func (s *scenario) awaitOwners(ctx context.Context) error {
	ids := s.simulatedConvos()
	return await(ctx, "all conversations to have an owner", func(ctx context.Context) (bool, error) {
		owners, err := s.owners(ctx, ids)
		return len(owners) == len(ids), err
	})
}

// chooseNode returns the owner of convo, unless there is none or it is except. In that case it
// returns the node, other than except, that owns the most conversations.
func (s *scenario) chooseNode(ctx context.Context, convo, except string) (string, error) {
	owners, err := s.owners(ctx, append(s.simulatedConvos(), convo))
	if err != nil {
		return "", err
	}
	if node := owners[convo]; node != "" && node != except {
		return node, nil
	}
	owned := map[string]int{}
	for _, name := range owners {
		owned[name]++
	}
	best := ""
	for _, name := range s.cluster.names {
		if name != except && (best == "" || owned[name] > owned[best]) {
			best = name
		}
	}
	return best, nil
}
