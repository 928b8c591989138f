package erasure

import (
	"context"
	"fmt"
	"slices"
	"time"
	"uuid"

	"catbird/conversation"
	"catbird/persistence"
)

// step is a part of an erasure. run does a bounded amount of it, and reports whether it is complete.
type step struct {
	name string // stored in the database
	run  func(*Eraser, context.Context, *persistence.Erasure) (complete bool, err error)
}

var steps = []step{
	{"sessions", (*Eraser).endSessions},
	{"devices", (*Eraser).removeDevices},
	{"leave", (*Eraser).leaveConvos},
	{"conversations", (*Eraser).eraseConvo},
	{"rows", (*Eraser).eraseRows},
}

// step advances job, and reports whether the account is erased. An unknown step starts from the beginning.
func (e *Eraser) step(ctx context.Context, job *persistence.Erasure) (finished bool, err error) {
	i := max(0, slices.IndexFunc(steps, func(s step) bool { return s.name == job.Step }))
	job.Step = steps[i].name
	if complete, err := steps[i].run(e, ctx, job); err != nil || !complete {
		return false, err
	}
	if i == len(steps)-1 {
		return true, nil
	}
	job.Step, job.Position, job.Seq = steps[i+1].name, "", 0
	return false, nil
}

// endSessions revokes the tokens from before the request. Tokens state their time in whole seconds, so it
// then waits for the next second, from which new tokens are valid.
func (e *Eraser) endSessions(ctx context.Context, job *persistence.Erasure) (bool, error) {
	until := job.RequestedAt.Unix()
	if err := e.cfg.Store.RevokeTokens(ctx, job.Account, until); err != nil {
		return false, err
	}
	if _, err := e.cfg.Store.DeleteAccessTokens(ctx, job.Account, nil); err != nil {
		return false, err
	}
	select {
	case <-time.After(min(time.Until(time.Unix(until+1, 0)), time.Second)):
		return true, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

// removeDevices removes one device. The record of its removal keeps it from registering again.
func (e *Eraser) removeDevices(ctx context.Context, job *persistence.Erasure) (bool, error) {
	devices, err := e.cfg.Store.AccountRecords(ctx, job.Account, persistence.RecordDevice, "", 1)
	if err != nil || len(devices) == 0 {
		return true, err
	}
	_, err = e.cfg.Store.RemoveDevice(ctx, devices[0].DID, devices[0].Device)
	return false, err
}

// leaveConvos leaves the next conversations, so that none waits for the messages of another to be erased.
func (e *Eraser) leaveConvos(ctx context.Context, job *persistence.Erasure) (bool, error) {
	memberships, err := e.cfg.Store.AccountRecords(ctx, job.Account, persistence.RecordMembership, job.Position, convoBatch)
	if err != nil {
		return false, err
	}
	for i := range memberships {
		m := &memberships[i]
		if m.Until.IsZero() {
			if err := e.leave(ctx, m); err != nil {
				return false, err
			}
		}
		job.Position = m.Key
	}
	return len(memberships) < convoBatch, nil
}

// leave sends the same command as a client, so roles pass on and the other members remove the keys.
func (e *Eraser) leave(ctx context.Context, m *persistence.Record) error {
	_, err := e.cfg.Dispatcher.Execute(ctx, &conversation.Request{ID: uuid.NewV7().String(), Convo: m.Convo, Caller: m.DID, Command: conversation.Leave{}})
	if err != nil {
		return fmt.Errorf("leave conversation %s: %w", m.Convo, err)
	}
	return nil
}

// eraseConvo works on the account's first membership, whose row goes last.
func (e *Eraser) eraseConvo(ctx context.Context, job *persistence.Erasure) (bool, error) {
	store := e.cfg.Store
	memberships, err := store.AccountRecords(ctx, job.Account, persistence.RecordMembership, "", 1)
	if err != nil || len(memberships) == 0 {
		return true, err
	}
	m := &memberships[0]
	if job.Position != m.Key {
		job.Position, job.Seq = m.Key, 0
	}
	if m.Until.IsZero() { // somebody has added the account since it left
		return false, e.leave(ctx, m)
	}
	if job.Seq <= m.Number {
		r := persistence.SentRange{Convo: m.Convo, Sender: m.DID, From: job.Seq, To: job.Seq + persistence.SentWindow}
		job.Seq = r.To
		return false, store.EraseMessages(ctx, r)
	}
	// If nobody else was ever a member, the whole conversation goes.
	more, err := store.PurgeConvo(ctx, persistence.Purge{Convo: m.Convo, Kept: persistence.Forever, Erased: m.DID, Limit: rowBatch})
	if err != nil || more {
		return false, err
	}
	return false, store.ForgetMember(ctx, m.Convo, m.DID)
}

// eraseRows deletes what belongs to no conversation.
func (e *Eraser) eraseRows(ctx context.Context, job *persistence.Erasure) (bool, error) {
	more, err := e.cfg.Store.EraseAccountRows(ctx, job.Account, rowBatch)
	if err == nil {
		e.cfg.Released(ctx, job.Account)
	}
	return !more, err
}
