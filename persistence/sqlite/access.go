package sqlite

import "context"

// access describes the part of a conversation that a caller may read.
type access struct {
	active bool
	locked bool // the caller is an invitee of a protected conversation
	direct bool
	first  int64 // the lowest seq; 0 means all
	last   int64 // the highest seq
	unread int64 // 0 for former members
}

// readAccess returns NotMember to callers who have never been members. It describes the
// latest period of membership.
func readAccess(c *conn, convo, caller string) (access, error) {
	var a access
	var member bool
	var leftSeq int64
	found, err := c.row(`
		SELECT max(c.catbird_seq, coalesce((SELECT max(seq) FROM messages WHERE convo_id = c.id), 0)),
			m.member_did IS NOT NULL, m.member_did IS NOT NULL AND m.left_at IS NULL, coalesce(m.catbird_left_seq, 0),
			coalesce(m.catbird_joined_seq, 0),
			coalesce(CASE WHEN m.left_at IS NULL THEN `+memberUnread+` END, 0),
			c.catbird_protected AND coalesce(m.catbird_invited, 0), c.catbird_direct IS NOT NULL
		FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = ?2
		WHERE c.id = ?1`, convo, caller).found(&a.last, &member, &a.active, &leftSeq, &a.first, &a.unread, &a.locked, &a.direct)
	switch {
	case err != nil:
		return access{}, err
	case !found:
		return access{}, convoNotFound()
	case !member:
		return access{}, notMember()
	case a.active:
		return a, nil
	}
	a.last = min(a.last, leftSeq)
	return a, nil
}

// Epoch returns the current epoch to an active member.
func (s *Store) Epoch(ctx context.Context, convo, caller string) (int64, error) {
	var epoch int64
	err := s.query(ctx, "read epoch", func(c *conn) error {
		var active bool
		found, err := c.row(`
			SELECT c.current_epoch, EXISTS (SELECT 1 FROM members m WHERE m.convo_id = c.id AND m.member_did = ?2 AND m.left_at IS NULL)
			FROM conversations c WHERE c.id = ?1`, convo, caller).found(&epoch, &active)
		return membershipError(found, active, err)
	})
	if err != nil {
		return 0, err
	}
	return epoch, nil
}

// membershipError returns an error unless the conversation was found and the caller is an
// active member.
func membershipError(found, active bool, err error) error {
	switch {
	case err != nil:
		return err
	case !found:
		return convoNotFound()
	case !active:
		return notMember()
	}
	return nil
}

// checkEverMember returns an error unless the caller is or was a member.
func checkEverMember(c *conn, convo, caller string) error {
	var member bool
	found, err := c.row(`
		SELECT EXISTS (SELECT 1 FROM members m WHERE m.convo_id = c.id AND m.member_did = ?2)
		FROM conversations c WHERE c.id = ?1`, convo, caller).found(&member)
	return membershipError(found, member, err)
}

func checkActive(c *conn, convo, caller string) error {
	var active bool
	found, err := c.row(`
		SELECT EXISTS (SELECT 1 FROM members m WHERE m.convo_id = c.id AND m.member_did = ?2 AND m.left_at IS NULL)
		FROM conversations c WHERE c.id = ?1`, convo, caller).found(&active)
	return membershipError(found, active, err)
}
