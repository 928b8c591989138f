package workload

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/internal/ctxwait"
)

const (
	suite = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519" // of the recorded groups
	// createConcurrency limits how many conversations are created concurrently.
	createConcurrency = 64
)

// ErrStopped is returned if the run was stopped before the load started.
var ErrStopped = errors.New("stopped before the load started")

// Prepare creates the conversations, and sessions for the accounts of Config.DIDs. With Config.Chat, it
// also subscribes them. [Engine.Run] calls it.
func (e *Engine) Prepare(ctx context.Context) error {
	if e.chat != nil {
		if err := e.step(ctx, e.checkUploads); err != nil {
			return fmt.Errorf("workload: a chat sends files: %w", err)
		}
		if err := e.forEachAccount(ctx, e.register); err != nil {
			return fmt.Errorf("workload: register devices: %w", err)
		}
	}
	if err := e.createConvos(ctx); err != nil {
		return fmt.Errorf("workload: create the conversations: %w", err)
	}
	if e.chat != nil {
		connect := e.subscribe
		if e.isEveryday() {
			connect = e.openFirstApps
		}
		if err := connect(ctx); err != nil {
			return fmt.Errorf("workload: subscribe to events: %w", err)
		}
		return nil
	}
	if err := e.createSessions(ctx); err != nil {
		return fmt.Errorf("workload: create sessions: %w", err)
	}
	return nil
}

// checkUploads fails if the service has no store for files. It stores nothing: the conversation does not exist,
// so every other error is ignored.
func (e *Engine) checkUploads(ctx context.Context) error {
	in := catbird.CreateUpload{ConvoID: hex.EncodeToString(e.ledger.run[:]), Size: fileBytes, SHA256: hex.EncodeToString(make([]byte, sha256.Size))}
	if _, err := e.client.As(e.cfg.DIDs[0]).CreateUpload(ctx, in); catbird.NameOf(err) == conversation.UploadsDisabled {
		return err
	}
	return nil
}

func (e *Engine) createConvos(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(min(createConcurrency, e.cfg.Clients))
	for i := range e.cfg.Conversations {
		c := e.newConvo(i)
		e.convos = append(e.convos, c)
		g.Go(func() error {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if e.stopped() {
				return ErrStopped
			}
			if err := e.create(ctx, c); err != nil {
				return err
			}
			e.created.Add(1)
			return nil
		})
	}
	return g.Wait()
}

// createSessions makes one request for each account, so that the client creates the account's
// session. Real clients do this only once an hour, so it is not part of the load.
func (e *Engine) createSessions(ctx context.Context) error {
	if e.cfg.ServiceTokens {
		return nil
	}
	return e.forEachAccount(ctx, func(ctx context.Context, did string) error {
		_, err := e.client.As(did).GetConvosWithoutMembers(ctx, 1, "")
		return err
	})
}

// forEachAccount calls f concurrently for the accounts of Config.DIDs, until a call fails.
func (e *Engine) forEachAccount(ctx context.Context, f func(ctx context.Context, did string) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(min(createConcurrency, e.cfg.Clients))
	for _, did := range e.cfg.DIDs {
		g.Go(func() error {
			return e.step(ctx, func(ctx context.Context) error { return f(ctx, did) })
		})
	}
	return g.Wait()
}

// step runs one operation of the preparation within Config.Timeout, unless the run has ended. It repeats an operation
// that an overloaded node has refused, whatever Config.Attempts is.
func (e *Engine) step(ctx context.Context, f func(context.Context) error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if e.stopped() {
		return ErrStopped
	}
	ctx, cancel := context.WithTimeout(ctx, e.cfg.Timeout)
	defer cancel()
	for {
		if err := f(ctx); catbird.NameOf(err) != conversation.Overloaded || !ctxwait.Sleep(ctx, time.Second) {
			return err
		}
	}
}

// sendCreateConvo sends the createConvo request for c, with its own timeout.
func (e *Engine) sendCreateConvo(ctx context.Context, c *convo, in catbird.CreateConvo) (epoch int64, err error) {
	err = e.step(ctx, func(ctx context.Context) error {
		out, err := e.client.As(c.creator()).CreateConvo(ctx, in)
		if err == nil {
			epoch = out.Epoch
		}
		return err
	})
	return epoch, err
}

// newConvo returns conversation number i. Only its creator is a member so far.
func (e *Engine) newConvo(i int) *convo {
	// The ids begin with random bytes, like those of real groups, so that they are spread
	// over the indexes of the database. They end with the id of the run.
	first := rand.NewPCG(binary.BigEndian.Uint64(e.ledger.run[:]), uint64(i)).Uint64()
	c := &convo{index: uint32(i), group: append(binary.BigEndian.AppendUint64(nil, first), e.ledger.run[:]...)}
	c.ID = hex.EncodeToString(c.group)
	if n := len(e.cfg.DIDs); n > 0 {
		c.available = []string{}
		// Each pass through the accounts starts one later. Otherwise the same few accounts would create all
		// conversations, and exceed their limit of invitations.
		start := i*e.cfg.Members + i*e.cfg.Members/n
		for j := range min(n, e.maxMembers()) {
			c.available = append(c.available, e.cfg.DIDs[(start+j)%n])
		}
	}
	for range e.cfg.Members {
		did, _ := c.takeNewcomer(e.maxMembers())
		c.Members = append(c.Members, did)
	}
	c.ledger = e.ledger.convo(c.ID, c.Members[0])
	if e.cfg.Members >= minSilentMembers && i < maxSilentConvos && !e.cfg.Chat {
		c.ledger.silent = c.Members[1]
	}
	if e.cfg.Members >= minSilentMembers && (e.cfg.Chat || e.cfg.Mix[UpdateRead] > 0) {
		c.ledger.marks.did = c.Members[2]
	}
	c.join(c.Members[0], 0)
	if e.cfg.Uncoordinated {
		for range e.cfg.Members {
			did, _ := c.takeNewcomer(e.maxMembers())
			c.guests = append(c.guests, did)
		}
	}
	return c
}

// minMembers and maxMembers limit the size of a conversation.
func (e *Engine) minMembers() int { return max(e.cfg.Members/2, 1) }

func (e *Engine) maxMembers() int { return min(max(2*e.cfg.Members, e.cfg.Members+2), MaxMembers) }

// create creates c with its founders, in several steps if the API does not accept all of them in
// one request.
func (e *Engine) create(ctx context.Context, c *convo) error {
	if e.chat != nil {
		return e.createProtected(ctx, c)
	}
	others := c.Members[1:]
	first := others[:min(len(others), conversation.MaxInitialMembers)]
	in := catbird.CreateConvo{GroupID: c.ID, CipherSuite: suite, InitialMembers: first, IdempotencyKey: "create"}
	var serial uint32
	var before position
	if e.cfg.Payload == MLS { // the group starts with the commit that adds them
		in.Commit, in.Welcome = e.payloads.commit(rand.New(rand.NewPCG(0, 0)), c.group, 0), e.payloads.welcome
		serial, before = c.ledger.begin(Commit, c.creator(), 0, in.Commit, false)
	}
	epoch, err := e.sendCreateConvo(ctx, c, in)
	if err != nil {
		return err
	}
	if e.cfg.Payload == MLS {
		c.ledger.recordResponse(serial, before, ack{seq: 1, epoch: epoch}, nil, false)
	}
	for _, did := range first {
		c.join(did, 0)
	}
	for others = others[len(first):]; len(others) > 0; {
		some := others[:min(len(others), conversation.MaxAddMembers)]
		others = others[len(some):]
		err := e.step(ctx, func(ctx context.Context) error {
			m := c.acquireCreator()
			defer c.release(m)
			var o Operation
			e.add(ctx, rand.New(rand.NewPCG(0, 0)), c, m, some, &o)
			return o.Err
		})
		if err != nil {
			return fmt.Errorf("add members: %w", err)
		}
	}
	// The first request to a conversation loads it into the memory of a node. That is not
	// part of the load.
	return e.step(ctx, func(ctx context.Context) error {
		read := Operation{Op: GetEpoch}
		e.getEpoch(ctx, rand.New(rand.NewPCG(e.cfg.Seed, uint64(c.index))), c, &read)
		return read.Err
	})
}
