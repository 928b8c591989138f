package sqlite

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// Lookup returns the results of earlier requests.
func (s *Store) Lookup(ctx context.Context, convos []string, requests []persistence.RequestKey) ([]*conversation.PriorResult, error) {
	out := make([]*conversation.PriorResult, len(requests))
	if len(requests) == 0 {
		return out, nil
	}
	err := s.snapshot(ctx, "look up requests", func(c *conn) (err error) {
		for i, request := range requests {
			if out[i], err = lookup(c, convos[i], request); err != nil {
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

// lookup finds the result of an earlier request in the first of these that exists: the record with
// its key, the record with its ID, or the log row with its ID.
func lookup(c *conn, convo string, request persistence.RequestKey) (*conversation.PriorResult, error) {
	e, err := recordByKey(c, convo, request)
	if err != nil || e != nil {
		return e, err
	}
	if e, err = recordByID(c, convo, request.ID); err != nil || e != nil {
		return e, err
	}
	for _, id := range conversation.KeyedIDs(request.ID, time.Now()) {
		if e, err = rowByID(c, convo, id, request.Key != ""); err != nil || e != nil {
			return e, err
		}
	}
	return nil, nil
}

func recordByKey(c *conn, convo string, request persistence.RequestKey) (*conversation.PriorResult, error) {
	if request.Key == "" {
		return nil, nil
	}
	return scanPriorResult(c.row(`
		SELECT id, epoch, seq, at, digest, response FROM catbird_requests
		WHERE convo_id = ?1 AND caller = ?2 AND endpoint = ?3 AND key = ?4`,
		convo, request.Caller, string(request.Endpoint), request.Key))
}

func recordByID(c *conn, convo, id string) (*conversation.PriorResult, error) {
	return scanPriorResult(c.row(`SELECT id, epoch, seq, at, digest, response FROM catbird_requests WHERE id = ?1 AND convo_id = ?2`, id, convo))
}

// rowByID finds a row of the log. If the request has an idempotency key (keyed), the digest is
// computed from the message, unless the row has one or is a tombstone.
func rowByID(c *conn, convo, id string, keyed bool) (*conversation.PriorResult, error) {
	e, err := scanPriorResult(c.row(`SELECT id, epoch, coalesce(seq, 0), created_at, catbird_digest, NULL FROM messages WHERE id = ?1 AND convo_id = ?2`, id, convo))
	if err != nil || e == nil || !keyed || e.Digest != nil {
		return e, err
	}
	sent := conversation.Send{Epoch: e.Result.Epoch}
	found, err := c.row(`
		SELECT ciphertext, coalesce(catbird_client_id, ''), coalesce(catbird_embed_type, ''), coalesce(catbird_embed_uri, '')
		FROM messages WHERE id = ?1 AND message_type = 'app' AND expires_at IS NOT 0`, id).found(&sent.Ciphertext, &sent.ClientID, &sent.EmbedType, &sent.EmbedURI)
	if found {
		e.Digest = conversation.DigestOf(sent)
	}
	return e, err
}

func scanPriorResult(r row) (*conversation.PriorResult, error) {
	var e conversation.PriorResult
	var at int64
	found, err := r.found(&e.Result.ID, &e.Result.Epoch, &e.Result.Seq, &at, &e.Digest, &e.Response)
	if err != nil || !found {
		return nil, err
	}
	e.Result.At = fromMicros(at)
	return &e, nil
}

// isMessageRecord is the condition of the index catbird_requests_messages.
const isMessageRecord = `endpoint = '` + string(conversation.OpSend) + `' AND key IS NOT NULL`

// HasMessageRecords reports whether the idempotency key of any message has a record.
func (s *Store) HasMessageRecords(ctx context.Context) (found bool, err error) {
	err = s.snapshot(ctx, "look for records of messages", func(c *conn) (err error) {
		var id string
		found, err = c.row(`SELECT id FROM catbird_requests INDEXED BY catbird_requests_messages WHERE ` + isMessageRecord + ` LIMIT 1`).found(&id)
		return err
	})
	return found, err
}
