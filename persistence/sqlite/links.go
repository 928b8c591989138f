package sqlite

import (
	"context"
	"database/sql"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// linkStands is true if l, a row of catbird_links, has not ended before its expiry.
	linkStands = `EXISTS (SELECT 1 FROM members m CROSS JOIN conversations c ON c.id = m.convo_id WHERE m.convo_id = l.convo_id
		AND m.member_did = l.creator AND m.left_at IS NULL AND coalesce(m.catbird_joined_seq, 0) = l.joined_seq AND c.catbird_replaced_by = '')`
	linkLive = `(+l.expires_at > @now AND ` + linkStands + `)`

	// requestOpen is true if r, a request of the link l, has not ended.
	requestOpen = `NOT EXISTS (SELECT 1 FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = r.account AND m.catbird_joined_seq > r.seq)`

	// requestWaits is true if the creator sees r.
	requestWaits = `NOT r.refused AND ` + requestOpen + `
		AND NOT EXISTS (SELECT 1 FROM catbird_blocks b WHERE b.account = r.creator AND b.blocked = r.account)
		AND NOT EXISTS (SELECT 1 FROM catbird_bans b WHERE b.account = r.account)
		AND NOT EXISTS (SELECT 1 FROM catbird_erasures e WHERE e.account = r.account)`

	requestOfLink  = `r.creator = l.creator AND r.link_key = l.link_key`
	requestColumns = `r.creator, r.link_key, r.account, r.signature, r.created_at`

	linkUsed    = `l.erased + (SELECT count(*) FROM catbird_join_requests r WHERE ` + requestOfLink + ` AND ` + requestOpen + `)`
	linkColumns = `l.creator, l.link_key, l.convo_id, l.record, l.expires_at, ` + linkUsed

	// linkShared is true if l is shared with a, a row of catbird_link_admins.
	linkShared = `a.creator = l.creator AND a.link_key = l.link_key AND EXISTS (SELECT 1 FROM catbird_groups g CROSS JOIN members m
		WHERE g.convo_id = l.convo_id AND m.convo_id = l.convo_id AND m.member_did = a.account AND m.left_at IS NULL AND m.catbird_invited IS NOT TRUE
			AND instr(' ' || g.admins || ' ', ' ' || a.account || ' ') AND instr(' ' || g.admins || ' ', ' ' || l.creator || ' '))`
	sharedLinks = `(SELECT l.* FROM catbird_link_admins a CROSS JOIN catbird_links l
		WHERE a.account = @account AND ` + linkLive + ` AND ` + linkShared + ` ORDER BY +l.expires_at DESC, l.link_key LIMIT @limit)`
	selectLinkAdmins = `SELECT a.account FROM catbird_links l CROSS JOIN catbird_link_admins a WHERE l.creator = @creator AND l.link_key = @key AND ` + linkShared

	deleteEndedLinks = `DELETE FROM catbird_links AS l WHERE l.creator = @creator AND NOT ` + linkLive

	creatorMembership = `FROM members WHERE convo_id = @convo AND member_did = @creator AND left_at IS NULL`

	selectLinkState = `
		SELECT EXISTS (SELECT 1 ` + creatorMembership + `), EXISTS (SELECT 1 FROM conversations WHERE id = @convo AND catbird_replaced_by <> ''),
			count(*), coalesce(max(link_key = @key), 0), coalesce(max(link_key = @key AND convo_id = @convo AND instr(record, @fixed) = 1 AND expires_at = @expires), 0)
		FROM catbird_links WHERE creator = @creator`

	insertLink = `INSERT INTO catbird_links (creator, link_key, convo_id, joined_seq, expires_at, record)
		SELECT @creator, @key, @convo, coalesce(catbird_joined_seq, 0), @expires, @record ` + creatorMembership + `
		ON CONFLICT (creator, link_key) DO UPDATE SET record = excluded.record`
	deleteLinkAdmins = `DELETE FROM catbird_link_admins WHERE creator = @creator AND link_key = @key`
	insertLinkAdmin  = `INSERT INTO catbird_link_admins (creator, link_key, account) VALUES (?1, ?2, ?3)`

	listLinks = `SELECT ` + linkColumns + ` FROM catbird_links l
		WHERE creator = @creator AND ` + linkLive + ` ORDER BY +expires_at, link_key`

	oneLink = `FROM catbird_links AS l WHERE l.creator = @creator AND l.link_key = @key`

	insertRequestToJoin = `INSERT INTO catbird_join_requests (creator, link_key, account, seq, created_at, signature)
		VALUES (@creator, @key, @account, @seq, @at, @signature)
		ON CONFLICT (creator, link_key, account) DO UPDATE SET seq = @seq, created_at = @at, signature = @signature, refused = 0`

	refuseRequest = `UPDATE catbird_join_requests SET refused = 1 WHERE creator = @creator AND link_key = @key AND account = @account`

	selectWaitingRequests = `SELECT ` + requestColumns + `,
			(SELECT m.left_at FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = r.account) IS NOT NULL
		FROM (SELECT * FROM catbird_links l WHERE l.creator = @account AND ` + linkLive + ` UNION ALL SELECT * FROM ` + sharedLinks + `) l
		CROSS JOIN catbird_join_requests r ON ` + requestOfLink + ` WHERE ` + requestWaits + `
			AND NOT EXISTS (SELECT 1 FROM catbird_blocks b WHERE b.account = @account AND b.blocked = r.account)
		ORDER BY r.created_at, r.account, r.link_key`

	selectFormerMembers = `SELECT a.value FROM json_each(?2) a
		WHERE (SELECT m.left_at FROM members m WHERE m.convo_id = ?1 AND m.member_did = a.value) IS NOT NULL`

	selectOwnRequests = `SELECT ` + requestColumns + `, 0 FROM catbird_join_requests r CROSS JOIN catbird_links l ON ` + requestOfLink + `
		WHERE r.account = @account AND ` + linkLive + ` AND ` + requestOpen + ` ORDER BY r.created_at DESC LIMIT @limit`

	deleteExpiredLinks = `DELETE FROM catbird_links WHERE rowid IN (SELECT rowid FROM catbird_links WHERE expires_at <= ?1 ORDER BY expires_at LIMIT ?2)`

	// linksAsked are the links of an account's next batch of requests.
	linksAsked = `(SELECT creator, link_key FROM catbird_join_requests WHERE account = @account ORDER BY created_at, creator, link_key LIMIT @limit)`
)

var selectJoinState = `
	SELECT l.convo_id, (SELECT catbird_seq FROM conversations WHERE id = l.convo_id),
		EXISTS (SELECT 1 FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = @account AND m.left_at IS NULL AND NOT ` + hiddenFromMember + `),
		EXISTS (SELECT 1 FROM catbird_blocks WHERE account = @account AND blocked = @creator),
		EXISTS (SELECT 1 FROM catbird_join_requests r WHERE ` + requestOfLink + ` AND r.account = @account AND ` + requestOpen + `),
		` + linkUsed + `
	` + oneLink + ` AND ` + linkLive

func linkArgs(creator string, key []byte, more ...any) []any {
	return append(more, sql.Named("creator", creator), sql.Named("key", key), namedNow())
}

func linkFields(l *persistence.Link) []any {
	return []any{&l.Creator, &l.Key, &l.Convo, &l.Record, (*storedTime)(&l.ExpiresAt), &l.Used}
}

func requestFields(r *persistence.JoinRequest) []any {
	return []any{&r.Creator, &r.Key, &r.Account, &r.Signature, (*storedTime)(&r.CreatedAt), &r.WasMember}
}

// PutLink stores an invitation link.
func (s *Store) PutLink(ctx context.Context, l persistence.Link, admins ...string) error {
	fixed, _ := conversation.SplitLinkRecord(l.Record)
	args := linkArgs(l.Creator, l.Key, sql.Named("convo", l.Convo), sql.Named("record", l.Record), sql.Named("fixed", fixed), sql.Named("expires", micros(l.ExpiresAt)))
	return s.write(ctx, "store a link", func(c *conn) error {
		if _, err := c.exec(deleteEndedLinks, args...); err != nil {
			return err
		}
		var state persistence.LinkState
		if err := c.row(selectLinkState, args...).scan(&state.Member, &state.Replaced, &state.Links, &state.Exists, &state.Same); err != nil {
			return err
		}
		if isNew, err := state.Admit(); !isNew {
			return err
		}
		if err := c.takeRoom(len(l.Record)); err != nil {
			return err
		}
		for _, statement := range []string{insertLink, deleteLinkAdmins} {
			if _, err := c.exec(statement, args...); err != nil {
				return err
			}
		}
		for _, admin := range admins {
			if _, err := c.exec(insertLinkAdmin, l.Creator, l.Key, admin); err != nil {
				return err
			}
		}
		return nil
	})
}

// RequestToJoin stores a request.
func (s *Store) RequestToJoin(ctx context.Context, r persistence.JoinRequest) (state persistence.JoinState, err error) {
	args := linkArgs(r.Creator, r.Key, sql.Named("account", r.Account), sql.Named("signature", r.Signature), sql.Named("at", micros(r.CreatedAt)))
	err = s.write(ctx, "store a request to join", func(c *conn) error {
		state = persistence.JoinState{}
		if _, err := c.row(selectJoinState, args...).found(&state.Convo, &state.Seq, &state.Member, &state.BlocksCreator, &state.Open, &state.Requests); err != nil {
			return err
		}
		if isNew, err := state.Admit(); !isNew {
			return err
		}
		if err := c.takeRoom(len(r.Signature)); err != nil {
			return err
		}
		_, err := c.exec(insertRequestToJoin, append(args, sql.Named("seq", state.Seq))...)
		return err
	})
	return state, err
}

// DeleteLink deletes a link with its requests.
func (s *Store) DeleteLink(ctx context.Context, creator string, key []byte) error {
	return s.write(ctx, "delete a link", func(c *conn) error {
		_, err := c.exec(`DELETE `+oneLink, linkArgs(creator, key)...)
		return err
	})
}

// ListLinks returns an account's live links.
func (s *Store) ListLinks(ctx context.Context, creator string) ([]persistence.Link, error) {
	return queryAll(ctx, s, "list links", linkFields, listLinks, sql.Named("creator", creator), namedNow())
}

// SharedLinks returns the links of other admins that an account answers.
func (s *Store) SharedLinks(ctx context.Context, account string) ([]persistence.Link, error) {
	return queryAll(ctx, s, "list shared links", linkFields, `SELECT `+linkColumns+` FROM `+sharedLinks+` l`,
		sql.Named("account", account), sql.Named("limit", conversation.MaxLinks), namedNow())
}

// LinkAdmins returns the accounts that a link is shared with.
func (s *Store) LinkAdmins(ctx context.Context, creator string, key []byte) ([]string, error) {
	return queryAll(ctx, s, "list a link's admins", func(did *string) []any { return []any{did} }, selectLinkAdmins, linkArgs(creator, key)...)
}

// FindLink returns a live link.
func (s *Store) FindLink(ctx context.Context, creator string, key []byte) (l persistence.Link, err error) {
	err = s.query(ctx, "find a link", func(c *conn) error {
		found, err := c.row(`SELECT `+linkColumns+` `+oneLink+` AND `+linkLive, linkArgs(creator, key)...).found(linkFields(&l)...)
		if err == nil && !found {
			return conversation.ErrLinkNotFound
		}
		return err
	})
	return l, err
}

// RefuseJoinRequest hides a request from the link's creator.
func (s *Store) RefuseJoinRequest(ctx context.Context, creator string, key []byte, account string) error {
	return s.write(ctx, "refuse a request to join", func(c *conn) error {
		_, err := c.exec(refuseRequest, linkArgs(creator, key, sql.Named("account", account))...)
		return err
	})
}

// WaitingRequests returns the requests that an account can answer.
func (s *Store) WaitingRequests(ctx context.Context, account string) ([]persistence.JoinRequest, error) {
	return queryAll(ctx, s, "list requests to join", requestFields, selectWaitingRequests,
		sql.Named("account", account), sql.Named("limit", conversation.MaxLinks), namedNow())
}

// FormerMembers returns those of the accounts that have left a conversation, or were removed.
func (s *Store) FormerMembers(ctx context.Context, convo string, accounts []string) ([]string, error) {
	return queryAll(ctx, s, "find former members", oneField[string], selectFormerMembers, convo, jsonList(accounts))
}

// OwnRequests returns the open requests that an account has made.
func (s *Store) OwnRequests(ctx context.Context, account string) ([]persistence.JoinRequest, error) {
	return queryAll(ctx, s, "list own requests to join", requestFields, selectOwnRequests,
		sql.Named("account", account), sql.Named("limit", conversation.MaxAsked), namedNow())
}
