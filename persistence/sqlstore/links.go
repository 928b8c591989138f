package sqlstore

import (
	"context"
	"slices"
	"strings"

	"catbird/conversation"
	"catbird/persistence"
)

// In these expressions, l is a row of catbird_links, r a row of catbird_join_requests, and a a row of members.
// The stores use the exported ones to find who gets a notification.
const (
	// LinkLive is true if l has not ended.
	LinkLive = `(l.expires_at > now() AND (SELECT NOT ` + convoReplaced + ` FROM conversations c WHERE c.id = l.convo_id)
		AND (SELECT m.left_at IS NULL AND coalesce(m.catbird_joined_seq, 0) = l.joined_seq FROM members m
			WHERE m.convo_id = l.convo_id AND m.member_did = l.creator)) IS TRUE`

	// hasAccepted is true if a is a member, and no invitee.
	hasAccepted = `a.left_at IS NULL AND a.catbird_invited IS NOT TRUE`

	// bothAreAdmins is true if a and the creator of l are admins.
	bothAreAdmins = `(SELECT strpos(' ' || g.admins || ' ', ' ' || a.member_did || ' ') > 0 AND strpos(' ' || g.admins || ' ', ' ' || l.creator || ' ') > 0
		FROM catbird_groups g WHERE g.convo_id = l.convo_id)`

	// requestOpen is true if r, a request of l, has not ended.
	requestOpen = `(SELECT m.catbird_joined_seq > r.seq FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = r.account) IS NOT TRUE`

	// requestWithdrawn is true if r has a zero byte in place of its signature. No admin's device accepts such a request.
	requestWithdrawn = `(length(r.signature) = 1)`

	// RequestWaits is true if the creator sees r.
	RequestWaits = `NOT r.refused AND NOT ` + requestWithdrawn + ` AND ` + requestOpen + `
		AND (SELECT true FROM catbird_blocks b WHERE b.account = r.creator AND b.blocked = r.account) IS NULL
		AND (SELECT true FROM catbird_bans b WHERE b.account = r.account) IS NULL
		AND (SELECT true FROM catbird_erasures e WHERE e.account = r.account) IS NULL`

	convoReplaced  = `(coalesce(c.catbird_replaced_by, '') <> '')`
	requestsOfLink = `FROM catbird_join_requests r WHERE r.creator = l.creator AND r.link_key = l.link_key`
	requestColumns = `r.creator, r.link_key, r.account, r.signature, r.created_at`
	linkUsed       = `l.erased + (SELECT count(*) ` + requestsOfLink + ` AND ` + requestOpen + `)`
	linkColumns    = `l.creator, l.link_key, l.convo_id, l.record, l.expires_at, ` + linkUsed
	oneLink        = `FROM catbird_links AS l WHERE l.creator = @creator AND l.link_key = @key`

	sharedLinks = `(SELECT l.* FROM members a
		CROSS JOIN LATERAL (SELECT * FROM catbird_links l WHERE l.convo_id = a.convo_id AND l.creator <> a.member_did OFFSET 0) l
		WHERE a.member_did = @account AND ` + hasAccepted + ` AND ` + LinkLive + ` AND ` + bothAreAdmins + `
		ORDER BY l.expires_at DESC, l.link_key LIMIT @limit)`
)

const (
	creatorMembership = `FROM members WHERE convo_id = @convo AND member_did = @creator AND left_at IS NULL`

	deleteEndedLinks = `DELETE FROM catbird_links AS l WHERE l.creator = @creator AND NOT ` + LinkLive

	selectLinkState = `
		SELECT EXISTS (SELECT 1 ` + creatorMembership + `), EXISTS (SELECT 1 FROM conversations c WHERE c.id = @convo AND ` + convoReplaced + `),
			count(*), count(*) FILTER (WHERE link_key = @key) > 0,
			count(*) FILTER (WHERE link_key = @key AND convo_id = @convo AND substr(record, 1, length(@fixed)) = @fixed AND expires_at = @expires) > 0
		FROM catbird_links WHERE creator = @creator`

	insertLink = `
		INSERT INTO catbird_links (creator, link_key, convo_id, joined_seq, expires_at, record)
		SELECT member_did, @key, convo_id, coalesce(catbird_joined_seq, 0), @expires, @record ` + creatorMembership + `
		ON CONFLICT (creator, link_key) DO UPDATE SET record = excluded.record`
)

// PutLink stores an invitation link.
func (s *Store) PutLink(ctx context.Context, l persistence.Link) error {
	fixed := conversation.FixedLinkRecord(l.Record)
	args := Args{"creator": l.Creator, "key": l.Key, "convo": l.Convo, "record": l.Record, "expires": l.ExpiresAt, "fixed": fixed}
	var state persistence.LinkState
	read := newBatch(args).lock("links of "+l.Creator).exec(deleteEndedLinks).one(&state, selectLinkState)
	return s.db.Transact(ctx, "store a link", Change, read, func() (*Batch, error) {
		if isNew, err := state.Admit(); !isNew {
			return nil, err
		}
		return newBatch(args).takeRoom(len(l.Record)).exec(insertLink), nil
	})
}

// selectJoinState reads the seq and the membership in one snapshot, so a concurrent addition ends the request.
const selectJoinState = `
	SELECT l.convo_id, (SELECT {seq} FROM conversations c WHERE c.id = l.convo_id),
		(SELECT m.left_at IS NULL AND {visible} FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = @account) IS TRUE,
		EXISTS (SELECT 1 FROM catbird_blocks WHERE account = @account AND blocked = @creator),
		(SELECT ` + requestOpen + ` ` + requestsOfLink + ` AND r.account = @account) IS TRUE,
		(SELECT ` + requestWithdrawn + ` ` + requestsOfLink + ` AND r.account = @account) IS TRUE,
		` + linkUsed + `
	` + oneLink + ` AND ` + LinkLive

const setSignature = `UPDATE catbird_join_requests SET signature = @signature WHERE creator = @creator AND link_key = @key AND account = @account`

// RequestToJoin stores a request. It locks the link, so that the limit holds.
func (s *Store) RequestToJoin(ctx context.Context, r persistence.JoinRequest) (state persistence.JoinState, err error) {
	args := Args{"creator": r.Creator, "key": r.Key, "account": r.Account, "signature": r.Signature, "at": r.CreatedAt}
	read := newBatch(args).lockRows(`SELECT 1 `+oneLink+` FOR UPDATE`).one(&state, selectJoinState)
	err = s.db.Transact(ctx, "store a request to join", Change, read, func() (*Batch, error) {
		if isNew, err := state.Admit(); !isNew {
			return nil, err
		}
		if state.Open {
			return newBatch(args).exec(setSignature), nil
		}
		args["seq"] = state.Seq
		return newBatch(args).takeRoom(len(r.Signature)).exec(`
			INSERT INTO catbird_join_requests (creator, link_key, account, seq, created_at, signature) VALUES (@creator, @key, @account, @seq, @at, @signature)
			ON CONFLICT (creator, link_key, account) DO UPDATE SET seq = @seq, created_at = @at, signature = @signature, refused = false`), nil
	})
	return state, err
}

// DeleteLink deletes a link with its requests.
func (s *Store) DeleteLink(ctx context.Context, creator string, key []byte) error {
	return s.exec(ctx, "delete a link", Change, `DELETE `+oneLink, Args{"creator": creator, "key": key})
}

// ListLinks returns an account's live links.
func (s *Store) ListLinks(ctx context.Context, creator string) ([]persistence.Link, error) {
	return s.all[persistence.Link](ctx, "list links", Read,
		`SELECT `+linkColumns+` FROM catbird_links l WHERE creator = @creator AND `+LinkLive+` ORDER BY expires_at, link_key`, Args{"creator": creator})
}

// SharedLinks returns the links of other admins that an account answers.
func (s *Store) SharedLinks(ctx context.Context, account string) ([]persistence.Link, error) {
	return s.all[persistence.Link](ctx, "list shared links", Read, `SELECT `+linkColumns+` FROM `+sharedLinks+` l`,
		Args{"account": account, "limit": conversation.MaxLinks})
}

// LinkAdmins returns the accounts that a link is shared with.
func (s *Store) LinkAdmins(ctx context.Context, creator string, key []byte) ([]string, error) {
	type group struct{ Convo, Admins string }
	found, err := s.all[group](ctx, "find a link's group", Read,
		`SELECT l.convo_id, coalesce((SELECT g.admins FROM catbird_groups g WHERE g.convo_id = l.convo_id), '') `+oneLink, Args{"creator": creator, "key": key})
	if len(found) == 0 {
		return nil, err
	}
	admins := strings.Fields(found[0].Admins)
	if len(admins) < 2 || !slices.Contains(admins, creator) {
		return nil, nil
	}
	return s.all[string](ctx, "list a link's admins", Read, `
		SELECT u.account FROM unnest(@admins) u (account)
		WHERE u.account <> @creator AND (SELECT `+hasAccepted+` FROM members a WHERE a.convo_id = @convo AND a.member_did = u.account)`,
		Args{"convo": found[0].Convo, "creator": creator, "admins": admins})
}

// FindLink returns a live link.
func (s *Store) FindLink(ctx context.Context, creator string, key []byte) (persistence.Link, error) {
	return s.find[persistence.Link](ctx, "find a link", conversation.ErrLinkNotFound,
		`SELECT `+linkColumns+` `+oneLink+` AND `+LinkLive, Args{"creator": creator, "key": key})
}

// RefuseJoinRequest hides a request from the link's creator.
func (s *Store) RefuseJoinRequest(ctx context.Context, creator string, key []byte, account string) error {
	return s.exec(ctx, "refuse a request to join", Change,
		`UPDATE catbird_join_requests SET refused = true WHERE creator = @creator AND link_key = @key AND account = @account`,
		Args{"creator": creator, "key": key, "account": account})
}

// WithdrawJoinRequest hides a request from everybody.
func (s *Store) WithdrawJoinRequest(ctx context.Context, creator string, key []byte, account string) error {
	return s.exec(ctx, "withdraw a request to join", Change, setSignature,
		Args{"creator": creator, "key": key, "account": account, "signature": []byte{0}})
}

// WaitingRequests returns the requests that an account can answer.
func (s *Store) WaitingRequests(ctx context.Context, account string) ([]persistence.JoinRequest, error) {
	return s.all[persistence.JoinRequest](ctx, "list requests to join", Read, `
		SELECT `+requestColumns+`, (SELECT m.left_at FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = r.account) IS NOT NULL,
			(SELECT m.catbird_removed_seq = m.catbird_left_seq FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = r.account) IS TRUE
		FROM (SELECT * FROM catbird_links l WHERE l.creator = @account AND `+LinkLive+` UNION ALL SELECT * FROM `+sharedLinks+` l OFFSET 0) l
		CROSS JOIN LATERAL (SELECT * `+requestsOfLink+` AND `+RequestWaits+` OFFSET 0) r
		WHERE (SELECT true FROM catbird_blocks b WHERE b.account = @account AND b.blocked = r.account) IS NULL
		ORDER BY r.created_at, r.account, r.link_key`,
		Args{"account": account, "limit": conversation.MaxLinks})
}

// FormerMembers returns those of the accounts that have left a conversation, or were removed.
func (s *Store) FormerMembers(ctx context.Context, convo string, accounts []string) ([]string, error) {
	return s.all[string](ctx, "find former members", Read, `
		SELECT u.account FROM unnest(@accounts) u (account)
		WHERE (SELECT m.left_at FROM members m WHERE m.convo_id = @convo AND m.member_did = u.account) IS NOT NULL`,
		Args{"convo": convo, "accounts": accounts})
}

// OwnRequests returns the open requests that an account has made.
func (s *Store) OwnRequests(ctx context.Context, account string) ([]persistence.JoinRequest, error) {
	return s.all[persistence.JoinRequest](ctx, "list own requests to join", Read, `
		SELECT `+requestColumns+`, false, false FROM catbird_join_requests r WHERE r.account = @account AND NOT `+requestWithdrawn+`
			AND (SELECT `+LinkLive+` AND `+requestOpen+` FROM catbird_links l WHERE l.creator = r.creator AND l.link_key = r.link_key)
		ORDER BY r.created_at DESC LIMIT @limit`,
		Args{"account": account, "limit": conversation.MaxAsked})
}
