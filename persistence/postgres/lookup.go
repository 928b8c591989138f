package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"catbird/conversation"
	"catbird/persistence"
)

// lookupSQL finds, for each request, the first of these that exists: the record with its key, the
// record with its ID, or the log row with its ID. For a message with a key it also returns the
// content, unless the row has a digest or is a tombstone.
const lookupSQL = `
SELECT q.n::int, e.* FROM unnest($1::text[], $2::text[], $3::text[], $4::text[], $5::text[])
	WITH ORDINALITY q (convo, id, caller, endpoint, key, n)
CROSS JOIN LATERAL (
	(SELECT r.id, r.epoch, r.seq, r.at, r.digest, r.response, NULL::bytea AS body, NULL::text AS client_id, NULL::text AS embed_type, NULL::text AS embed_uri
		FROM catbird_requests r
		WHERE q.key <> '' AND r.convo_id = q.convo AND r.caller = q.caller AND r.endpoint = q.endpoint AND r.key = q.key)
	UNION ALL
	(SELECT r.id, r.epoch, r.seq, r.at, r.digest, r.response, NULL, NULL, NULL, NULL FROM catbird_requests r WHERE r.id = q.id AND r.convo_id = q.convo)
	UNION ALL
	(SELECT m.id, m.epoch, coalesce(m.seq, 0), m.created_at, m.catbird_digest, NULL,
			CASE WHEN q.key <> '' AND m.message_type = 'app' AND m.catbird_digest IS NULL AND m.expires_at IS DISTINCT FROM ` + tombstoneExpiry + `
				THEN m.ciphertext END, m.catbird_client_id, m.catbird_embed_type, m.catbird_embed_uri
		FROM messages m WHERE m.id = q.id AND m.convo_id = q.convo)
	LIMIT 1
) e`

// Lookup returns the results of earlier requests.
func (s *Store) Lookup(ctx context.Context, convos []string, requests []persistence.RequestKey) ([]*conversation.PriorResult, error) {
	if len(convos) != len(requests) {
		return nil, fmt.Errorf("look up: %d conversations for %d requests", len(convos), len(requests))
	}
	if len(requests) == 0 {
		return nil, nil
	}
	var found []*conversation.PriorResult
	err := s.pipeline(ctx, s.journal, "look up", reads, func(b *pgx.Batch) {
		found = queueLookup(b, convos, requests)
	})
	return found, err
}

func queueLookup(b *pgx.Batch, convos []string, requests []persistence.RequestKey) []*conversation.PriorResult {
	found := make([]*conversation.PriorResult, len(requests))
	var requestIndex []int // for each element of the slices below, its index in requests
	var convoIDs, ids, callers, endpoints, keys []string
	for i, r := range requests {
		for _, id := range conversation.KeyedIDs(r.ID, time.Now()) {
			requestIndex, convoIDs, ids = append(requestIndex, i), append(convoIDs, convos[i]), append(ids, id)
			callers, endpoints, keys = append(callers, r.Caller), append(endpoints, string(r.Endpoint)), append(keys, r.Key)
		}
	}
	b.Queue(lookupSQL, convoIDs, ids, callers, endpoints, keys).Query(eachRow(func(rows pgx.Rows) error {
		var n int
		var e conversation.PriorResult
		var body []byte
		var clientID, embedType, embedURI pgtype.Text
		err := rows.Scan(&n, &e.Result.ID, &e.Result.Epoch, &e.Result.Seq, (*utcTime)(&e.Result.At), &e.Digest, &e.Response,
			&body, &clientID, &embedType, &embedURI)
		if err != nil {
			return err
		}
		if n < 1 || n > len(requestIndex) {
			return fmt.Errorf("a result for request %d of %d", n, len(requestIndex))
		}
		if body != nil {
			e.Digest = conversation.DigestOf(conversation.Send{
				Ciphertext: body, Epoch: e.Result.Epoch, ClientID: clientID.String, EmbedType: embedType.String, EmbedURI: embedURI.String,
			})
		}
		found[requestIndex[n-1]] = &e
		return nil
	}))
	return found
}

// isMessageRecord is the condition of the index catbird_requests_messages.
const isMessageRecord = `endpoint = '` + string(conversation.OpSend) + `' AND key IS NOT NULL`

// HasMessageRecords reports whether the idempotency key of any message has a record.
func (s *Store) HasMessageRecords(ctx context.Context) (found bool, err error) {
	err = s.pipeline(ctx, s.main, "look for records of messages", reads, func(b *pgx.Batch) {
		b.Queue(`SELECT EXISTS (SELECT FROM catbird_requests WHERE ` + isMessageRecord + `)`).QueryRow(func(row pgx.Row) error { return row.Scan(&found) })
	})
	return found, err
}

// utcTime scans a time in UTC; NULL is the zero time.
type utcTime time.Time

// ScanTimestamptz implements pgtype.TimestamptzScanner.
func (t *utcTime) ScanTimestamptz(v pgtype.Timestamptz) error {
	if !v.Valid {
		*t = utcTime{}
		return nil
	}
	*t = utcTime(v.Time.UTC())
	return nil
}
