package postgres

import (
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"catbird/conversation"
)

// An append sends its rows as arrays, one for each column.

type batchColumns struct {
	n                                                  []int32 // from 1
	convo                                              []string
	baseEpoch, baseSeq, baseFence, baseRev, epoch, seq []int64
	mls                                                []bool
	claim                                              []pgtype.Text // NULL keeps the claim, and "" removes it
	changed, active, lastMessage                       []pgtype.Timestamptz
}

func newBatchColumns(writes []*write) batchColumns {
	n := len(writes)
	ints := make([]int64, 6*n)
	part := func(i int) []int64 { return ints[i*n : i*n : (i+1)*n] }
	return batchColumns{
		n:         make([]int32, 0, n),
		convo:     make([]string, 0, n),
		baseEpoch: part(0), baseSeq: part(1), baseFence: part(2), baseRev: part(3), epoch: part(4), seq: part(5),
		mls: make([]bool, 0, n), claim: make([]pgtype.Text, 0, n),
		changed: make([]pgtype.Timestamptz, 0, n), active: make([]pgtype.Timestamptz, 0, n), lastMessage: make([]pgtype.Timestamptz, 0, n),
	}
}

func (c *batchColumns) add(n int32, w *write) {
	wb := w.batch
	active := wb.LastActive()
	c.n, c.convo = append(c.n, n), append(c.convo, wb.Convo)
	c.baseEpoch, c.baseSeq, c.baseFence = append(c.baseEpoch, w.base.Epoch), append(c.baseSeq, w.base.Seq), append(c.baseFence, w.base.Fence)
	c.baseRev, c.epoch, c.seq = append(c.baseRev, wb.BaseRev), append(c.epoch, wb.Epoch), append(c.seq, wb.Seq)
	c.mls, c.claim = append(c.mls, wb.MLS), append(c.claim, pgtype.Text{String: wb.Claim, Valid: wb.Claim != "" || w.release})
	c.changed, c.active, c.lastMessage = append(c.changed, timeOrNull(wb.At)), append(c.active, timeOrNull(active)), append(c.lastMessage, timeOrNull(wb.LastMessage))
}

type changeColumns struct {
	batch []int32
	id    []string
}

func (c *changeColumns) add(n int32, ids ...string) {
	for _, id := range ids {
		c.batch, c.id = append(c.batch, n), append(c.id, id)
	}
}

type keyColumns struct {
	batch                        []int32
	convo, caller, endpoint, key []string
}

func (c *keyColumns) add(n int32, wb *conversation.WriteBatch) {
	for i := range wb.Records {
		if r := &wb.Records[i]; r.Key != "" {
			c.batch, c.convo, c.caller = append(c.batch, n), append(c.convo, wb.Convo), append(c.caller, r.Caller)
			c.endpoint, c.key = append(c.endpoint, string(r.Endpoint)), append(c.key, r.Key)
		}
	}
}

type rowColumns struct {
	batch            []int32
	id, sender, kind []string
	epoch, seq       []int64
	ciphertext       blobs
	at               []time.Time
	expires          []pgtype.Timestamptz
	// Most batches use none of these columns. The slices are then nil, which PostgreSQL reads as
	// NULL.
	embedType, embedURI, clientID []*string
}

func newRowColumns(writes []*write) rowColumns {
	n, extra := 0, false
	for _, w := range writes {
		n += len(w.batch.Rows)
		for i := range w.batch.Rows {
			r := &w.batch.Rows[i]
			extra = extra || r.EmbedType != "" || r.EmbedURI != "" || r.ClientID != ""
		}
	}
	c := rowColumns{
		batch: make([]int32, 0, n), id: make([]string, 0, n), sender: make([]string, 0, n), kind: make([]string, 0, n),
		epoch: make([]int64, 0, n), seq: make([]int64, 0, n), ciphertext: make(blobs, 0, n),
		at: make([]time.Time, 0, n), expires: make([]pgtype.Timestamptz, 0, n),
	}
	if extra {
		c.embedType, c.embedURI, c.clientID = make([]*string, 0, n), make([]*string, 0, n), make([]*string, 0, n)
	}
	return c
}

func (c *rowColumns) add(n int32, r *conversation.Row) {
	c.batch, c.id, c.sender, c.kind = append(c.batch, n), append(c.id, r.ID), append(c.sender, r.Sender), append(c.kind, string(r.Kind))
	c.epoch, c.seq = append(c.epoch, r.Epoch), append(c.seq, r.Seq)
	c.ciphertext = append(c.ciphertext, nonNilBytes(r.Ciphertext))
	c.at, c.expires = append(c.at, r.At), append(c.expires, timeOrNull(r.Expires))
	if c.embedType != nil {
		c.embedType, c.embedURI = append(c.embedType, textOrNull(r.EmbedType)), append(c.embedURI, textOrNull(r.EmbedURI))
		c.clientID = append(c.clientID, textOrNull(r.ClientID))
	}
}

// optionColumns describe silent and disappearing messages. They are nil if there are none.
type optionColumns struct {
	silentAt  []pgtype.Timestamptz // for each batch: the time of its last row, if that is silent
	silent    []bool               // this and the following are for each row
	keptUntil []pgtype.Timestamptz
	digest    blobs
}

func newOptionColumns(writes []*write) (c optionColumns) {
	if !slices.ContainsFunc(writes, hasOptions) {
		return c
	}
	for _, w := range writes {
		var silentAt time.Time
		rows := w.batch.Rows
		if w.batch.EndsSilently() {
			silentAt = rows[len(rows)-1].At
		}
		c.silentAt = append(c.silentAt, timeOrNull(silentAt))
		for i := range rows {
			r := &rows[i]
			c.silent, c.keptUntil, c.digest = append(c.silent, r.Silent), append(c.keptUntil, timeOrNull(r.KeptUntil)), append(c.digest, r.Digest)
		}
	}
	return c
}

func hasOptions(w *write) bool {
	for i := range w.batch.Rows {
		if r := &w.batch.Rows[i]; r.Silent || !r.KeptUntil.IsZero() || r.Digest != nil {
			return true
		}
	}
	return false
}

// nonNilBytes returns b, or an empty slice if b is nil: the column may be NOT NULL.
func nonNilBytes(b []byte) []byte {
	if b == nil {
		return []byte{}
	}
	return b
}

func textOrNull(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

type memberColumns struct {
	convo, did, addedBy    []string
	at                     []time.Time
	joinedSeq, leftSeq     []int64
	gone, invited, removed []bool
}

func (c *memberColumns) add(convo string, m conversation.MemberChange) {
	c.convo, c.did, c.at = append(c.convo, convo), append(c.did, m.DID), append(c.at, m.At)
	c.joinedSeq, c.leftSeq, c.gone = append(c.joinedSeq, m.JoinedSeq), append(c.leftSeq, m.LeftSeq), append(c.gone, m.Left)
	c.addedBy, c.invited = append(c.addedBy, m.AddedBy), append(c.invited, m.Invited() || m.Declined())
	c.removed = append(c.removed, m.Removed)
}
