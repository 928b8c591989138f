package sqlite

import (
	"encoding/hex"
	"strings"
	"time"
	"uuid"

	"catbird/conversation"
	"catbird/persistence"
)

// apply writes a batch that the caller has checked.
func apply(c *conn, wb *conversation.WriteBatch) error {
	no, err := insertRows(c, wb)
	if err != nil {
		return err
	}
	if err := insertPeriods(c, wb); err != nil {
		return err
	}
	for i := range wb.Members {
		if err := applyMember(c, wb.Convo, &wb.Members[i]); err != nil {
			return err
		}
	}
	for _, step := range []func(*conn, *conversation.WriteBatch) error{insertInvitations, acceptBySending, storeGroupInfo, storeGroup, linkSuccessor, attach} {
		if err := step(c, wb); err != nil {
			return err
		}
	}
	if wb.Creator != "" {
		if err := changeCreator(c, wb.Convo, wb.Creator); err != nil {
			return err
		}
		if err := settleCreator(c, wb.Convo); err != nil { // a member may have accepted since the decision
			return err
		}
	}
	for i := range wb.Welcomes {
		if err := insertWelcome(c, wb.Convo, &wb.Welcomes[i]); err != nil {
			return err
		}
	}
	if err := consumeKeyPackages(c, wb); err != nil {
		return err
	}
	for i := range wb.Records {
		if err := insertRecord(c, wb.Convo, &wb.Records[i]); err != nil {
			return err
		}
	}
	return updateConvoRow(c, wb, no)
}

// insertRows inserts the rows of the log. It returns the number (catbird_no) of the last one
// that is not silent, or 0.
func insertRows(c *conn, wb *conversation.WriteBatch) (no int64, err error) {
	for i := range wb.Rows {
		r := &wb.Rows[i]
		res, err := c.result(`
			INSERT INTO messages (id, convo_id, sender_did, message_type, epoch, seq, ciphertext, created_at, expires_at,
				catbird_embed_type, catbird_embed_uri, catbird_client_id, catbird_silent, catbird_kept_until, catbird_digest, catbird_evictable)
			VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, nullif(?13, false), ?14, nullif(?15, x''), nullif(?16, false))`,
			r.ID, wb.Convo, r.Sender, string(r.Kind), r.Epoch, r.Seq, blob(r.Ciphertext), micros(r.At), microsOrNull(r.Expires),
			textOrNull(r.EmbedType), textOrNull(r.EmbedURI), textOrNull(r.ClientID), r.Silent, microsOrNull(r.KeptUntil), r.Digest, r.Evictable)
		if err != nil {
			return 0, err
		}
		if r.Silent {
			continue
		}
		if no, err = res.LastInsertId(); err != nil {
			return 0, err
		}
	}
	return no, nil
}

// updateConvoRow updates the conversation's row. If the unread counts were complete and the
// batch contains no messages, they stay complete.
func updateConvoRow(c *conn, wb *conversation.WriteBatch, no int64) error {
	var activeAt, activeNo any
	if no > 0 {
		activeAt, activeNo = micros(wb.LastActive()), no
	}
	if wb.EndsSilently() {
		_, err := c.exec(`UPDATE conversations SET catbird_silent_seq = ?2, catbird_silent_at = ?3 WHERE id = ?1`, wb.Convo, wb.Seq, micros(wb.Rows[len(wb.Rows)-1].At))
		if err != nil {
			return err
		}
	}
	return c.row(`
		UPDATE conversations SET current_epoch = ?2, catbird_seq = ?3, catbird_rev = catbird_rev + 1, catbird_mls = ?4, updated_at = ?5,
			catbird_last_message_at = coalesce(?6, catbird_last_message_at),
			catbird_last_activity = coalesce(?7, catbird_last_activity),
			catbird_last_no = coalesce(?8, catbird_last_no),
			catbird_folded_seq = CASE WHEN ?9 AND catbird_folded_seq = ?10 THEN ?3 ELSE catbird_folded_seq END
		WHERE id = ?1 RETURNING catbird_rev`,
		wb.Convo, wb.Epoch, wb.Seq, wb.MLS, micros(wb.At), microsOrNull(wb.LastMessage), activeAt, activeNo,
		wb.LastMessage.IsZero(), wb.Base.Seq).scan(&wb.Rev)
}

// insertMember inserts a member, for whom all earlier messages count as read. A former member who
// rejoins keeps their count of sent messages.
var insertMember = `
	INSERT INTO members (convo_id, member_did, user_did, joined_at, catbird_joined_seq, catbird_added_by, catbird_invited,
		catbird_read, catbird_read_count, catbird_read_seq, catbird_archived_at)
	WITH earlier AS MATERIALIZED (SELECT ` + othersUpTo("?5", "?2", "coalesce(m.catbird_own, 0)") + ` AS n,
		(SELECT p.catbird_archived_at FROM members p WHERE p.convo_id = c.catbird_replaces AND p.member_did = ?2) AS archived_at
		FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = ?2 WHERE c.id = ?1)
	SELECT ?1, ?2, ?3, ?4, ?5, ?6, ?7, n, n, ?5, archived_at FROM earlier WHERE true
	ON CONFLICT (convo_id, member_did) DO UPDATE SET joined_at = excluded.joined_at, left_at = NULL,
		catbird_added_by = excluded.catbird_added_by, catbird_invited = excluded.catbird_invited,
		catbird_joined_seq = excluded.catbird_joined_seq, catbird_read = excluded.catbird_read, catbird_left_seq = NULL,
		catbird_read_count = excluded.catbird_read_count, catbird_read_seq = excluded.catbird_read_seq`

func applyMember(c *conn, convo string, m *conversation.MemberChange) error {
	if m.Joined {
		user, _, _ := strings.Cut(m.DID, "#")
		_, err := c.exec(insertMember, convo, m.DID, user, micros(m.At), m.JoinedSeq, m.AddedBy, m.Invited() || m.Declined())
		if err != nil {
			return err
		}
	}
	if m.Left {
		_, err := c.exec(`UPDATE members SET left_at = ?3, catbird_left_seq = ?4, catbird_declined = catbird_invited, catbird_invited = 0,
			catbird_removed_seq = iif(?5, ?4, NULL) WHERE convo_id = ?1 AND member_did = ?2`,
			convo, m.DID, micros(m.At), m.LeftSeq, m.Removed)
		if err != nil {
			return err
		}
	}
	_, err := c.exec(`UPDATE welcome_messages SET catbird_past = 1, consumed = 1 WHERE convo_id = ?1 AND recipient_did = ?2 AND consumed = 0`, convo, m.DID)
	return err
}

// linkSuccessor links a replaced conversation with its successor.
func linkSuccessor(c *conn, wb *conversation.WriteBatch) error {
	if wb.ReplacedBy == "" {
		return nil
	}
	if _, err := c.exec(`UPDATE conversations SET catbird_replaced_by = ?2 WHERE id = ?1`, wb.Convo, wb.ReplacedBy); err != nil {
		return err
	}
	_, err := c.exec(`UPDATE conversations SET catbird_replaces = ?1, catbird_rev = catbird_rev + 1 WHERE id = ?2 AND catbird_replaces = ''`, wb.Convo, wb.ReplacedBy)
	return err
}

// changeCreator changes the creator of a conversation.
func changeCreator(c *conn, convo, creator string) error {
	_, err := c.exec(`UPDATE members SET is_admin = member_did = ?2
		WHERE convo_id = ?1 AND member_did IN (?2, (SELECT creator_did FROM conversations WHERE id = ?1))`, convo, creator)
	if err != nil {
		return err
	}
	_, err = c.exec(`UPDATE conversations SET creator_did = ?2 WHERE id = ?1`, convo, creator)
	return err
}

func insertWelcome(c *conn, convo string, w *conversation.Welcome) error {
	data := uuid.NewV7()
	if _, err := c.exec(`INSERT INTO catbird_welcomes (id, data) VALUES (?1, ?2)`, data.String(), blob(w.Data)); err != nil {
		return err
	}
	for _, r := range w.Recipients {
		var hash any
		if r.KeyPackageHash != nil {
			hash = r.KeyPackageHash
		}
		_, err := c.exec(`
			INSERT INTO welcome_messages (id, convo_id, recipient_did, catbird_welcome, key_package_hash, created_at, catbird_epoch, catbird_seq, catbird_device,
				catbird_past, consumed)
			SELECT ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, k.device, ?9, ?9
			FROM (SELECT coalesce((SELECT catbird_device FROM catbird_key_packages WHERE did = ?3 AND key_package_hash = lower(hex(?5))), '') AS device) k
			WHERE NOT EXISTS (SELECT 1 FROM welcome_messages
				WHERE convo_id = ?2 AND recipient_did = ?3 AND catbird_device = k.device AND catbird_welcome = ?4)`,
			uuid.NewV7().String(), convo, r.DID, data.String(), hash, micros(w.At), w.Epoch, w.Seq, r.Past)
		if err != nil {
			return err
		}
	}
	return nil
}

// checkKeyPackages returns [persistence.Appended] if the batch may use all of its key
// packages.
func checkKeyPackages(c *conn, wb *conversation.WriteBatch) (persistence.AppendOutcome, error) {
	for _, n := range wb.KeyPackageUses {
		var used, devices int64
		err := c.row(`SELECT coalesce(sum(packages), 0), (SELECT count(*) FROM catbird_devices WHERE account = ?2
				AND NOT EXISTS (SELECT 1 FROM catbird_blocks WHERE account = ?2 AND blocked = ?1))
			FROM catbird_key_package_uses WHERE caller = ?1 AND owner = ?2 AND used_at > ?3`,
			n.Caller, n.Owner, micros(time.Now().Add(-conversation.KeyPackageWindow))).scan(&used, &devices)
		if err != nil || used+n.Count > conversation.MaxKeyPackageUses*max(1, devices) {
			return persistence.KeyPackageLimit, err
		}
	}
	for _, r := range wb.KeyPackages {
		var one int
		found, err := c.row(`SELECT 1 FROM catbird_key_packages WHERE did = ?1 AND key_package_hash = ?2 AND consumed = 0 AND expires_at > ?3`,
			r.DID, hex.EncodeToString(r.Hash), micros(time.Now())).found(&one)
		if err != nil || !found {
			return persistence.KeyPackageGone, err
		}
	}
	return persistence.Appended, nil
}

func consumeKeyPackages(c *conn, wb *conversation.WriteBatch) error {
	for _, n := range wb.KeyPackageUses {
		_, err := c.exec(`INSERT INTO catbird_key_package_uses (caller, owner, packages, used_at, convo_id) VALUES (?1, ?2, ?3, ?4, ?5)`,
			n.Caller, n.Owner, n.Count, micros(time.Now()), wb.Convo)
		if err != nil {
			return err
		}
	}
	for _, r := range wb.KeyPackages {
		_, err := c.exec(`UPDATE catbird_key_packages SET consumed = 1, consumed_at = ?3 WHERE did = ?1 AND key_package_hash = ?2 AND NOT catbird_last_resort`,
			r.DID, hex.EncodeToString(r.Hash), micros(time.Now()))
		if err != nil {
			return err
		}
	}
	return nil
}

func insertRecord(c *conn, convo string, r *conversation.IdempotencyRecord) error {
	_, err := c.exec(`
		INSERT INTO catbird_requests (id, convo_id, caller, endpoint, key, digest, epoch, seq, at, response, created_at)
		VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11)`,
		r.ID, convo, r.Caller, string(r.Endpoint), textOrNull(r.Key), r.Digest, r.Result.Epoch, r.Result.Seq, micros(r.Result.At), r.Response,
		micros(time.Now()))
	return err
}
