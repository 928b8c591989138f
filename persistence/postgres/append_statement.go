package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
)

// appendSQL stores batches whose conversations are locked. Each parameter is one column of an
// array of batches, IDs or rows; [appendParameters] has their values.
//
// Most transactions hold only messages whose IDs are derived from their idempotency keys, and that
// are neither silent nor disappearing. They run the statement without the lines between
// "-- begin changes" and "-- end changes", because PostgreSQL sets up every part of a plan for every call.
//
// Arrays are unnested in select lists: in FROM, each would first be copied into a temporary store.
// Subqueries that return at most one row, and OFFSET 0, make PostgreSQL use an index for each batch
// or row, whatever its statistics are.
const appendSQL = `
-- The batches whose conversation still has the version on which they were built.
WITH batch AS MATERIALIZED (
	SELECT b.*, c.at, c.rev,
		-- One of the batch's IDs or idempotency keys is stored already.
		b.n = ANY(ARRAY(
			SELECT x.batch FROM (SELECT unnest(@logged_batch::int[]) AS batch, unnest(@logged_id::text[]) AS id) x
			WHERE (SELECT true FROM messages m WHERE m.id = x.id)
			-- begin changes
			UNION ALL
			-- IDs are ordered by time, so usually no record is as new as the oldest of them. The first
			-- condition checks that once, and saves most of the lookups.
			SELECT x.batch FROM unnest(@recorded_batch::int[], @recorded_id::text[]) x (batch, id)
			WHERE (SELECT true FROM catbird_requests r WHERE r.id >= (SELECT min(o.id) FROM unnest(@recorded_id::text[]) o (id)) LIMIT 1)
				AND (SELECT true FROM catbird_requests r WHERE r.id = x.id)
			UNION ALL
			SELECT k.batch FROM unnest(@key_batch::int[], @key_convo::text[], @key_caller::text[], @key_endpoint::text[], @key::text[])
				k (batch, convo, caller, endpoint, key)
			WHERE (SELECT true FROM catbird_requests r
				WHERE r.convo_id = k.convo AND r.caller = k.caller AND r.endpoint = k.endpoint AND r.key = k.key)
			-- end changes
		)) AS repeated,
		-- A key package is used up or has expired. No other batch has key packages of the same account.
		false
			-- begin changes
			OR b.n = ANY(ARRAY(SELECT p.batch FROM unnest(@package_batch::int[], @package_did::text[], @package_hash::text[]) p (batch, did, hash)
				WHERE (SELECT true FROM {key_packages} k
					WHERE k.did = p.did AND {same_hash} AND ` + keyPackageUsable + ` LIMIT 1) IS NULL))
			-- end changes
		AS package_gone,
		-- The caller would use too many key packages of one account.
		false
			-- begin changes
			OR b.n = ANY(ARRAY(SELECT u.batch
				FROM unnest(@use_batch::int[], @use_caller::text[], @use_owner::text[], @use_packages::bigint[]) u (batch, caller, owner, packages)
				WHERE u.packages + (SELECT coalesce(sum(k.packages), 0) FROM catbird_key_package_uses k
					WHERE k.caller = u.caller AND k.owner = u.owner AND k.used_at > now() - {window}
						-- The owner may have accepted with a message that its row of members does not show yet.
						AND (SELECT true FROM catbird_invitations i WHERE i.invitee = k.owner AND i.convo_id = k.convo_id
							AND (i.inviter = k.caller AND NOT i.ended AND catbird_has_accepted(i.convo_id, i.member_did)) IS TRUE LIMIT 1) IS NULL)
					> {max_uses} * greatest(1, (SELECT count(*) FROM catbird_devices d WHERE d.account = u.owner AND NOT d.removed
						AND (SELECT true FROM catbird_blocks b WHERE b.account = u.owner AND b.blocked = u.caller) IS NULL))))
			-- end changes
		AS over_limit
	FROM (
		SELECT unnest(@batch::int[]) AS n, unnest(@convo::text[]) AS convo,
			unnest(@base_epoch::bigint[]) AS base_epoch, unnest(@base_seq::bigint[]) AS base_seq, unnest(@base_fence::bigint[]) AS base_fence,
			unnest(@base_rev::bigint[]) AS base_rev, unnest(@epoch::bigint[]) AS epoch, unnest(@seq::bigint[]) AS seq,
			unnest(@mls::boolean[]) AS mls, unnest(@claim::text[]) AS claim, unnest(@changed_at::timestamptz[]) AS changed_at,
			unnest(@active_at::timestamptz[]) AS active_at, unnest(@last_message_at::timestamptz[]) AS last_message_at
	) b
	CROSS JOIN LATERAL (
		SELECT c.ctid AS at, coalesce(c.catbird_rev, 0) + 1 AS rev FROM conversations c
		WHERE c.id = b.convo AND coalesce(c.current_epoch, 0) = b.base_epoch AND coalesce(c.catbird_seq, 0) = b.base_seq
			AND coalesce(c.catbird_fence, 0) = b.base_fence
			-- A batch that claims was built on a peek, and a late append of a former owner may have changed only the members.
			AND (coalesce(b.claim, '') = '' OR coalesce(c.catbird_rev, 0) = b.base_rev)
		OFFSET 0
	) c
),
-- Advances the conversations of the batches that nothing stands against. The lock keeps ctid valid.
stored AS (
	UPDATE conversations c SET
		current_epoch = b.epoch, catbird_seq = b.seq, catbird_rev = b.rev, updated_at = b.changed_at,
		catbird_mls = CASE WHEN b.mls THEN true ELSE c.catbird_mls END,
		catbird_claim = nullif(coalesce(b.claim, c.catbird_claim), ''), catbird_fence = b.base_fence + (b.claim IS NOT NULL)::int,
		-- begin changes
		catbird_silent_seq = CASE WHEN (@silent_at::timestamptz[])[b.n] IS NULL THEN c.catbird_silent_seq ELSE b.seq END,
		catbird_silent_at = coalesce((@silent_at::timestamptz[])[b.n], c.catbird_silent_at),
		-- end changes
		catbird_last_activity = coalesce(b.active_at, c.catbird_last_activity),
		catbird_last_message_at = coalesce(b.last_message_at, c.catbird_last_message_at)
	FROM batch b
	WHERE c.ctid = b.at AND NOT (b.repeated OR b.package_gone OR b.over_limit)
	RETURNING b.n
),
-- Adds their rows to the logs. The ciphertexts are the last parameter, because pgx copies what it
-- has encoded when a later one needs a larger buffer.
logged AS (
	INSERT INTO messages (id, convo_id, sender_did, message_type, epoch, seq, ciphertext, created_at, expires_at,
		-- begin changes
		catbird_silent, catbird_kept_until, catbird_digest,
		-- end changes
		catbird_v, catbird_embed_type, catbird_embed_uri, catbird_client_id)
	SELECT r.id, (@convo::text[])[r.batch], r.sender, r.kind, r.epoch, r.seq, r.ciphertext, r.at, r.expires_at,
		-- begin changes
		nullif(r.silent, false), r.kept_until, r.digest,
		-- end changes
		1, r.embed_type, r.embed_uri, r.client_id
	FROM (
		SELECT unnest(@row_batch::int[]) AS batch, unnest(@row_id::text[]) AS id, unnest(@row_sender::text[]) AS sender,
			unnest(@row_kind::text[]) AS kind, unnest(@row_epoch::bigint[]) AS epoch, unnest(@row_seq::bigint[]) AS seq,
			unnest(@row_at::timestamptz[]) AS at, unnest(@row_expires_at::timestamptz[]) AS expires_at,
			-- begin changes
			unnest(@row_silent::boolean[]) AS silent, unnest(@row_kept_until::timestamptz[]) AS kept_until, unnest(@row_digest::bytea[]) AS digest,
			-- end changes
			unnest(@row_embed_type::text[]) AS embed_type, unnest(@row_embed_uri::text[]) AS embed_uri,
			unnest(@row_client_id::text[]) AS client_id, unnest(@row_ciphertext::bytea[]) AS ciphertext
	) r
	WHERE r.batch = ANY(ARRAY(SELECT n FROM stored))
)
-- A batch without a row in the result was built on another version.
SELECT b.n, b.n = ANY(ARRAY(SELECT n FROM stored)), b.repeated, b.over_limit, b.rev FROM batch b`

// appendColumns holds the arguments of appendSQL.
type appendColumns struct {
	batches          batchColumns
	rows             rowColumns
	logged, recorded changeColumns
	keys             keyColumns
	packages         packageColumns
	uses             useColumns
	options          optionColumns
}

// appendParameters maps each parameter of appendSQL to its column.
var appendParameters = map[string]func(*appendColumns) any{
	"batch":           func(c *appendColumns) any { return c.batches.n },
	"convo":           func(c *appendColumns) any { return c.batches.convo },
	"base_epoch":      func(c *appendColumns) any { return c.batches.baseEpoch },
	"base_seq":        func(c *appendColumns) any { return c.batches.baseSeq },
	"base_fence":      func(c *appendColumns) any { return c.batches.baseFence },
	"base_rev":        func(c *appendColumns) any { return c.batches.baseRev },
	"epoch":           func(c *appendColumns) any { return c.batches.epoch },
	"seq":             func(c *appendColumns) any { return c.batches.seq },
	"mls":             func(c *appendColumns) any { return c.batches.mls },
	"claim":           func(c *appendColumns) any { return c.batches.claim },
	"changed_at":      func(c *appendColumns) any { return c.batches.changed },
	"active_at":       func(c *appendColumns) any { return c.batches.active },
	"last_message_at": func(c *appendColumns) any { return c.batches.lastMessage },

	"row_batch":      func(c *appendColumns) any { return c.rows.batch },
	"row_id":         func(c *appendColumns) any { return c.rows.id },
	"row_sender":     func(c *appendColumns) any { return c.rows.sender },
	"row_kind":       func(c *appendColumns) any { return c.rows.kind },
	"row_epoch":      func(c *appendColumns) any { return c.rows.epoch },
	"row_seq":        func(c *appendColumns) any { return c.rows.seq },
	"row_at":         func(c *appendColumns) any { return c.rows.at },
	"row_expires_at": func(c *appendColumns) any { return c.rows.expires },
	"row_embed_type": func(c *appendColumns) any { return c.rows.embedType },
	"row_embed_uri":  func(c *appendColumns) any { return c.rows.embedURI },
	"row_client_id":  func(c *appendColumns) any { return c.rows.clientID },
	"row_ciphertext": func(c *appendColumns) any { return c.rows.ciphertext },

	"silent_at":      func(c *appendColumns) any { return c.options.silentAt },
	"row_silent":     func(c *appendColumns) any { return c.options.silent },
	"row_kept_until": func(c *appendColumns) any { return c.options.keptUntil },
	"row_digest":     func(c *appendColumns) any { return c.options.digest },

	"logged_batch":   func(c *appendColumns) any { return c.logged.batch },
	"logged_id":      func(c *appendColumns) any { return c.logged.id },
	"recorded_batch": func(c *appendColumns) any { return c.recorded.batch },
	"recorded_id":    func(c *appendColumns) any { return c.recorded.id },
	"key_batch":      func(c *appendColumns) any { return c.keys.batch },
	"key_convo":      func(c *appendColumns) any { return c.keys.convo },
	"key_caller":     func(c *appendColumns) any { return c.keys.caller },
	"key_endpoint":   func(c *appendColumns) any { return c.keys.endpoint },
	"key":            func(c *appendColumns) any { return c.keys.key },

	"package_batch": func(c *appendColumns) any { return c.packages.batch },
	"package_did":   func(c *appendColumns) any { return c.packages.did },
	"package_hash":  func(c *appendColumns) any { return c.packages.hash },
	"use_batch":     func(c *appendColumns) any { return c.uses.batch },
	"use_caller":    func(c *appendColumns) any { return c.uses.caller },
	"use_owner":     func(c *appendColumns) any { return c.uses.owner },
	"use_packages":  func(c *appendColumns) any { return c.uses.packages },
}

// appendStatement is appendSQL with numbered parameters, so that no call has to rewrite it.
type appendStatement struct {
	sql        string
	parameters []func(*appendColumns) any
}

// newAppendStatement returns the statement for any changes, or the faster one for keyed messages.
// It panics if a parameter is missing in appendParameters.
func (sch schema) newAppendStatement(withChanges bool) appendStatement {
	var text strings.Builder
	skip := false
	for line := range strings.Lines(appendSQL) {
		switch trimmed := strings.TrimSpace(line); {
		case trimmed == "-- begin changes":
			skip = !withChanges
		case trimmed == "-- end changes":
			skip = false
		case !skip && !strings.HasPrefix(trimmed, "--"):
			text.WriteString(line)
		}
	}
	named := pgx.NamedArgs{}
	for name, column := range appendParameters {
		named[name] = column
	}
	sql, columns, err := named.RewriteQuery(context.Background(), nil, fill(text.String(),
		"key_packages", sch.keyPackages, "same_hash", sch.sameHash("k", "p.hash"),
		"window", keyPackageWindow, "max_uses", strconv.Itoa(conversation.MaxKeyPackageUses)), nil)
	if err != nil {
		panic(fmt.Sprintf("postgres: rewrite the append: %v", err))
	}
	st := appendStatement{sql: sql}
	for i, column := range columns {
		parameter, ok := column.(func(*appendColumns) any)
		if !ok {
			panic(fmt.Sprintf("postgres: $%d has no column: %s", i+1, sql))
		}
		st.parameters = append(st.parameters, parameter)
	}
	return st
}

func (st *appendStatement) queue(b *pgx.Batch, c *appendColumns) *pgx.QueuedQuery {
	args := make([]any, len(st.parameters))
	for i, parameter := range st.parameters {
		args[i] = parameter(c)
	}
	return b.Queue(st.sql, args...)
}
