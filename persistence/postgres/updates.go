package postgres

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

// updatedConvosSQL returns a range of a member's conversations. The last column is the rosterState, or "" if the other
// columns are not valid because the member is no usualMember.
func (sch schema) updatedConvosSQL() string {
	view := strings.Replace(sch.viewSQL(false, "w.recipient_did = $1"), currentEpoch, "coalesce(c.current_epoch, 0)::bigint", 1)
	return `
SELECT ` + ifUsual(view) + `, CASE WHEN ` + usualMember + ` THEN ` + rosterState + ` ELSE '' END
FROM (
	SELECT * FROM members m WHERE m.member_did = $1 AND m.left_at IS NULL
		AND m.convo_id COLLATE "C" > $2 AND ($3 = '' OR m.convo_id COLLATE "C" <= $3)
	ORDER BY m.convo_id COLLATE "C" LIMIT $4
) m CROSS JOIN LATERAL (SELECT * FROM conversations c WHERE c.id = m.convo_id OFFSET 0) c`
}

// updatedEntriesSQL returns each log's entries from the given position on, if the log has entries after that position.
// The result ends with the entry that fills the page.
var updatedEntriesSQL = fill(`
SELECT convo, first, last, id, coalesce(sender_did, ''), coalesce(message_type, ''), coalesce(epoch, 0), seq, ciphertext, created_at,
	coalesce(catbird_embed_type, ''), coalesce(catbird_embed_uri, ''), catbird_silent IS TRUE, deleted
FROM (
	SELECT u.n, u.convo, h.*, p.*, coalesce(sum(coalesce(octet_length(p.ciphertext), 0) + {overhead})
		OVER (ORDER BY u.n, p.seq ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING), 0) AS before
	FROM unnest($2::text[], $3::bigint[]) WITH ORDINALITY u (convo, seq, n)
	CROSS JOIN LATERAL (
		SELECT c.catbird_seq AS last FROM conversations c
		WHERE c.id = u.convo AND c.catbird_seq > u.seq AND NOT ({legacy_may_write} OR {legacy_rows}) OFFSET 0
	) c CROSS JOIN LATERAL (
		SELECT coalesce(m.catbird_joined_seq, 0) AS first, c.last FROM members m WHERE m.convo_id = u.convo AND m.member_did = $1
			AND m.left_at IS NULL AND m.catbird_invited IS NOT TRUE AND coalesce(m.catbird_joined_seq, 0) <= u.seq OFFSET 0
	) h CROSS JOIN LATERAL (
		SELECT m.id, m.sender_did, m.message_type, m.epoch, m.seq, m.created_at, m.catbird_embed_type, m.catbird_embed_uri, m.catbird_silent,
			CASE WHEN NOT {not_expired} THEN ''::bytea WHEN octet_length(m.ciphertext) <= {ciphertext} THEN m.ciphertext END AS ciphertext,
			NOT {not_expired} AS deleted
		FROM messages m WHERE m.convo_id = u.convo AND m.catbird_v IS NOT NULL AND m.seq >= u.seq AND m.seq <= h.last
			AND ({not_expired} OR m.catbird_kept_until > now())
		ORDER BY m.seq LIMIT {page}
	) p ORDER BY u.n, p.seq LIMIT {rows}
) e WHERE before < {bytes} ORDER BY n, seq`,
	"legacy_may_write", legacyMayWrite, "legacy_rows", legacyRows, "not_expired", notExpired,
	"overhead", strconv.Itoa(persistence.UpdatedEntrySize), "ciphertext", strconv.Itoa(persistence.MaxUpdatedCiphertext),
	"page", strconv.Itoa(conversation.MaxPage), "bytes", strconv.Itoa(persistence.MaxUpdatedBytes),
	"rows", strconv.Itoa(persistence.MaxUpdatedBytes/persistence.UpdatedEntrySize))

// ReadUpdates reads a page in one round trip.
func (s *Store) ReadUpdates(ctx context.Context, q persistence.UpdatesQuery) (page persistence.UpdatesPage, err error) {
	st, err := s.requirePrepared()
	if err != nil {
		return page, err
	}
	err = s.pipeline(ctx, s.main, "read updates", reads, func(b *pgx.Batch) {
		page = persistence.UpdatesPage{}
		s.queueUpdatedConvos(b, st, q, &page)
		if len(q.Positions) > 0 && !st.legacy {
			queueUpdatedEntries(b, q, &page)
		}
		if q.Device != nil {
			queueDeviceRecords(b, st, q.Caller, *q.Device, &page.Device)
		}
	})
	if err != nil {
		return persistence.UpdatesPage{}, err
	}
	slices.SortFunc(page.Convos, func(a, b persistence.ConvoView) int { return strings.Compare(a.ID, b.ID) })
	if len(page.Convos) > q.Limit {
		page.EndAt(page.Convos[q.Limit-1].ID)
	}
	return page, nil
}

func (s *Store) queueUpdatedConvos(b *pgx.Batch, st *statements, q persistence.UpdatesQuery, page *persistence.UpdatesPage) {
	var state string
	row := s.newViewRow(false, &state)
	b.Queue(st.updatedConvos, q.Caller, q.After, q.Until, q.Limit+1).Query(eachRow(func(r pgx.Rows) error {
		v, err := row.scan(r)
		if !st.legacy { // the legacy server changes devices without a record
			v.RosterState = state
		}
		page.Convos = append(page.Convos, v)
		return err
	}))
}

func queueUpdatedEntries(b *pgx.Batch, q persistence.UpdatesQuery, page *persistence.UpdatesPage) {
	convos, seqs := make([]string, len(q.Positions)), make([]int64, len(q.Positions))
	for i, p := range q.Positions {
		convos[i], seqs[i] = p.Convo, p.Seq
	}
	var convo string
	var m persistence.Message
	period := persistence.Period{Open: true}
	columns := []any{
		&convo, &period.From, &period.To, &m.ID, &m.Sender, (*string)(&m.Kind), &m.Epoch, &m.Seq, &m.Ciphertext, (*utcTime)(&m.CreatedAt),
		&m.EmbedType, &m.EmbedURI, &m.Silent, &m.Deleted,
	}
	b.Queue(updatedEntriesSQL, q.Caller, convos, seqs).Query(eachRow(func(r pgx.Rows) error {
		if err := r.Scan(columns...); err != nil {
			return err
		}
		page.AddEntry(convo, period, &m)
		return nil
	}))
}

func queueDeviceRecords(b *pgx.Batch, st *statements, did, device string, out *persistence.DeviceRecords) {
	b.Queue(deviceSummarySQL, conversation.Account(did), did, device).Query(func(r pgx.Rows) (err error) {
		out.Summary, err = pgx.CollectOneRow(r, scanDeviceSummary)
		return err
	})
	b.Queue(st.deviceDetails, []string{did}).Query(eachRow(func(r pgx.Rows) error {
		d, err := scanDeviceDetails(&numberedRow{CollectableRow: r})
		out.Devices = append(out.Devices, d)
		return err
	}))
	b.Queue(st.listKeyPackages, did, device).Query(collectInto(&out.KeyPackages))
}
