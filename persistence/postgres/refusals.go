package postgres

import (
	"cmp"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"catbird/conversation"
	"catbird/persistence"
)

// Some changes depend on rows outside their conversation: blocks, invitations, uploads, and the successor.
// Their checks follow the append in the same pipeline, and roll the transaction back by calling
// catbird_refuse. Refusals are rare, so such a change shares a transaction with others first, and gets
// its own only after a refusal. Each check applies only if the append has stored the batch, so a
// repeated request is never refused.

// splitBatches returns the indexes of the batches that can share a transaction, and those of the others.
// A replacement and a direct conversation need locks beyond their own row. The append checks all key
// packages before it consumes any, so only one batch can use those of an account.
func splitBatches(batches []*conversation.WriteBatch) (shared, separate []int) {
	owners := map[string]int{} // the first batch that uses an account's key packages
	for i, wb := range batches {
		alone := wb.ReplacedBy != "" || wb.Completes != "" || len(batches) == 1 && wb.Refusable()
		for _, k := range wb.KeyPackages {
			first, found := owners[conversation.Account(k.DID)]
			if !found {
				owners[conversation.Account(k.DID)] = i
			}
			alone = alone || found && first != i
		}
		if alone {
			separate = append(separate, i)
		} else {
			shared = append(shared, i)
		}
	}
	return shared, separate
}

// refusedState is the SQLSTATE that catbird_refuse raises.
const refusedState = "CB001"

// checkBlocksSQL refuses the key packages of accounts that have blocked the caller.
const checkBlocksSQL = `
SELECT catbird_refuse('key package', '') FROM conversations c
WHERE c.id = @convo AND ` + convoWritten + `
	AND EXISTS (SELECT FROM catbird_blocks b WHERE b.account = ANY(@owners::text[]) AND b.blocked = @caller)`

// checkSuccessorSQL refuses a successor that is replaced or has another predecessor, and a plain
// successor of a protected conversation. Both rows are locked. The last link of a cycle would lead
// to a replaced conversation, so none can form.
const checkSuccessorSQL = `
SELECT CASE
	WHEN s.catbird_replaced_by IS NOT NULL OR s.catbird_replaces <> c.id THEN catbird_refuse('successor', '')
	WHEN c.catbird_protected AND s.catbird_protected IS NOT TRUE THEN catbird_refuse('plain successor', '') END
FROM conversations c JOIN conversations s ON s.id = @successor WHERE c.id = @convo AND ` + convoWritten

// queueChecks queues the checks of writes, after their members are written. Blocks come first,
// because the append reports a missing key package before any other check runs. The writes are
// ordered by their inviters, whose locks the checks take.
func queueChecks(b *pgx.Batch, writes []*write) {
	byInviter := func(a, b *write) int { return cmp.Compare(inviterOf(a.batch), inviterOf(b.batch)) }
	for _, w := range slices.SortedStableFunc(slices.Values(writes), byInviter) {
		wb := w.batch
		if uses := newUseColumns(w); len(uses.caller) > 0 {
			b.Queue(checkBlocksSQL, pgx.NamedArgs{"convo": wb.Convo, "owners": uses.owner, "caller": uses.caller[0]})
		}
		if wb.ReplacedBy != "" {
			b.Queue(checkSuccessorSQL, pgx.NamedArgs{"convo": wb.Convo, "successor": wb.ReplacedBy})
		}
		queueDirectCheck(b, wb)
		queueInvitations(b, wb)
		queueAttachments(b, wb)
	}
}

// refusalOf returns the client's error for a call of catbird_refuse, or nil if err is anything else.
func refusalOf(err error) *conversation.Error {
	var pg *pgconn.PgError
	if !errors.As(err, &pg) || pg.Code != refusedState {
		return nil
	}
	switch pg.Message {
	case "key package":
		return errKeyPackageGone
	case "successor":
		return conversation.ErrSuccessorTaken
	case "plain successor":
		return conversation.ErrSuccessorPlain
	case "direct":
		return conversation.ErrDirectExists
	case "upload":
		return conversation.ErrUploadNotFound
	case "invitation":
		return conversation.NewInvitationLimitError(pg.Detail)
	default:
		return nil
	}
}

var errKeyPackageGone = conversation.NewError(conversation.KeyPackageNotFound, "a key package that the change uses is gone")

// refusedOutcome returns the outcome of a batch whose transaction ended with refusal.
func refusedOutcome(wb *conversation.WriteBatch, refusal *conversation.Error) persistence.AppendOutcome {
	if refusal.Code == conversation.KeyPackageNotFound {
		return persistence.KeyPackageGone
	}
	wb.Refusal = refusal
	return persistence.Refused
}
