package sqlite

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

// Create stores a new conversation.
func (s *Store) Create(ctx context.Context, r persistence.CreateRequest) (response []byte, repeated bool, err error) {
	err = s.write(ctx, "create conversation", func(c *conn) error {
		response, repeated, err = create(c, r)
		return err
	})
	if err != nil {
		return nil, false, err
	}
	return response, repeated, nil
}

func create(c *conn, r persistence.CreateRequest) (response []byte, repeated bool, err error) {
	request := persistence.RequestKey{ID: r.Request.ID, Caller: r.Request.Caller, Endpoint: conversation.OpCreate, Key: r.Request.Key}
	prior, err := lookup(c, r.Request.Convo, request)
	if err != nil {
		return nil, false, err
	}
	if prior != nil {
		_, err := conversation.ReplayResult(r.Request, *prior)
		return prior.Response, true, err
	}
	var one int
	exists, err := c.row(`SELECT 1 FROM conversations WHERE id = ?1`, r.Request.Convo).found(&one)
	if err != nil {
		return nil, false, err
	}
	if exists {
		return nil, false, conversation.NewError(conversation.ConvoAlreadyExists, "there is a conversation with this groupId")
	}
	if err := requireKeyPackages(c, r.Batch); err != nil {
		return nil, false, err
	}
	return r.Response, false, insertConvo(c, r)
}

// insertConvo inserts the conversation and its first batch, with an idempotency record
// that contains the response for repeated requests.
func insertConvo(c *conn, r persistence.CreateRequest) error {
	at, n := micros(r.Batch.At), r.Convo
	_, err := c.exec(`
		INSERT INTO conversations (id, creator_did, created_at, updated_at, group_id, catbird_cipher_suite, catbird_name,
			catbird_description, catbird_last_activity, catbird_direct)
		VALUES (?1, ?2, ?3, ?3, ?1, ?4, ?5, ?6, ?3, ?7)`,
		r.Batch.Convo, n.Creator, at, n.CipherSuite, n.Name, n.Description, textOrNull(string(n.Pair())))
	if err != nil {
		return err
	}
	wb := *r.Batch
	wb.Records = []conversation.IdempotencyRecord{{
		ID: r.Request.ID, Caller: r.Request.Caller, Endpoint: conversation.OpCreate, Key: r.Request.Key, Digest: r.Request.Digest,
		Result: conversation.Result{ID: r.Request.ID, Epoch: wb.Epoch, Seq: wb.Seq, At: wb.At}, Response: r.Response,
	}}
	if err := apply(c, &wb); err != nil {
		return err
	}
	r.Batch.Rev = wb.Rev
	_, err = c.exec(`UPDATE members SET is_admin = 1 WHERE convo_id = ?1 AND member_did = ?2`, wb.Convo, n.Creator)
	return err
}
