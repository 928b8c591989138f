package actor

import (
	"context"
	"testing"
	"testing/synctest"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/fakestore"
)

// fullStore refuses every message and commit after the first, like a store whose disk has filled up.
type fullStore struct{ *fakestore.Store }

func (s fullStore) Append(ctx context.Context, batches []*conversation.WriteBatch) ([]persistence.AppendOutcome, error) {
	if wb := batches[0]; wb.Base.Seq > 0 && len(wb.Rows[0].Ciphertext) > 0 {
		wb.Refusal = conversation.NewStorageFullError("test")
		return []persistence.AppendOutcome{persistence.Refused}, nil
	}
	return s.Store.Append(ctx, batches)
}

func TestRefusedBatchIsDecidedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, func(c *Config) { c.Store = fullStore{c.Store.(*fakestore.Store)} })
		release := h.holdAppend()
		first := h.start(newSends(1, 0)...)
		batch := h.start(request(convo, alice, commit()), request(convo, alice, send(0, "text")), request(convo, bob, conversation.Leave{}))
		release()
		synctest.Wait()
		h.checkOK(first)
		h.checkOK(batch[2:])
		checkCode(t, batch[0].err, conversation.QuotaExceeded)
		checkCode(t, batch[1].err, conversation.QuotaExceeded) // not EpochMismatch: the commit was not stored
	})
}
