package sqlite

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

// Append stores the batches whose conversations have not changed.
//
// It checks a whole batch before it writes, so that there is nothing to roll back. If the database
// rejects a row anyway, it retries the transaction with a savepoint for each batch.
func (s *Store) Append(ctx context.Context, batches []*conversation.WriteBatch) ([]persistence.AppendOutcome, error) {
	if len(batches) == 0 {
		return nil, nil
	}
	out, err := s.appendAll(ctx, batches, appendBatch)
	if isRejectedRow(err) {
		s.log.Warn("append rejected, storing each batch under its own savepoint", "batches", len(batches), "error", err)
		out, err = s.appendAll(ctx, batches, s.appendWithSavepoint)
	}
	return out, err
}

type appender func(*conn, *conversation.WriteBatch) (persistence.AppendOutcome, error)

func (s *Store) appendAll(ctx context.Context, batches []*conversation.WriteBatch, appendOne appender) ([]persistence.AppendOutcome, error) {
	out := make([]persistence.AppendOutcome, len(batches))
	// Senders are waiting, so an append goes ahead of other writes. Only one at a time does, or those could starve.
	urgent := s.appending.Add(1) == 1
	defer s.appending.Add(-1)
	err := s.transact(ctx, "append", urgent, func(c *conn) (err error) {
		for i, wb := range batches {
			if out[i], err = appendOne(c, wb); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

func appendBatch(c *conn, wb *conversation.WriteBatch) (persistence.AppendOutcome, error) {
	if ok, err := isAtBase(c, wb); err != nil || !ok {
		return persistence.Conflict, err
	}
	if ok, err := noneStored(c, wb); err != nil || !ok {
		return persistence.Repeated, err
	}
	if outcome, err := checkBatch(c, wb); err != nil || outcome != persistence.Appended {
		return outcome, err
	}
	if wb.Claim != "" {
		_, err := c.exec(`UPDATE conversations SET catbird_claim = ?2, catbird_fence = catbird_fence + 1 WHERE id = ?1`, wb.Convo, wb.Claim)
		if err != nil {
			return 0, err
		}
	}
	return persistence.Appended, apply(c, wb)
}

func (s *Store) appendWithSavepoint(c *conn, wb *conversation.WriteBatch) (persistence.AppendOutcome, error) {
	if _, err := c.exec("SAVEPOINT batch"); err != nil {
		return 0, err
	}
	outcome, err := appendBatch(c, wb)
	if isRejectedRow(err) {
		s.log.Error("the database rejected a change", "convo", wb.Convo, "error", err)
		outcome = persistence.Failed
		_, err = c.exec("ROLLBACK TO batch")
	}
	if err != nil {
		return 0, err
	}
	_, err = c.exec("RELEASE batch")
	return outcome, err
}

// isAtBase reports whether the conversation has the version on which the batch is based.
func isAtBase(c *conn, wb *conversation.WriteBatch) (bool, error) {
	var at conversation.Version
	var rev int64
	found, err := c.row(`SELECT current_epoch, catbird_seq, catbird_fence, catbird_rev FROM conversations WHERE id = ?1`, wb.Convo).
		found(&at.Epoch, &at.Seq, &at.Fence, &rev)
	return found && at == wb.Base && (wb.Claim == "" || rev == wb.BaseRev), err
}

// noneStored reports whether none of the changes in a batch is stored, by ID or by
// idempotency key.
func noneStored(c *conn, wb *conversation.WriteBatch) (bool, error) {
	var used bool
	var err error
	ids := make([]string, 0, len(wb.IDs))
	for _, id := range wb.IDs {
		ids = append(ids, conversation.KeyedIDs(id, wb.At)...)
	}
	if len(ids) == 1 {
		err = c.row(`SELECT EXISTS (SELECT 1 FROM messages WHERE id = ?1) OR EXISTS (SELECT 1 FROM catbird_requests WHERE id = ?1)`,
			ids[0]).scan(&used)
	} else {
		err = c.row(`
			SELECT EXISTS (SELECT 1 FROM messages WHERE id IN (SELECT value FROM json_each(?1)))
				OR EXISTS (SELECT 1 FROM catbird_requests WHERE id IN (SELECT value FROM json_each(?1)))`,
			jsonList(ids)).scan(&used)
	}
	if err != nil || used {
		return false, err
	}
	for i := range wb.Records {
		r := &wb.Records[i]
		e, err := recordByKey(c, wb.Convo, persistence.RequestKey{Caller: r.Caller, Endpoint: r.Endpoint, Key: r.Key})
		if err != nil || e != nil {
			return false, err
		}
	}
	return true, nil
}
