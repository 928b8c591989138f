package transfer

import (
	"fmt"
	"strings"
)

// table describes the copy of a table, which has the same name in both databases. Times and
// booleans are integers in SQLite, and are converted according to the column's type in PostgreSQL.
type table struct {
	name string
	// order is the key by which SQLite stores the rows, so that reading them needs no sort.
	order string
	// same lists the columns whose values are copied unchanged, separated by white space.
	same string
	// computed are the other columns that get a value in PostgreSQL.
	computed []computedColumn
	// omitted lists the columns of SQLite whose values are not needed.
	omitted string
	// serial is true if a sequence in PostgreSQL generates the column id.
	serial bool
}

// computedColumn is a column of PostgreSQL, and an SQLite expression over the row t.
type computedColumn struct{ name, expression string }

// stampKeyTable already has a row once the target is migrated. The source's row replaces that row.
const stampKeyTable = "catbird_stamp_key"

// tables are in an order that satisfies the foreign keys.
var tables = []table{
	{
		name: "conversations", order: "id",
		same: `id creator_did current_epoch created_at updated_at catbird_cipher_suite catbird_seq catbird_fence catbird_claim catbird_mls
			catbird_folded_seq catbird_trimmed_seq catbird_last_message_at catbird_last_activity catbird_messages catbird_rev
			catbird_silent_seq catbird_silent_at catbird_direct`,
		computed: []computedColumn{
			{"catbird_name", "nullif(catbird_name, '')"},
			{"catbird_description", "nullif(catbird_description, '')"},
			{"catbird_replaced_by", "nullif(catbird_replaced_by, '')"},
			{"catbird_replaces", "nullif(catbird_replaces, '')"},
			{"catbird_protected", "nullif(catbird_protected, false)"},
			{"catbird_legacy_rows", "false"},
		},
		// group_id equals id. catbird_last_no serves SQLite's cursors.
		omitted: "group_id catbird_last_no",
	},
	{
		// An empty catbird_added_by stays empty: in PostgreSQL, NULL would imply the device "".
		name: "members", order: "convo_id, member_did",
		same: `convo_id member_did joined_at left_at catbird_joined_seq catbird_left_seq catbird_own catbird_read
			catbird_read_seq catbird_read_count catbird_added_by catbird_invited catbird_muted catbird_archived_at catbird_except_mentions
			catbird_muted_at catbird_retracted_at catbird_removed_seq`,
		computed: []computedColumn{{"catbird_counted_seq", "catbird_joined_seq"}, {"catbird_declined", "nullif(catbird_declined, false)"}},
		// Both columns follow from member_did and the conversation's creator_did.
		omitted: "user_did is_admin",
	},
	{
		name: "catbird_periods", order: "convo_id, member_did, from_seq",
		same: "convo_id member_did from_seq to_seq",
		// SQLite does not store when a period ended. PostgreSQL compares that time only with rows
		// of the legacy server, so the start of the latest period is close enough.
		computed: []computedColumn{{"left_at", "(SELECT m.joined_at FROM members m WHERE m.convo_id = t.convo_id AND m.member_did = t.member_did)"}},
	},
	{
		name: "messages", order: "catbird_no",
		same: `id convo_id sender_did message_type epoch seq created_at expires_at catbird_embed_type catbird_embed_uri
			catbird_client_id catbird_silent catbird_kept_until catbird_digest catbird_report_tag ciphertext`,
		computed: []computedColumn{{"catbird_v", "1"}},
		// PostgreSQL evicts nothing, so each message stays until it expires.
		omitted: "catbird_no catbird_evictable",
	},
	{name: "catbird_group_infos", order: "convo_id", same: "convo_id epoch data"},
	{name: "catbird_groups", order: "convo_id", same: "convo_id epoch seq admins budget proposals info tree"},
	{name: "catbird_past_groups", order: "convo_id, epoch", same: "convo_id epoch seq info tree"},
	{name: "catbird_rosters", order: "convo_id, hash", same: "convo_id hash data"},
	{name: "catbird_bookmarks", order: "convo_id, account", same: "convo_id account roster_hash data created_at"},
	{name: "catbird_notices", order: "convo_id, kind, id", same: "convo_id kind id sender_did account by_admin seq data created_at late passed_on sent_at"},
	{name: stampKeyTable, order: "id", same: "id key"},
	{name: "catbird_welcomes", order: "id", same: "id data"},
	{
		name: "welcome_messages", order: "id",
		same: `id convo_id recipient_did key_package_hash created_at consumed consumed_at catbird_epoch catbird_seq
			catbird_fetched_at catbird_welcome catbird_device`,
		computed: []computedColumn{{"catbird_past", "nullif(catbird_past, false)"}, {"welcome_data", "x''"}},
	},
	{name: "catbird_devices", order: "did, id", same: "account did id registered_at last_seen_at absent_since replaced_at name signature_key ended_push"},
	{name: "catbird_push_key", order: "id", same: "id public_key private_key"},
	{name: "catbird_push_subscriptions", order: "account, did, device", same: "account did device endpoint p256dh auth server_key url unanswered seen_at max_size"},
	{
		name: "catbird_history_requests", order: "account, did, requester",
		same: "account did requester id created_at expires_at responder responder_key requester_key archive",
	},
	{
		name: "catbird_removed_devices", order: "account, did, id",
		same: "account did id",
		// In SQLite, the column number holds the time of the removal.
		computed: []computedColumn{{"removed_at", "number"}},
		omitted:  "number",
	},
	{
		name: "catbird_key_packages", order: "id", serial: true,
		same: `id did cipher_suite key_package_hash created_at expires_at consumed consumed_at key_data catbird_device
			catbird_last_resort`,
	},
	{
		name: "catbird_used_key_packages", order: "did, hash",
		same: "did deleted_at", computed: []computedColumn{{"hash", "unhex(hash)"}},
	},
	{name: "catbird_blocks", order: "account, blocked", same: "account blocked created_at"},
	{name: "catbird_reports", order: "account, id", same: "account id sender convo_id seq sent_at created_at closed_at deliver_at reason note content unproven versions"},
	// The decisions are copied before the bans and the erasures, whose triggers would otherwise add the same rows.
	{name: "catbird_decisions", order: "account, subject", same: "account subject action decided_at"},
	{name: "catbird_bans", order: "account", same: "account reason created_at"},
	{name: "catbird_private_service", order: "id", same: "id"},
	{name: "catbird_rollback", order: "node", same: "node began_at"},
	{name: "catbird_rollout", order: "id", same: "id version percent set_at plan"},
	{name: "catbird_admissions", order: "account", same: "account invited_by may_invite_at"},
	{name: "catbird_usage", order: "account", same: "account estimate counted counted_at"},
	{
		name: "catbird_uploads", order: "account, id",
		same: "account id convo_id backup_id key size sha256 confirmed attached deleted created_at writable_until expires_at",
	},
	{name: "catbird_backups", order: "account, id", same: "account id device revision updated_at manifest"},
	{name: "catbird_links", order: "creator, link_key", same: "creator link_key convo_id joined_seq erased expires_at record"},
	{name: "catbird_link_admins", order: "creator, link_key, account", same: "creator link_key account"},
	{name: "catbird_join_requests", order: "creator, link_key, account", same: "creator link_key account seq refused created_at signature"},
	{name: "catbird_report_files", order: "account, upload_id, report_id", same: "account upload_id report_id expires_at"},
	{name: "catbird_file_stores", order: "store, term", same: "store term counter files strays"},
	{name: "catbird_stray_files", order: "term, id", same: "term id found_at"},
	{name: "catbird_attachments", order: "convo_id, seq, upload_id", same: "convo_id seq upload_id account expires_at"},
	{
		name: "catbird_invitations", order: "invitee, convo_id, member_did, joined_seq",
		same: "invitee convo_id member_did joined_seq inviter ended created_at",
	},
	{name: "catbird_key_package_uses", order: "id", serial: true, same: "id caller owner packages used_at convo_id"},
	{name: "catbird_access_tokens", order: "hash", same: "hash account did device expires_at issued earliest ahead_ms by_key"},
	{name: "catbird_signing_keys", order: "account", same: "account key fetched_at"},
	{name: "catbird_revocations", order: "account", same: "account revoked_until"},
	{name: "catbird_erasures", order: "account", same: "account requested_at due_at holder step position seq"},
	{name: "catbird_requests", order: "id", same: "id convo_id caller endpoint key digest epoch seq at created_at response"},
	{
		// No node is using the source, so all its sessions have ended, even the session of a killed node. The next node
		// takes over their conversations at once, and sends their pending notifications.
		name: "catbird_sessions", order: "id",
		same:     "id node address ttl_ms counter started_at push_since push_expires_at",
		computed: []computedColumn{{"ended", "true"}, {"ended_at", "coalesce(ended_at, push_expires_at, started_at)"}},
		omitted:  "ended report",
	},
	{name: "catbird_wants", order: "session, convo_id", same: "session convo_id created_at"},
}

// columns returns the names of the columns that get a value in PostgreSQL.
func (t table) columns() []string {
	names := strings.Fields(t.same)
	for _, c := range t.computed {
		names = append(names, c.name)
	}
	return names
}

// sourceSQL returns the SQLite statement for the values of t.columns, without the first skip rows.
func (t table) sourceSQL(skip int64) string {
	values := strings.Fields(t.same)
	for _, c := range t.computed {
		values = append(values, c.expression)
	}
	return fmt.Sprintf("SELECT %s FROM %s t ORDER BY %s LIMIT -1 OFFSET %d", strings.Join(values, ", "), t.name, t.order, skip)
}

// targetSQL returns the PostgreSQL statement that reads t.columns.
func (t table) targetSQL() string {
	return fmt.Sprintf("SELECT %s FROM %s", strings.Join(t.columns(), ", "), t.name)
}
