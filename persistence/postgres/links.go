package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

// The conditions are scalar subqueries, so that the planner cannot join a whole table.
const (
	// linkLive is true if l, a row of catbird_links, has not ended.
	linkLive = `(l.expires_at > now() AND (SELECT c.catbird_replaced_by IS NULL FROM conversations c WHERE c.id = l.convo_id)
	AND (SELECT m.left_at IS NULL AND coalesce(m.catbird_joined_seq, 0) = l.joined_seq FROM members m
		WHERE m.convo_id = l.convo_id AND m.member_did = l.creator)) IS TRUE`

	// requestOpen is true if r, a request of the link l, has not ended.
	requestOpen = `(SELECT m.catbird_joined_seq > r.seq FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = r.account) IS NOT TRUE`

	// requestWaits is true if the creator sees r.
	requestWaits = `NOT r.refused AND ` + requestOpen + `
	AND (SELECT true FROM catbird_blocks b WHERE b.account = r.creator AND b.blocked = r.account) IS NULL
	AND (SELECT true FROM catbird_bans b WHERE b.account = r.account) IS NULL
	AND (SELECT true FROM catbird_erasures e WHERE e.account = r.account) IS NULL`

	requestsOfLink = `FROM catbird_join_requests r WHERE r.creator = l.creator AND r.link_key = l.link_key`
	requestColumns = `r.creator, r.link_key, r.account, r.signature, r.created_at`

	linkUsed    = `l.erased + (SELECT count(*) ` + requestsOfLink + ` AND ` + requestOpen + `)`
	linkColumns = `l.creator, l.link_key, l.convo_id, l.record, l.expires_at, ` + linkUsed

	// linkShared is true if l is shared with a, a row of catbird_link_admins.
	linkShared = `(SELECT string_to_array(g.admins, ' ') @> ARRAY[a.account, l.creator] FROM catbird_groups g WHERE g.convo_id = l.convo_id)
	AND (SELECT m.left_at IS NULL AND m.catbird_invited IS NOT TRUE FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = a.account)`
	adminsOfLink = `SELECT a.account FROM catbird_link_admins a WHERE a.creator = l.creator AND a.link_key = l.link_key AND ` + linkShared
	sharedLinks  = `(SELECT l.* FROM catbird_link_admins a
	CROSS JOIN LATERAL (SELECT * FROM catbird_links l WHERE l.creator = a.creator AND l.link_key = a.link_key OFFSET 0) l
	WHERE a.account = @account AND ` + linkLive + ` AND ` + linkShared + ` ORDER BY l.expires_at DESC, l.link_key LIMIT @limit)`

	// lockLinksSQL serializes additions to an account's links, so that their limit holds.
	lockLinksSQL        = `SELECT pg_advisory_xact_lock(hashtextextended('catbird links of ' || @creator, 0))`
	deleteEndedLinksSQL = `DELETE FROM catbird_links l WHERE l.creator = @creator AND NOT ` + linkLive

	creatorMembership = `FROM members WHERE convo_id = @convo AND member_did = @creator AND left_at IS NULL`

	linkStateSQL = `
SELECT EXISTS (SELECT ` + creatorMembership + `), EXISTS (SELECT FROM conversations WHERE id = @convo AND catbird_replaced_by IS NOT NULL),
	count(*), coalesce(bool_or(link_key = @key), false),
	coalesce(bool_or(link_key = @key AND convo_id = @convo AND position(@fixed::bytea IN record) = 1 AND expires_at = @expires), false)
FROM catbird_links WHERE creator = @creator`

	insertLinkSQL = `
INSERT INTO catbird_links (creator, link_key, convo_id, joined_seq, expires_at, record)
SELECT member_did, @key::bytea, convo_id, coalesce(catbird_joined_seq, 0), @expires::timestamptz, @record::bytea ` + creatorMembership + `
ON CONFLICT (creator, link_key) DO UPDATE SET record = excluded.record`
	deleteLinkAdminsSQL = `DELETE FROM catbird_link_admins WHERE creator = @creator AND link_key = @key`
	insertLinkAdminsSQL = `INSERT INTO catbird_link_admins (creator, link_key, account) SELECT l.creator, l.link_key, unnest(@admins::text[]) ` + oneLink

	listLinksSQL = `SELECT ` + linkColumns + ` FROM catbird_links l
WHERE creator = @creator AND ` + linkLive + ` ORDER BY expires_at, link_key`

	oneLink = `FROM catbird_links l WHERE l.creator = @creator AND l.link_key = @key`

	insertRequestToJoinSQL = `
INSERT INTO catbird_join_requests (creator, link_key, account, seq, created_at, signature) VALUES (@creator, @key, @account, @seq, @at, @signature)
ON CONFLICT (creator, link_key, account) DO UPDATE SET seq = @seq, created_at = @at, signature = @signature, refused = false`

	refuseRequestSQL = `UPDATE catbird_join_requests SET refused = true WHERE creator = @creator AND link_key = @key AND account = @account`

	waitingRequestsSQL = `
SELECT ` + requestColumns + `, (SELECT m.left_at FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = r.account) IS NOT NULL
FROM (SELECT * FROM catbird_links l WHERE l.creator = @account AND ` + linkLive + ` UNION ALL ` + sharedLinks + ` OFFSET 0) l
CROSS JOIN LATERAL (SELECT * ` + requestsOfLink + ` AND ` + requestWaits + ` OFFSET 0) r
WHERE (SELECT true FROM catbird_blocks b WHERE b.account = @account AND b.blocked = r.account) IS NULL ORDER BY r.created_at, r.account, r.link_key`

	formerMembersSQL = `
SELECT account FROM unnest($2::text[]) account
WHERE (SELECT m.left_at FROM members m WHERE m.convo_id = $1 AND m.member_did = account) IS NOT NULL`

	ownRequestsSQL = `
SELECT ` + requestColumns + `, false FROM catbird_join_requests r WHERE r.account = @account
	AND (SELECT ` + linkLive + ` AND ` + requestOpen + ` FROM catbird_links l WHERE l.creator = r.creator AND l.link_key = r.link_key)
ORDER BY r.created_at DESC LIMIT @limit`

	deleteExpiredLinksSQL = `DELETE FROM catbird_links WHERE ctid = ANY(ARRAY(SELECT ctid FROM catbird_links
	WHERE expires_at <= now() ORDER BY expires_at LIMIT @limit FOR UPDATE SKIP LOCKED))`

	eraseJoinRequestsSQL = `
WITH gone AS (
	DELETE FROM catbird_join_requests WHERE ctid = ANY(ARRAY(SELECT ctid FROM catbird_join_requests WHERE account = @account LIMIT @limit))
	RETURNING creator, link_key
)
UPDATE catbird_links l SET erased = erased + 1 FROM gone WHERE l.creator = gone.creator AND l.link_key = gone.link_key`
)

// joinStateSQL reads the seq and the membership in one snapshot, so a concurrent addition ends the request.
var joinStateSQL = `
SELECT l.convo_id, (SELECT ` + currentSeq + ` FROM conversations c WHERE c.id = l.convo_id),
	(SELECT m.left_at IS NULL AND ` + memberVisible("@account") + ` FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = @account) IS TRUE,
	EXISTS (SELECT FROM catbird_blocks WHERE account = @account AND blocked = @creator),
	(SELECT ` + requestOpen + ` ` + requestsOfLink + ` AND r.account = @account) IS TRUE,
	` + linkUsed + `
` + oneLink + ` AND ` + linkLive

// PutLink stores an invitation link.
func (s *Store) PutLink(ctx context.Context, l persistence.Link, admins ...string) error {
	fixed, _ := conversation.SplitLinkRecord(l.Record)
	args := pgx.NamedArgs{"creator": l.Creator, "key": l.Key, "convo": l.Convo, "record": l.Record, "expires": l.ExpiresAt, "fixed": fixed, "admins": admins}
	_, err := storeIfAdmitted[persistence.LinkState](ctx, s, "store a link", args, []string{lockLinksSQL, deleteEndedLinksSQL}, linkStateSQL,
		func(b *pgx.Batch, _ persistence.LinkState) {
			b.Queue(insertLinkSQL, args)
			b.Queue(deleteLinkAdminsSQL, args)
			b.Queue(insertLinkAdminsSQL, args)
		})
	return err
}

// RequestToJoin stores a request. It locks the link, so that the limit holds.
func (s *Store) RequestToJoin(ctx context.Context, r persistence.JoinRequest) (persistence.JoinState, error) {
	args := pgx.NamedArgs{"creator": r.Creator, "key": r.Key, "account": r.Account, "signature": r.Signature, "at": r.CreatedAt}
	return storeIfAdmitted(ctx, s, "store a request to join", args, []string{`SELECT ` + oneLink + ` FOR UPDATE`}, joinStateSQL,
		func(b *pgx.Batch, state persistence.JoinState) {
			args["seq"] = state.Seq
			b.Queue(insertRequestToJoinSQL, args)
		})
}

// storeIfAdmitted runs the statements first, reads a state, and commits with write if the state admits that.
// Without a row, the state is the zero value.
func storeIfAdmitted[State interface{ Admit() (bool, error) }](
	ctx context.Context, s *Store, operation string, args pgx.NamedArgs, first []string, stateSQL string, write func(*pgx.Batch, State),
) (state State, refusal error) {
	err := s.transaction(ctx, operation, func(ctx context.Context, conn *pgx.Conn) error {
		var found []State
		err := send(ctx, conn, func(b *pgx.Batch) {
			queueBegin(ctx, b, 0)
			for _, sql := range first {
				b.Queue(sql, args)
			}
			b.Queue(stateSQL, args).Query(collectInto(&found))
		})
		if err != nil {
			return &uncommittedError{reads, err}
		}
		if state = *new(State); len(found) > 0 {
			state = found[0]
		}
		var isNew bool
		if isNew, refusal = state.Admit(); !isNew {
			return nil
		}
		return send(ctx, conn, func(b *pgx.Batch) {
			write(b, state)
			b.Queue("COMMIT")
		})
	})
	if err != nil {
		return state, err
	}
	return state, refusal
}

// DeleteLink deletes a link with its requests.
func (s *Store) DeleteLink(ctx context.Context, creator string, key []byte) error {
	return s.pipeline(ctx, s.main, "delete a link", changes, func(b *pgx.Batch) {
		b.Queue(`DELETE `+oneLink, pgx.NamedArgs{"creator": creator, "key": key})
	})
}

// ListLinks returns an account's live links.
func (s *Store) ListLinks(ctx context.Context, creator string) ([]persistence.Link, error) {
	return selectAll[persistence.Link](ctx, s, "list links", reads, listLinksSQL, pgx.NamedArgs{"creator": creator})
}

// SharedLinks returns the links of other admins that an account answers.
func (s *Store) SharedLinks(ctx context.Context, account string) ([]persistence.Link, error) {
	return selectAll[persistence.Link](ctx, s, "list shared links", reads, `SELECT `+linkColumns+` FROM `+sharedLinks+` l`,
		pgx.NamedArgs{"account": account, "limit": conversation.MaxLinks})
}

// LinkAdmins returns the accounts that a link is shared with.
func (s *Store) LinkAdmins(ctx context.Context, creator string, key []byte) ([]string, error) {
	found, err := selectAll[struct{ Admins []string }](ctx, s, "list a link's admins", reads, `SELECT ARRAY(`+adminsOfLink+`) `+oneLink,
		pgx.NamedArgs{"creator": creator, "key": key})
	if len(found) == 0 {
		return nil, err
	}
	return found[0].Admins, err
}

// FindLink returns a live link.
func (s *Store) FindLink(ctx context.Context, creator string, key []byte) (persistence.Link, error) {
	found, err := selectAll[persistence.Link](ctx, s, "find a link", reads, `SELECT `+linkColumns+` `+oneLink+` AND `+linkLive,
		pgx.NamedArgs{"creator": creator, "key": key})
	switch {
	case err != nil:
		return persistence.Link{}, err
	case len(found) == 0:
		return persistence.Link{}, conversation.ErrLinkNotFound
	}
	return found[0], nil
}

// RefuseJoinRequest hides a request from the link's creator.
func (s *Store) RefuseJoinRequest(ctx context.Context, creator string, key []byte, account string) error {
	return s.pipeline(ctx, s.main, "refuse a request to join", changes, func(b *pgx.Batch) {
		b.Queue(refuseRequestSQL, pgx.NamedArgs{"creator": creator, "key": key, "account": account})
	})
}

// WaitingRequests returns the requests that an account can answer.
func (s *Store) WaitingRequests(ctx context.Context, account string) ([]persistence.JoinRequest, error) {
	return selectAll[persistence.JoinRequest](ctx, s, "list requests to join", reads, waitingRequestsSQL,
		pgx.NamedArgs{"account": account, "limit": conversation.MaxLinks})
}

// FormerMembers returns those of the accounts that have left a conversation, or were removed.
func (s *Store) FormerMembers(ctx context.Context, convo string, accounts []string) (former []string, err error) {
	err = s.pipeline(ctx, s.main, "find former members", reads, func(b *pgx.Batch) {
		b.Queue(formerMembersSQL, convo, accounts).Query(func(rows pgx.Rows) (err error) {
			former, err = pgx.CollectRows(rows, pgx.RowTo[string])
			return err
		})
	})
	return former, err
}

// OwnRequests returns the open requests that an account has made.
func (s *Store) OwnRequests(ctx context.Context, account string) ([]persistence.JoinRequest, error) {
	return selectAll[persistence.JoinRequest](ctx, s, "list own requests to join", reads, ownRequestsSQL,
		pgx.NamedArgs{"account": account, "limit": conversation.MaxAsked})
}
