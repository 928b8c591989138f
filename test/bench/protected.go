package main

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"catbird/actor"
	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/internal/ctxwait"
	"catbird/mls/mlstest"
	"catbird/persistence"
	"catbird/test/fakestore"
)

const mlsSuite = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"

// mlsConvo is a conversation of ten accounts with the commits that build its MLS group: the first
// creates it, and each of the others is an external commit of the next account.
type mlsConvo struct {
	id      string
	members []string
	commits []conversation.Commit
	message []byte // a PrivateMessage of 1 KiB for the last epoch
}

func newMLSConvo(protected bool) *mlsConvo {
	id := uuid.New()
	c := &mlsConvo{id: hex.EncodeToString(id[:])}
	for i := range 10 {
		c.members = append(c.members, fmt.Sprintf("did:plc:%.23s%d", c.id, i))
	}
	var first mlstest.Change
	if protected {
		first.Extensions = conversation.Roles{Admins: c.members[:1], Deviceless: c.members[1:]}.Extensions()
	}
	var commit *mlstest.Commit
	for i, did := range c.members {
		device := mlstest.NewClient(1, did+"#phone", conversation.ExtensionRoles)
		if i == 0 {
			commit = mlstest.NewGroup(id[:], device).Commit(device, first)
		} else {
			commit = commit.Next.ExternalCommit(device, mlstest.Change{})
		}
		c.commits = append(c.commits, conversation.Commit{Commit: commit.Message, GroupInfo: commit.Next.GroupInfo(i == 0 || !protected)})
	}
	header := binary.BigEndian.AppendUint64(append([]byte{0, 1, 0, 2}, mlstest.Vector(id[:])...), commit.Next.Epoch)
	c.message = slices.Concat(header, []byte{byte(conversation.ContentApplication)}, kibibyte)[:len(kibibyte)]
	return c
}

// create stores the conversation through the API.
func (c *mlsConvo) create(ctx context.Context, api *catbird.Client) error {
	_, err := api.As(c.members[0]).CreateConvo(ctx, catbird.CreateConvo{
		GroupID: c.id, CipherSuite: mlsSuite, InitialMembers: c.members[1:], Commit: c.commits[0].Commit, GroupInfo: c.commits[0].GroupInfo,
	})
	for i := 1; i < len(c.members) && err == nil; i++ {
		member := api.As(c.members[i])
		if err = member.AcceptConvo(ctx, c.id); err == nil {
			_, err = member.Commit(ctx, catbird.SubmitCommit{ConvoID: c.id, Commit: c.commits[i].Commit, GroupInfo: c.commits[i].GroupInfo})
		}
	}
	return err
}

// protectedSend measures sendMessage in protected and in plain conversations of one node.
func (s *suite) protectedSend(ctx context.Context) (results []result, err error) {
	defer runtime.KeepAlive(make([]byte, serverBallast))
	n, err := startLocalNode(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, n.close()) }()
	var sides []side
	var work errgroup.Group
	work.SetLimit(16)
	for _, protected := range []bool{true, false} {
		convos := make([]*mlsConvo, 100)
		for i := range convos {
			convos[i] = newMLSConvo(protected)
			work.Go(func() error { return convos[i].create(ctx, n.api) })
		}
		sides = append(sides, sendOverHTTP(n.api, convos))
	}
	if err := work.Wait(); err != nil {
		return nil, err
	}
	all, err := s.alternate(ctx, sides...)
	if err != nil {
		return nil, err
	}
	return []result{compare("sendMessage, 100 conversations of 10, protected / plain", .95, all[0], all[1])}, nil
}

// sendOverHTTP returns a side with 64 clients that send to the conversations in turn.
func sendOverHTTP(api *catbird.Client, convos []*mlsConvo) side {
	return func(ctx context.Context, d time.Duration) (sample, error) {
		var sent atomic.Int64
		var clients errgroup.Group
		start := time.Now()
		for range 64 {
			clients.Go(func() (err error) {
				for err == nil && time.Since(start) < d {
					i := int(sent.Add(1))
					c := convos[i%len(convos)]
					_, err = api.As(c.members[i/len(convos)%len(c.members)]).SendMessage(ctx, catbird.SendMessage{
						ConvoID: c.id, Epoch: int64(len(c.commits)), Ciphertext: c.message, IdempotencyKey: uuid.NewString(),
					})
				}
				return err
			})
		}
		err := clients.Wait()
		return sample{rate: float64(sent.Load()) / time.Since(start).Seconds()}, err
	}
}

// protectedMemory measures idle actors of protected and of plain conversations after a commit.
func (s *suite) protectedMemory(ctx context.Context) ([]result, error) {
	n := min(s.Actors, 1000)
	ours, err := memoryAfterCommits(ctx, n, true)
	if err != nil {
		return nil, err
	}
	plain, err := memoryAfterCommits(ctx, n, false)
	if err != nil {
		return nil, err
	}
	return []result{{
		Name: "memory of an idle conversation of 10 after a commit, protected / plain", Target: "<= 1.2", Ratio: ours / plain, Met: ours/plain <= 1.2,
		Catbird: fmt.Sprintf("%.0f B", ours), Baseline: fmt.Sprintf("%.0f B", plain), Notes: fmt.Sprintf("%d actors", n),
	}}, nil
}

// memoryAfterCommits returns the bytes that releasing one of n idle actors frees. Groups are evicted
// after a second instead of a minute.
func memoryAfterCommits(ctx context.Context, n int, protected bool) (float64, error) {
	store := fakestore.New()
	store.DiscardHistory()
	if err := store.StartSession(ctx, persistence.Session{ID: "bench"}); err != nil {
		return 0, err
	}
	r := actor.NewRegistry(actor.Config{
		Store: store, Sessions: fixedSession{&trustedSession{"bench"}}, Logger: discardLogger, GroupIdleTimeout: time.Second,
	})
	defer r.Kill()
	for range n {
		if err := newMLSConvo(protected).commitThrough(ctx, store, r); err != nil {
			return 0, err
		}
	}
	ctxwait.Sleep(ctx, 2*time.Second)
	active, before := r.Active(), liveHeap()
	if err := r.ReleaseWhere(ctx, func(string) bool { return true }); err != nil || active != n {
		return 0, errors.Join(err, fmt.Errorf("release %d of %d actors", active, n))
	}
	return (float64(before) - float64(liveHeap())) / float64(n), nil
}

// commitThrough stores the conversation with members who have accepted, and commits through its actor.
func (c *mlsConvo) commitThrough(ctx context.Context, store *fakestore.Store, r *actor.Registry) error {
	creation := conversation.CreateConvo{
		Creator: c.members[0], CipherSuite: mlsSuite, InitialMembers: c.members[1:], Commit: c.commits[0].Commit, GroupInfo: c.commits[0].GroupInfo,
	}
	request := &conversation.Request{ID: uuid.NewString(), Convo: c.id, Caller: creation.Creator}
	_, batch, err := creation.Create(conversation.Env{Now: time.Now(), Policy: conversation.DefaultPolicy()}, request)
	if err != nil {
		return err
	}
	for i := range batch.Members {
		batch.Members[i].AddedBy = batch.Members[i].DID
	}
	_, _, err = store.Create(ctx, persistence.CreateRequest{Request: request, Convo: creation, Batch: batch})
	for i := 1; i < len(c.members) && err == nil; i++ {
		_, err = r.Execute(ctx, &conversation.Request{ID: uuid.NewString(), Convo: c.id, Caller: c.members[i], Command: c.commits[i]})
	}
	return err
}
