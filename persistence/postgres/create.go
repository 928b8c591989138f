package postgres

import (
	"context"
	"encoding/hex"
	"fmt"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

// insertConversationSQL inserts a conversation unless it exists or the request was
// executed before. It waits for concurrent transactions that create the same
// conversation.
func (sch schema) insertConversationSQL(legacy bool) string {
	columns, values, counters := "", "", "0, false"
	if legacy {
		counters = "NULL, NULL"
	}
	switch t := sch.columns["conversations"]["group_id"]; {
	case sch.hasText("conversations", "group_id"):
		columns, values = ", group_id", ", $1"
	case t == "bytea":
		columns, values = ", group_id", ", decode($1, 'hex')"
	}
	return fill(`
INSERT INTO conversations (id, creator_did, current_epoch, created_at, updated_at, catbird_seq, catbird_fence, catbird_folded_seq, catbird_messages, catbird_legacy_rows,
	catbird_cipher_suite, catbird_name, catbird_description{columns})
SELECT $1::text, $2::text, 0, $3::timestamptz, $3, 0, 0, 0, {kept}, $4, nullif($5, ''), nullif($6, ''){values}
WHERE NOT EXISTS (SELECT FROM catbird_requests r
	WHERE r.convo_id = $1 AND r.caller = $2 AND r.endpoint = $7 AND r.key = nullif($8, ''))
ON CONFLICT (id) DO NOTHING RETURNING id`, "columns", columns, "values", values, "kept", counters)
}

// readAllSQL marks everything as read: a new conversation has no unread messages.
const readAllSQL = `UPDATE conversations SET catbird_folded_seq = catbird_seq, catbird_last_activity = coalesce(catbird_last_activity, created_at) WHERE id = $1`

// Create stores a new conversation. Its transaction takes two pipelines.
func (s *Store) Create(ctx context.Context, c persistence.CreateRequest) (response []byte, repeated bool, err error) {
	st, err := s.requirePrepared()
	if err != nil {
		return nil, false, err
	}
	if _, err := hex.DecodeString(c.Request.Convo); err != nil {
		return nil, false, conversation.NewError(conversation.InvalidRequest, "groupId: must be hexadecimal")
	}
	err = s.transaction(ctx, "create a conversation", func(ctx context.Context, conn *pgx.Conn) error {
		var err error
		response, repeated, err = create(ctx, conn, st, c)
		return err
	})
	if err != nil {
		return nil, false, err
	}
	return response, repeated, nil
}

func create(ctx context.Context, conn *pgx.Conn, st *statements, c persistence.CreateRequest) (response []byte, repeated bool, err error) {
	r, created := c.Request, false
	var prior []*conversation.PriorResult
	key := persistence.RequestKey{ID: r.ID, Caller: r.Caller, Endpoint: conversation.OpCreate, Key: r.Key}
	_, size := c.Batch.Size()
	err = send(ctx, conn, func(b *pgx.Batch) {
		queueBegin(ctx, b, size+len(c.Response))
		b.Queue(st.insertConversation, r.Convo, c.Convo.Creator, c.Batch.At, c.Convo.CipherSuite, c.Convo.Name,
			c.Convo.Description, string(conversation.OpCreate), r.Key).Query(eachRow(func(pgx.Rows) error {
			created = true
			return nil
		}))
		prior = queueLookup(b, []string{r.Convo}, []persistence.RequestKey{key})
	})
	switch {
	case err != nil:
		return nil, false, &uncommittedError{reads, err}
	case prior[0] != nil:
		if _, err := conversation.ReplayResult(r, *prior[0]); err != nil {
			return nil, false, err
		}
		return prior[0].Response, true, nil
	case !created:
		return nil, false, conversation.NewError(conversation.ConvoAlreadyExists, "there is a conversation with this groupId")
	}
	w := &write{batch: batchWithRecord(c), mayExist: true}
	err = send(ctx, conn, func(b *pgx.Batch) {
		if pair := c.Convo.Pair(); pair != "" {
			b.Queue(markDirectSQL, pgx.NamedArgs{"convo": r.Convo, "pair": string(pair)})
		}
		st.queueWrites(b, []*write{w})
		b.Queue(readAllSQL, r.Convo)
		if len(c.Batch.KeyPackages) == 0 {
			b.Queue("COMMIT")
		}
	})
	switch {
	case w.overLimit: // comes before a later check's refusal, which could reveal a block
		return nil, false, w.rejection()
	case err != nil:
		return nil, false, err
	case w.atBase && !w.stored: // the rollback removes the conversation
		return nil, false, w.rejection()
	case !w.stored:
		return nil, false, fmt.Errorf("the id %s belongs to another change", r.ID)
	}
	if len(c.Batch.KeyPackages) > 0 {
		if err := send(ctx, conn, func(b *pgx.Batch) { b.Queue("COMMIT") }); err != nil {
			return nil, false, err
		}
	}
	c.Batch.Rev = w.batch.Rev
	return c.Response, false, nil
}

// batchWithRecord returns a copy of the batch with an idempotency record, which contains the
// response for repeated requests.
func batchWithRecord(c persistence.CreateRequest) *conversation.WriteBatch {
	wb := *c.Batch
	record := conversation.IdempotencyRecord{
		ID: c.Request.ID, Caller: c.Request.Caller, Endpoint: conversation.OpCreate, Key: c.Request.Key, Digest: c.Request.Digest,
		Result:   conversation.Result{ID: c.Request.ID, Epoch: wb.Epoch, Seq: wb.Seq, At: wb.At},
		Response: c.Response,
	}
	wb.Records = []conversation.IdempotencyRecord{record}
	return &wb
}
