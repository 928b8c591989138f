package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
	"uuid"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"catbird/conversation"
	"catbird/persistence"
)

// write is a batch to store, together with the result of storing it.
type write struct {
	batch *conversation.WriteBatch
	// base is the version that the conversation's row must have.
	base conversation.Version
	// release removes the claim from the row, and raises the fence.
	release bool
	// mayExist makes the append check whether the rows are already stored. Without the check, a
	// duplicate row fails the whole transaction.
	mayExist bool

	// The remaining fields hold the result. atBase is true if the conversation was at version base
	// and none of the changes was already stored.
	atBase, stored bool
	repeated       bool // one of its changes is stored already
	overLimit      bool // it uses too many key packages of one account
}

// Append stores the batches whose conversations have not changed, usually in one transaction. A
// refusal rolls that transaction back. The refusable batches then get one each.
func (s *Store) Append(ctx context.Context, batches []*conversation.WriteBatch) ([]persistence.AppendOutcome, error) {
	st, err := s.requirePrepared()
	if err != nil {
		return nil, err
	}
	out := make([]persistence.AppendOutcome, len(batches))
	shared, separate := splitBatches(batches)
	err = s.appendTransaction(ctx, st, batches, shared, false, out)
	if conversation.CodeOf(err) != "" {
		refusable := func(i int) bool { return batches[i].Refusable() }
		separate = append(slices.DeleteFunc(slices.Clone(shared), func(i int) bool { return !refusable(i) }), separate...)
		shared = slices.DeleteFunc(shared, refusable)
		err = s.appendTransaction(ctx, st, batches, shared, false, out)
	}
	if err != nil {
		if err := s.retryAppend(ctx, st, batches, shared, err, out); err != nil {
			return nil, err
		}
	}
	for n, i := range separate {
		err := s.appendAlone(ctx, st, batches, i, out)
		if err == nil {
			continue
		}
		if isUnavailable(err) {
			if n > 0 || len(shared) > 0 { // the others are stored
				err = partlyStored(err)
			}
			return nil, err
		}
		s.logRejected(ctx, batches[i], err)
		out[i] = persistence.Failed
	}
	return out, nil
}

// appendAlone stores the batch at index i in its own transaction. A refusal is an outcome, not an error.
func (s *Store) appendAlone(ctx context.Context, st *statements, batches []*conversation.WriteBatch, i int, out []persistence.AppendOutcome) error {
	err := s.appendTransaction(ctx, st, batches, []int{i}, true, out)
	if refusal, ok := errors.AsType[*conversation.Error](err); ok {
		out[i] = refusedOutcome(batches[i], refusal)
		return nil
	}
	return err
}

// isUnavailable reports whether err is a failure of the database itself, as opposed to a rejection
// of the rows being stored.
func isUnavailable(err error) bool {
	return errors.Is(err, persistence.ErrUnavailable) || errors.Is(err, persistence.ErrOutcomeUnknown)
}

// partlyStored returns the error for a call that failed with err after it had stored
// some batches.
func partlyStored(err error) error {
	return fmt.Errorf("append: %w: stored in part: %v", persistence.ErrOutcomeUnknown, err)
}

// retryAppend stores the batches at the selected indexes after their shared transaction failed with
// err. If the database rejects them again, each batch gets its own transaction, so that one bad
// batch does not affect the others.
func (s *Store) retryAppend(ctx context.Context, st *statements, batches []*conversation.WriteBatch, selected []int, err error, out []persistence.AppendOutcome) error {
	if codeOf(err) == uniqueViolation { // a row is stored already
		err = s.appendTransaction(ctx, st, batches, selected, true, out)
	}
	if err == nil || errors.Is(err, persistence.ErrOutcomeUnknown) {
		return err
	}
	if errors.Is(err, persistence.ErrUnavailable) && (len(selected) == 1 || codeOf(err) != lockTimeout) {
		return err
	}
	if len(selected) == 1 {
		s.logRejected(ctx, batches[selected[0]], err)
		out[selected[0]] = persistence.Failed
		return nil
	}
	s.log.WarnContext(ctx, "append rejected, storing each batch in its own transaction", "batches", len(selected), "error", err)
	stored := false
	for _, i := range selected {
		err := s.appendAlone(ctx, st, batches, i, out)
		switch {
		case err == nil:
			stored = true
		case codeOf(err) == lockTimeout || !isUnavailable(err):
			s.logRejected(ctx, batches[i], err)
			out[i], batches[i].Refusal = persistence.Failed, persistence.ClassifyError(err, false)
		case stored:
			return partlyStored(err)
		default:
			return err
		}
	}
	return nil
}

const (
	lockTimeout     = "55P03"
	uniqueViolation = "23505"
)

func (s *Store) logRejected(ctx context.Context, wb *conversation.WriteBatch, err error) {
	s.log.ErrorContext(ctx, "the database rejected a change", "convo", wb.Convo, "changes", len(wb.IDs), "error", err)
}

// appendTransaction stores the batches at the selected indexes in one transaction.
func (s *Store) appendTransaction(ctx context.Context, st *statements, batches []*conversation.WriteBatch, selected []int, mayExist bool, out []persistence.AppendOutcome) error {
	if len(selected) == 0 {
		return nil
	}
	writes := make([]*write, len(selected))
	ids := make([]string, len(selected))
	for n, i := range selected {
		wb := batches[i]
		writes[n] = &write{batch: wb, base: wb.Base, mayExist: mayExist || wb.Refusable()}
		ids[n] = wb.Convo
		if wb.ReplacedBy != "" {
			ids = append(ids, wb.ReplacedBy)
		}
	}
	err := s.pipeline(ctx, s.journal, "append", changes, func(b *pgx.Batch) {
		b.Queue(lockSQL, ids)
		st.queueWrites(b, writes)
	})
	if err != nil {
		return err
	}
	for n, i := range selected {
		switch w := writes[n]; {
		case w.stored:
			out[i] = persistence.Appended
		case w.atBase && w.overLimit:
			out[i] = persistence.KeyPackageLimit
		case w.atBase:
			out[i] = persistence.KeyPackageGone
		case w.repeated:
			out[i] = persistence.Repeated
		default:
			out[i] = persistence.Conflict
		}
	}
	return nil
}

// queueWrites queues the statements that store writes, whose conversations are locked. No two of them may
// use key packages of the same account.
func (st *statements) queueWrites(b *pgx.Batch, writes []*write) {
	packages, uses := newPackageColumns(writes...), newUseColumns(writes...)
	for _, caller := range slices.Compact(slices.Sorted(slices.Values(uses.caller))) { // in order, to prevent deadlocks
		b.Queue(lockKeyPackageUsesSQL, caller)
	}
	if len(packages.did) > 0 {
		b.Queue(st.lockKeyPackages, packages.did, packages.hash)
	}
	st.queueAppend(b, writes, packages, uses)
	queuePeriods(b, writes)
	st.queueMembers(b, writes)
	queueChecks(b, writes)
	st.queueWelcomes(b, writes)
	queueRequests(b, writes)
	var replaced, successors []string
	for _, w := range writes {
		if k := newPackageColumns(w); len(k.did) > 0 {
			b.Queue(st.consumeKeyPackages, k.did, k.hash, w.batch.Convo)
		}
		if u := newUseColumns(w); len(u.caller) > 0 {
			b.Queue(insertKeyPackageUsesSQL, u.caller, u.owner, u.packages, w.batch.Convo)
		}
		if len(w.batch.GroupInfo) > 0 {
			b.Queue(upsertGroupInfoSQL, w.batch.Convo, w.batch.GroupInfo)
		}
		queueGroup(b, w.batch)
		if w.batch.ReplacedBy != "" {
			replaced, successors = append(replaced, w.batch.Convo), append(successors, w.batch.ReplacedBy)
		}
	}
	if len(replaced) > 0 {
		b.Queue(replaceSQL, replaced, successors)
	}
}

func (st *statements) queueAppend(b *pgx.Batch, writes []*write, packages packageColumns, uses useColumns) {
	c := &appendColumns{batches: newBatchColumns(writes), rows: newRowColumns(writes), packages: packages, uses: uses}
	for i, w := range writes {
		n := int32(i + 1)
		w.atBase, w.stored, w.repeated, w.overLimit, w.batch.Rev = false, false, false, false, 0 // from an earlier attempt
		c.batches.add(n, w)
		w.addIDs(n, &c.recorded, &c.logged)
		c.keys.add(n, w.batch)
		for j := range w.batch.Rows {
			c.rows.add(n, &w.batch.Rows[j])
		}
	}
	c.options = newOptionColumns(writes)
	statement := &st.appendMessages
	if len(c.recorded.id)+len(c.keys.key)+len(packages.did)+len(c.options.silent) > 0 {
		statement = &st.appendChanges
	}
	statement.queue(b, c).Query(eachRow(func(r pgx.Rows) error {
		var n int32
		var stored, repeated, overLimit bool
		var rev int64
		if err := r.Scan(&n, &stored, &repeated, &overLimit, &rev); err != nil {
			return err
		}
		if n < 1 || int(n) > len(writes) {
			return fmt.Errorf("unexpected result for batch %d of %d", n, len(writes))
		}
		w := writes[n-1]
		w.atBase, w.stored, w.repeated, w.overLimit = !repeated, stored, repeated, overLimit
		w.batch.Rev = rev
		return nil
	}))
}

// addIDs collects the IDs that the append checks for duplicates: IDs of idempotency records in
// recorded, and IDs of log rows in logged. A new row normally needs no check, because the log's
// primary key rejects a duplicate. A message whose ID is derived from its idempotency key has no
// record.
func (w *write) addIDs(n int32, recorded, logged *changeColumns) {
	row := 0
	for _, id := range w.batch.IDs {
		hasRow := row < len(w.batch.Rows) && w.batch.Rows[row].ID == id // rows are in the same order as their changes
		if hasRow {
			row++
		}
		ids := conversation.KeyedIDs(id, w.batch.At)
		if len(ids) == 1 {
			recorded.add(n, id)
		}
		if len(ids) > 1 || !hasRow || w.mayExist {
			logged.add(n, ids...)
		}
	}
}

func (st *statements) queueMembers(b *pgx.Batch, writes []*write) {
	var join, leave memberColumns
	var newCreatorConvos, creators []string // conversations with a new creator, and the creators
	for _, w := range writes {
		if w.batch.Creator != "" {
			newCreatorConvos, creators = append(newCreatorConvos, w.batch.Convo), append(creators, w.batch.Creator)
		}
		for _, m := range w.batch.Members {
			if m.Joined {
				join.add(w.batch.Convo, m)
			} else if m.Left {
				leave.add(w.batch.Convo, m)
			}
		}
	}
	if len(join.did) > 0 {
		b.Queue(st.upsertMembers, join.convo, join.did, join.at, join.joinedSeq, join.gone, join.leftSeq, join.addedBy, join.invited, join.removed)
		b.Queue(st.retireWelcomes, join.convo, join.did)
	}
	if len(leave.did) > 0 {
		b.Queue(leaveMembersSQL, leave.convo, leave.did, leave.at, leave.leftSeq, leave.removed)
		b.Queue(st.retireWelcomes, leave.convo, leave.did)
	}
	if len(newCreatorConvos) > 0 {
		b.Queue(st.changeCreator, newCreatorConvos, creators)
		// A member may have accepted since the decision.
		b.Queue(st.settleCreator, pgx.NamedArgs{"convos": newCreatorConvos, "append": true})
	}
}

func (st *statements) queueWelcomes(b *pgx.Batch, writes []*write) {
	var dataConvo, dataID []string
	var data blobs
	var convo, id, did, welcome []string
	var hash [][]byte
	var at []time.Time
	var epoch, seq []int64
	var past []bool
	for _, w := range writes {
		for i := range w.batch.Welcomes {
			m := &w.batch.Welcomes[i]
			shared := newID()
			dataConvo, dataID, data = append(dataConvo, w.batch.Convo), append(dataID, shared), append(data, m.Data)
			for _, r := range m.Recipients {
				convo, id, did = append(convo, w.batch.Convo), append(id, newID()), append(did, r.DID)
				welcome, hash, at = append(welcome, shared), append(hash, r.KeyPackageHash), append(at, m.At)
				epoch, seq, past = append(epoch, m.Epoch), append(seq, m.Seq), append(past, r.Past)
			}
		}
	}
	if len(id) > 0 {
		b.Queue(insertWelcomeDataSQL, dataConvo, dataID, data)
		b.Queue(st.insertWelcomes, convo, id, did, welcome, hash, at, epoch, seq, past)
	}
}

func queueRequests(b *pgx.Batch, writes []*write) {
	var convo, id, caller, endpoint, key []string
	var digest, response [][]byte
	var epoch, seq []int64
	var at []time.Time
	for _, w := range writes {
		for i := range w.batch.Records {
			r := &w.batch.Records[i]
			convo, id, caller = append(convo, w.batch.Convo), append(id, r.ID), append(caller, r.Caller)
			endpoint, key = append(endpoint, string(r.Endpoint)), append(key, r.Key)
			digest, response = append(digest, r.Digest), append(response, r.Response)
			epoch, seq, at = append(epoch, r.Result.Epoch), append(seq, r.Result.Seq), append(at, r.Result.At)
		}
	}
	if len(id) > 0 {
		b.Queue(insertRequestsSQL, convo, id, caller, endpoint, key, digest, epoch, seq, at, response)
	}
}

// newID generates an ID for a row that does not take its ID from a request.
func newID() string { return uuid.NewV7().String() }

// timeOrNull returns NULL for the zero time.
func timeOrNull(t time.Time) pgtype.Timestamptz {
	return pgtype.Timestamptz{Time: t, Valid: !t.IsZero()}
}
