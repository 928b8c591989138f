package events

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

func TestMemberRemovedByTheLegacyServerReceivesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, a, b := newEnv(t), &fakeConn{}, &fakeConn{}
		defer e.stop()
		defer e.subscribe(alice, a).Close()
		defer e.subscribe(bob, b).Close()
		delete(e.db.members, bob)
		e.db.epoch++
		e.s.publish(e.db.write())
		time.Sleep(2 * gapTimeout)
		e.s.publish(e.db.write())
		wantEvents(t, a, "ready convo changed:6 message:7")
		wantEvents(t, b, "ready convo")
	})
}

func TestAcceptanceOvertakesAMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, b := newEnv(t), &fakeConn{}
		defer e.stop()
		e.db.invited = bob
		defer e.subscribe(alice, &fakeConn{}).Close()
		late := e.db.write()
		defer e.subscribe(bob, b).Close()
		e.db.invited = ""
		e.hub.publisher.add(notification{Convo: group, DID: bob, Accepted: true})
		e.s.publish(late)
		wantEvents(t, b, "ready convo changed:6")
	})
}

// lostResponseStore is a store whose callers give up during the commit.
type lostResponseStore struct{ persistence.Store }

var errLost = errors.Join(persistence.ErrOutcomeUnknown, context.Canceled)

func (lostResponseStore) Append(context.Context, []*conversation.WriteBatch) ([]persistence.AppendOutcome, error) {
	return nil, errLost
}

func (lostResponseStore) ExecuteDirect(context.Context, *conversation.Request, conversation.Env) (conversation.Result, error) {
	return conversation.Result{}, errLost
}

func TestWriteWithAnUnknownOutcomeIsAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, a := newEnv(t), &fakeConn{}
		defer e.stop()
		defer e.subscribe(alice, a).Close()
		store := NewStore(lostResponseStore{}, e.hub)
		_, _ = store.Append(t.Context(), []*conversation.WriteBatch{e.db.write()})
		time.Sleep(time.Second)
		wantEvents(t, a, "ready convo changed:6")
		e.db.write()
		_, _ = store.ExecuteDirect(t.Context(), &conversation.Request{Convo: group}, conversation.Env{})
		time.Sleep(time.Second)
		wantEvents(t, a, "convo changed:7")
	})
}

type unreachableChannels struct{ brokenChannels }

func (unreachableChannels) Up() bool { return false }

func TestWritesOfOtherNodesArriveWithoutChannels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, a := newEnvWith(t, unreachableChannels{}), &fakeConn{}
		defer e.stop()
		defer e.subscribe(alice, a).Close()
		e.db.write()
		time.Sleep(6 * time.Second)
		wantEvents(t, a, "ready convo changed:6")
		reads := func() int {
			e.db.mu.Lock()
			defer e.db.mu.Unlock()
			return e.db.reads
		}
		before := reads()
		time.Sleep(time.Minute)
		if n := reads() - before; n > 12 {
			t.Errorf("%d comparisons with the database in a minute, want at most 12", n)
		}
	})
}
