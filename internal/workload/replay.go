package workload

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/internal/workload/transcripts"
)

// replayConcurrency limits how many members of a recorded group make requests concurrently.
const replayConcurrency = 4

// Replay replays a recorded group of real MLS clients, with one simulated client per member.
// The service must let every member remove others, as MLS does (REMOVE_POLICY=member).
type Replay struct {
	group  *transcripts.Transcript
	api    *catbird.Client
	ledger *convoLedger

	// The expected state of the service after the steps so far.
	epoch, seq int64
	members    map[string]*membership
	used       map[string]bool // hashes of key packages
}

// membership is what a member of a recorded group may read.
type membership struct {
	active bool
	// first and last are the rows of the log that the member may read; 0, 0: none.
	first, last int64
	lastEpoch   int64
	unread      int64
}

// NewReplay returns a replay of group. To replay a group more than once on the same server, use
// [transcripts.Transcript.Unique]. Violations are reported to ledger.
func NewReplay(ledger *Ledger, api *catbird.Client, group *transcripts.Transcript) *Replay {
	r := &Replay{
		group: group, api: api, ledger: ledger.convo(group.GroupID, group.Steps[0].By),
		members: map[string]*membership{}, used: map[string]bool{},
	}
	for _, p := range group.Accounts {
		r.members[p.DID] = &membership{}
	}
	return r
}

// Play executes all steps in order. It calls before, if set, before each step, with the number
// of the step and the total; before may block.
func (r *Replay) Play(ctx context.Context, before func(ctx context.Context, step, total int) error) error {
	if err := r.forEachMember(ctx, r.publishKeyPackages); err != nil {
		return fmt.Errorf("group %s: %w", r.group.Name, err)
	}
	for i, s := range r.group.Steps {
		if before != nil {
			if err := before(ctx, i, len(r.group.Steps)); err != nil {
				return err
			}
		}
		if err := r.step(ctx, s); err != nil {
			return fmt.Errorf("group %s, step %d (%s by %s): %w", r.group.Name, i, s.Op, s.By, err)
		}
	}
	return nil
}

func (r *Replay) forEachMember(ctx context.Context, f func(context.Context, transcripts.Account) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(replayConcurrency)
	for _, p := range r.group.Accounts {
		g.Go(func() error {
			if err := f(ctx, p); err != nil {
				return fmt.Errorf("as %s: %w", p.DID, err)
			}
			return nil
		})
	}
	return g.Wait()
}

func (r *Replay) publishKeyPackages(ctx context.Context, p transcripts.Account) error {
	for _, k := range p.KeyPackages {
		in := catbird.PublishKeyPackage{KeyPackage: k.Data, CipherSuite: r.group.CipherSuite, IdempotencyKey: rand.Text()}
		if err := r.api.As(p.DID).PublishKeyPackage(ctx, in); err != nil {
			return err
		}
	}
	return nil
}

func (r *Replay) step(ctx context.Context, s transcripts.Step) error {
	if s.Op == transcripts.CreateConvo {
		return r.create(ctx, s)
	}
	in := request{op: Op(s.Op), as: r.api.As(s.By), exact: true, payload: s.Commit, epoch: s.EpochBefore, checkEpoch: true}
	epoch := s.EpochAfter
	switch s.Op {
	case transcripts.SendMessage:
		in.payload, in.epoch, epoch = s.Ciphertext, s.Epoch, s.Epoch
	case transcripts.AddMembers:
		in.dids, in.welcome = s.DIDs, s.Welcome
		for _, k := range s.KeyPackageHashes {
			in.keyPackages = append(in.keyPackages, catbird.KeyPackageHash{DID: k.DID, Hash: k.Hash})
		}
		if err := r.fetchKeyPackages(ctx, s); err != nil {
			return err
		}
	case transcripts.LeaveConvo:
		if s.TargetDID != "" {
			in.dids = []string{s.TargetDID}
		}
	}
	a, err := r.ledger.do(ctx, in)
	if catbird.NameOf(err) == conversation.NotAuthorized {
		return fmt.Errorf("%w (recorded groups need REMOVE_POLICY=member)", err)
	}
	if err != nil {
		return err
	}
	r.expect(s.By, string(s.Op)+": epoch", a.epoch, epoch)
	r.apply(s, epoch)
	if s.Op == transcripts.SendMessage {
		r.expect(s.By, "sendMessage: seq", a.seq, r.seq)
		r.expect(s.By, "sendMessage: has an id", a.id != "", true)
		return nil
	}
	if r.members[s.By].active { // every node must return the new epoch from now on
		now, err := r.api.As(s.By).GetEpoch(ctx, r.group.GroupID)
		if err != nil {
			return err
		}
		r.expect(s.By, "getEpoch", now, epoch)
	}
	if len(s.Welcome) > 0 {
		return r.join(ctx, s)
	}
	return nil
}

// apply records what a completed step means for the members.
func (r *Replay) apply(s transcripts.Step, epoch int64) {
	r.seq++
	r.epoch = epoch
	leaver := ""
	switch s.Op {
	case transcripts.AddMembers:
		for _, did := range s.DIDs {
			*r.members[did] = membership{active: true, first: r.seq}
		}
		for _, k := range s.KeyPackageHashes {
			r.used[k.Hash] = true
		}
	case transcripts.LeaveConvo:
		if leaver = s.TargetDID; leaver == "" {
			leaver = s.By
		}
	}
	for did, m := range r.members {
		if !m.active {
			continue
		}
		m.last, m.lastEpoch = r.seq, r.epoch
		if s.Op == transcripts.SendMessage && did != s.By {
			m.unread++
		}
	}
	if leaver != "" {
		r.members[leaver].active = false
	}
}

func (r *Replay) create(ctx context.Context, s transcripts.Step) error {
	in := catbird.CreateConvo{GroupID: r.group.GroupID, CipherSuite: r.group.CipherSuite, IdempotencyKey: rand.Text()}
	if s.EpochAfter != 0 {
		in.CurrentEpoch = &s.EpochAfter
	}
	convo, err := r.api.As(s.By).CreateConvo(ctx, in)
	if err != nil {
		return err
	}
	r.epoch, r.members[s.By].active, r.members[s.By].first = s.EpochAfter, true, 1
	r.expectConvo(s.By, &convo)
	r.expect(s.By, "createConvo: unread count", convo.UnreadCount, int64(0))
	return nil
}

// fetchKeyPackages fetches the key packages of the members to add, as a client does.
func (r *Replay) fetchKeyPackages(ctx context.Context, s transcripts.Step) error {
	if len(s.KeyPackageHashes) == 0 {
		return nil
	}
	got, err := r.api.As(s.By).GetKeyPackages(ctx, s.DIDs, r.group.CipherSuite)
	if err != nil {
		return err
	}
	r.expect(s.By, "getKeyPackages: missing", len(got.Missing), 0)
	r.expectKeyPackages(s.By, got.KeyPackages, s.DIDs)
	return nil
}

// expectKeyPackages checks that offered contains one published, unused key package of each owner.
func (r *Replay) expectKeyPackages(did string, offered []catbird.KeyPackage, owners []string) {
	var got []string
	for _, o := range offered {
		got = append(got, o.DID)
		published := slices.ContainsFunc(r.group.Accounts, func(a transcripts.Account) bool {
			return a.DID == o.DID && slices.ContainsFunc(a.KeyPackages, func(k transcripts.KeyPackage) bool {
				return k.SHA256 == o.Hash && bytes.Equal(k.Data, o.KeyPackage)
			})
		})
		r.expect(did, "getKeyPackages: an unused one of "+o.DID, published && !r.used[o.Hash], true)
		r.expect(did, "getKeyPackages: cipher suite", o.CipherSuite, r.group.CipherSuite)
	}
	r.expectDIDs(did, "getKeyPackages: accounts", got, owners)
}

// join fetches and confirms the welcome as each new member. The first member initially reports a
// failure, after which the welcome must be available again.
func (r *Replay) join(ctx context.Context, s transcripts.Step) error {
	var g errgroup.Group
	g.SetLimit(replayConcurrency)
	for i, did := range s.DIDs {
		g.Go(func() error {
			as := r.api.As(did)
			for _, success := range []bool{false, true} {
				if !success && i > 0 {
					continue
				}
				w, err := as.GetWelcome(ctx, r.group.GroupID)
				if err != nil {
					return fmt.Errorf("%s fetches the welcome: %w", did, err)
				}
				r.expectBytes(did, "getWelcome", w.Welcome, s.Welcome)
				r.expect(did, "getWelcome: convoId", w.ConvoID, r.group.GroupID)
				r.expect(did, "getWelcome: epoch", w.Epoch, r.epoch)
				r.expect(did, "getWelcome: seq", w.Seq, r.seq)
				in := catbird.ConfirmWelcome{ConvoID: r.group.GroupID, Success: success}
				if !success {
					in.ErrorDetails = "a test of retries"
				}
				confirmed, err := as.ConfirmWelcome(ctx, in)
				if err != nil {
					return fmt.Errorf("%s confirms the welcome: %w", did, err)
				}
				r.expect(did, "confirmWelcome", confirmed, true)
			}
			return as.AcceptConvo(ctx, r.group.GroupID)
		})
	}
	return g.Wait()
}

// Verify reads the group through api as every member, current or former, and reports to the
// ledger what differs from the recording. It may be called again, for example after a restart of
// the server. [Ledger.Verify] checks the log itself.
func (r *Replay) Verify(ctx context.Context, api *catbird.Client) error {
	var log []catbird.Message
	if err := r.ledger.readLog(ctx, api, 0, func(m *catbird.Message) { log = append(log, *m) }); err != nil {
		return fmt.Errorf("group %s: %w", r.group.Name, err)
	}
	r.members[r.ledger.reader].unread = 0 // the creator has just read everything
	if int64(len(log)) != r.seq {
		r.expect(r.ledger.reader, "getMessages: number of rows", int64(len(log)), r.seq)
		return nil // each member's view would repeat this finding
	}
	r.checkIDsAndTimes(log)
	err := r.forEachMember(ctx, func(ctx context.Context, p transcripts.Account) error {
		v := memberView{Replay: r, membership: r.members[p.DID], as: api.As(p.DID), did: p.DID}
		return errors.Join(v.verify(ctx, log), v.verifyKeyPackages(ctx, p))
	})
	if err != nil {
		return fmt.Errorf("group %s: %w", r.group.Name, err)
	}
	return nil
}

// checkIDsAndTimes checks that each row has its own id, and is not older than the previous row.
// The ledger knows ids and times only for messages, because responses to commits contain neither.
func (r *Replay) checkIDsAndTimes(log []catbird.Message) {
	seen := map[string]bool{"": true}
	for i, m := range log {
		row := fmt.Sprintf("getMessages, row %d", m.Seq)
		r.expect(r.ledger.reader, row+": has a unique id", !seen[m.ID], true)
		seen[m.ID] = true
		r.expect(r.ledger.reader, row+": is older than the previous row", i > 0 && m.CreatedAt.Before(log[i-1].CreatedAt), false)
	}
}

// expect reports a violation if a response to did is not as expected.
func (r *Replay) expect(did, what string, got, want any) {
	if got != want {
		r.ledger.report(WrongResponse, "%s as %s: %v, want %v", what, did, got, want)
	}
}

// expectBytes compares payloads without including them in the finding.
func (r *Replay) expectBytes(did, what string, got, want []byte) {
	if !bytes.Equal(got, want) {
		r.ledger.report(WrongResponse, "%s as %s: %d bytes that differ from the %d expected", what, did, len(got), len(want))
	}
}

// expectDIDs compares two lists of accounts, in any order.
func (r *Replay) expectDIDs(did, what string, got, want []string) {
	r.expect(did, what, fmt.Sprint(slices.Sorted(slices.Values(got))), fmt.Sprint(slices.Sorted(slices.Values(want))))
}

func (r *Replay) expectConvo(did string, got *catbird.Convo) {
	r.expect(did, "conversation: id", got.ID, r.group.GroupID)
	r.expect(did, "conversation: groupId", got.GroupID, r.group.GroupID)
	r.expect(did, "conversation: creator", got.Creator, r.ledger.reader)
	r.expect(did, "conversation: epoch", got.Epoch, r.epoch)
	r.expect(did, "conversation: cipher suite", got.CipherSuite, r.group.CipherSuite)
	var listed, active []string
	for member, m := range r.members {
		if m.active {
			active = append(active, member)
		}
	}
	for _, m := range got.Members {
		listed = append(listed, m.DID)
		r.expect(did, "conversation: joinedAt is missing or too early", m.JoinedAt.Before(got.CreatedAt) || m.JoinedAt.IsZero(), false)
	}
	r.expectDIDs(did, "conversation: members", listed, active)
}
