package sqlstore

import (
	"catbird/conversation"
	"catbird/persistence"
)

// The reasons that several tables share.
const (
	erasedWithDevice = "RemoveDevice, which the erasure calls for each device"
	erasedWithMember = "ForgetMember, which the erasure calls for each membership"
	onlyForLimits    = "it only enforces a limit"
	operatorsRecord  = "it is the operator's record"
)

// linksAsked are the links of an account's next batch of requests.
const linksAsked = `(SELECT creator, link_key FROM catbird_join_requests WHERE account = @account ORDER BY created_at, creator, link_key LIMIT @limit)`

// accountTables are the tables with rows that belong to an account, in the order of their erasure. A test fails if a
// table of the schema is neither here nor in otherTables.
var accountTables = []table{
	{
		name: "catbird_uploads",
		exports: []export{{
			kind: persistence.RecordFile, from: `catbird_uploads u WHERE account = @account AND NOT deleted`,
			key: `id`, id: `id`, convo: `convo_id`, did: `account`, text: `backup_id`, number: `size`, since: `created_at`,
			// The time is that of the file's last message, so that it does not reveal a report.
			until: `coalesce((SELECT max(a.expires_at) FROM catbird_attachments a WHERE a.account = u.account AND a.upload_id = u.id), expires_at)`,
		}},
		erase: []string{`UPDATE catbird_uploads SET deleted = true, expires_at = created_at, key = NULL WHERE account = @account AND id = ANY(ARRAY(
			SELECT id FROM catbird_uploads u WHERE account = @account AND NOT deleted
				AND NOT EXISTS (SELECT 1 FROM catbird_report_files f WHERE f.account = u.account AND f.upload_id = u.id) LIMIT @limit))`},
	},
	{name: "catbird_attachments", notExported: "the records of files have their times", erasedBy: "the deletion of the message or the upload"},
	{name: "catbird_report_files", notExported: "it would reveal a report", erasedBy: "closing the report"},
	{
		name: "catbird_key_packages",
		exports: []export{{
			kind: persistence.RecordKeyPackage, from: `{key_packages} WHERE split_part(did, '#', 1) = @account`, key: `CAST(id AS text)`,
			id: `key_package_hash`, did: `did`, device: `catbird_device`, text: `cipher_suite`, since: `created_at`, until: `expires_at`, data: `key_data`,
		}},
		erase: []string{`DELETE FROM {key_packages} WHERE id = ANY(ARRAY(SELECT id FROM {key_packages} WHERE split_part(did, '#', 1) = @account LIMIT @limit))`},
	},
	{
		name:        "catbird_used_key_packages", // after the key packages, whose deletion adds rows here
		notExported: onlyForLimits,
		erase: []string{`DELETE FROM catbird_used_key_packages WHERE (did, hash) IN (SELECT did, hash FROM catbird_used_key_packages WHERE did = ANY(ARRAY(
			SELECT @account UNION SELECT did FROM catbird_removed_devices WHERE account = @account
			UNION SELECT did FROM catbird_devices WHERE account = @account)) LIMIT @limit)`},
		expiry: &expiry{key: `did, hash`, where: `deleted_at <= now() - @life`, order: `deleted_at`, life: conversation.MaxKeyPackageLife},
	},
	{
		name:        "catbird_key_package_uses",
		notExported: onlyForLimits,
		erase: []string{`DELETE FROM catbird_key_package_uses WHERE id = ANY(ARRAY(SELECT id FROM catbird_key_package_uses
			WHERE split_part(caller, '#', 1) = @account OR split_part(owner, '#', 1) = @account LIMIT @limit))`},
		expiry: &expiry{key: `id`, where: `used_at <= now() - @life`, order: `used_at`, life: conversation.KeyPackageWindow},
	},
	{
		name:    "catbird_blocks",
		exports: []export{{kind: persistence.RecordBlock, key: `blocked`, did: `account`, other: `blocked`, since: `created_at`}},
		erase:   []string{`DELETE FROM catbird_blocks WHERE account = @account`},
	},
	{
		name:    "catbird_signing_keys",
		exports: []export{{kind: persistence.RecordSigningKey, key: `account`, did: `account`, text: `key`, since: `fetched_at`}},
		erase:   []string{`DELETE FROM catbird_signing_keys WHERE account = @account`},
		expiry:  &expiry{key: `account`, where: `fetched_at <= now() - @life`, order: `fetched_at`, life: persistence.SigningKeyLife, renewable: true},
	},
	{name: "catbird_usage", notExported: onlyForLimits, erase: []string{`DELETE FROM catbird_usage WHERE account = @account`}},
	{
		name: "catbird_invitations",
		exports: []export{{
			kind: persistence.RecordInvitation, from: `catbird_invitations WHERE inviter = @account`,
			key: `concat_ws(' ', convo_id, member_did, joined_seq)`, convo: `convo_id`, did: `inviter`, other: `member_did`, since: `created_at`,
		}},
		erase: []string{`DELETE FROM catbird_invitations WHERE (invitee, convo_id, member_did, joined_seq) IN (
			SELECT i.invitee, i.convo_id, i.member_did, i.joined_seq FROM catbird_invitations i WHERE i.invitee = @account OR i.inviter = @account
				AND NOT EXISTS (SELECT 1 FROM catbird_blocks b WHERE b.account = i.invitee AND b.blocked = @account) LIMIT @limit)`},
		expiry: &expiry{
			key: `invitee, convo_id, member_did, joined_seq`, where: `created_at <= now() - @life`, order: `created_at`, life: conversation.InvitationRecordLife,
		},
	},
	{
		name:    "catbird_backups",
		exports: []export{{kind: persistence.RecordBackup, key: `id`, id: `id`, did: `account`, device: `device`, since: `updated_at`, data: `manifest`}},
		erase:   []string{`DELETE FROM catbird_backups WHERE account = @account`},
		expiry:  &expiry{key: `rowid`, where: `updated_at <= now() - @life`, order: `updated_at`, life: conversation.BackupLife, renewable: true},
	},
	{
		name: "catbird_links",
		exports: []export{{
			kind: persistence.RecordLink, from: `catbird_links WHERE creator = @account`,
			key: `encode(link_key, 'hex')`, id: `encode(link_key, 'hex')`, convo: `convo_id`, did: `creator`, until: `expires_at`, data: `record`,
		}},
		erase:  []string{`DELETE FROM catbird_links WHERE creator = @account`},
		expiry: &expiry{key: `rowid`, where: `expires_at <= now()`, order: `expires_at`, renewable: true},
	},
	{name: "catbird_link_admins", notExported: "the link's record names them", erase: []string{`DELETE FROM catbird_link_admins WHERE account = @account`}},
	{
		name: "catbird_join_requests",
		exports: []export{{
			kind: persistence.RecordJoinRequest, key: `creator || ' ' || encode(link_key, 'hex')`,
			id: `encode(link_key, 'hex')`, did: `account`, other: `creator`, since: `created_at`, data: `signature`,
		}},
		erase: []string{
			`UPDATE catbird_links SET erased = erased + 1
			WHERE creator = ANY(ARRAY(SELECT creator FROM ` + linksAsked + ` r)) AND (creator, link_key) IN ` + linksAsked,
			`DELETE FROM catbird_join_requests WHERE account = @account AND (creator, link_key) IN ` + linksAsked,
		},
	},
	{
		name: "catbird_admissions",
		exports: []export{{
			kind: persistence.RecordAdmission, from: `catbird_admissions a WHERE account = @account`,
			key: `account`, did: `account`, other: `invited_by`, text: `CASE WHEN ` + mayInvite + ` THEN 'mayInvite' END`,
		}},
		erase: []string{
			`DELETE FROM catbird_admissions WHERE account = @account`,
			`UPDATE catbird_admissions SET invited_by = NULL
			WHERE account = ANY(ARRAY(SELECT account FROM catbird_admissions WHERE invited_by = @account LIMIT @limit))`,
		},
	},
	{
		name: "catbird_history_requests",
		exports: []export{{
			kind: persistence.RecordHistory, key: `did || ' ' || requester`, id: `id`, did: `did`, device: `requester`, since: `created_at`, until: `expires_at`,
		}},
		erase:  []string{`DELETE FROM catbird_history_requests WHERE account = @account`},
		expiry: &expiry{key: `account, did, requester`, where: `expires_at <= now()`, order: `expires_at`},
	},
	{
		name: "catbird_reports", // DeleteReports expires them
		exports: []export{{
			kind: persistence.RecordReport, key: `id`, id: `id`, convo: `convo_id`, did: `account`, other: `sender`, text: `reason`, number: `seq`,
			since: `created_at`, until: `closed_at`,
		}},
		erase: []string{
			`UPDATE catbird_reports SET account = '' WHERE account = @account AND id IN (SELECT id FROM catbird_reports WHERE account = @account LIMIT @limit)`,
			`DELETE FROM catbird_reports WHERE id IN (
				SELECT id FROM catbird_reports WHERE closed_at IS NOT NULL AND split_part(sender, '#', 1) = @account LIMIT @limit)`,
		},
	},
	{
		name:        "catbird_requests",
		notExported: "it only repeats the responses of the last day",
		erase: []string{
			`DELETE FROM catbird_requests WHERE id = ANY(ARRAY(SELECT id FROM catbird_requests WHERE split_part(caller, '#', 1) = @account LIMIT @limit))`,
		},
		expiry: &expiry{
			key: `id`, where: `created_at <= now() - @requests`, order: `created_at`, count: func(c *persistence.CleanupCounts) *int64 { return &c.Requests },
		},
	},
	{
		name: "catbird_devices",
		exports: []export{{
			kind: persistence.RecordDevice, from: `catbird_devices d WHERE account = @account AND {registered}`,
			key: `did || ' ' || id`, did: `did`, device: `id`, text: `name`, since: `registered_at`, until: `last_seen_at`, data: `signature_key`,
		}},
		// RemoveDevice has deleted the other rows.
		erase: []string{`UPDATE catbird_devices AS d SET registered_at = NULL, last_seen_at = NULL, name = NULL, ended_push = NULL
			WHERE account = @account AND NOT {registered} AND last_seen_at IS NOT NULL`},
	},
	{
		name: "catbird_removed_devices",
		exports: []export{{
			kind: persistence.RecordRemovedDevice, key: `did || ' ' || id`, did: `did`, device: `id`,
			from: `(SELECT did, id FROM catbird_removed_devices WHERE account = @account
				UNION SELECT did, id FROM catbird_devices d WHERE account = @account AND NOT {registered}) removed`,
		}},
		erasedBy: "nothing: other members must still be able to check that a device was removed",
	},
	{
		name:     "catbird_access_tokens",
		exports:  []export{{kind: persistence.RecordSession, key: `encode(hash, 'hex')`, did: `did`, device: `device`, until: `expires_at`}},
		erasedBy: "DeleteAccessTokens, at the start of the erasure",
		expiry: &expiry{
			key: `hash`, where: `expires_at <= now()`, order: `expires_at`, count: func(c *persistence.CleanupCounts) *int64 { return &c.AccessTokens },
		},
	},
	{
		name:     "catbird_push_subscriptions",
		exports:  []export{{kind: persistence.RecordPush, key: `did || ' ' || device`, did: `did`, device: `device`, text: `endpoint`}},
		erasedBy: erasedWithDevice,
	},
	{
		name: "members",
		exports: []export{
			{
				kind: persistence.RecordMembership, from: `members m WHERE {of_account}`, key: `convo_id || ' ' || member_did`,
				convo: `convo_id`, did: `member_did`, other: `catbird_added_by`, since: `joined_at`, until: `left_at`,
				text: `(SELECT concat_ws('` + "\n" + `', nullif(c.catbird_name, ''), nullif(c.catbird_description, '')) FROM conversations c
					WHERE c.id = m.convo_id AND c.creator_did = m.member_did AND m.left_at IS NULL)`,
				number: `(SELECT coalesce(CASE WHEN m.left_at IS NOT NULL THEN m.catbird_left_seq END, {seq}) FROM conversations c WHERE c.id = m.convo_id)`,
			},
			{
				kind: persistence.RecordMute, from: `members m WHERE {of_account} AND catbird_muted`,
				key: `convo_id || ' ' || member_did`, convo: `convo_id`, did: `member_did`,
			},
			{
				kind: persistence.RecordArchived, from: `members m WHERE {of_account} AND catbird_archived_at IS NOT NULL`,
				key: `convo_id || ' ' || member_did`, convo: `convo_id`, did: `member_did`, since: `catbird_archived_at`,
			},
		},
		erasedBy: erasedWithMember,
	},
	{name: "catbird_periods", notExported: "the record of a membership has its latest period", erasedBy: erasedWithMember},
	{name: "catbird_member_changes", notExported: "it only orders the changes of members", erasedBy: erasedWithMember},
	{
		name: "welcome_messages",
		exports: []export{{
			kind: persistence.RecordWelcome, key: `w.id`, convo: `w.convo_id`, did: `w.recipient_did`, device: `w.catbird_device`,
			since: `w.created_at`, until: `w.consumed_at`,
			from: `members m CROSS JOIN LATERAL (SELECT * FROM welcome_messages w WHERE w.convo_id = m.convo_id AND w.recipient_did = m.member_did OFFSET 0) w
				WHERE {of_account}`,
		}},
		erasedBy: erasedWithMember,
	},
	{name: "messages", notExported: "SentRecords reads the log", erasedBy: "EraseMessages"},
	{
		name: "catbird_bookmarks",
		exports: []export{
			{kind: persistence.RecordBookmark, key: `convo_id`, convo: `convo_id`, did: `account`, since: `created_at`, data: `data`},
			{
				kind: persistence.RecordRoster, from: bookmarksWithRosters + ` WHERE b.account = @account`,
				key: `b.convo_id`, convo: `b.convo_id`, did: `b.account`, data: `r.data`,
			},
		},
		erasedBy: "a trigger, when the account leaves the conversation",
	},
	{
		name: "catbird_notices",
		exports: []export{{
			kind: persistence.RecordNotice, key: `concat_ws(' ', convo_id, kind, id)`, convo: `convo_id`, did: `sender_did`, text: `kind`, since: `created_at`, data: `data`,
		}},
		erasedBy: "nothing: other members' devices must still learn of deletions and timers",
		expiry:   &expiry{key: `rowid`, where: `kind = 'deletion' AND created_at <= now() - @life`, order: `created_at`, life: conversation.DeletionNoticeLife},
	},
	{name: "catbird_revocations", notExported: onlyForLimits, erasedBy: "nothing: old tokens must stay revoked"},
	{name: "catbird_erasures", notExported: "it only has the progress of an erasure", erasedBy: "FinishErasure"},
	{name: "catbird_bans", notExported: operatorsRecord, erasedBy: "nothing: an erasure must not end a ban"},
	{name: "catbird_decisions", notExported: operatorsRecord, erasedBy: "nothing: a restore must not undo the erasure"},
}

// otherTables belong to a conversation, or to the service.
var otherTables = []table{
	{name: "conversations"},
	{name: "catbird_departures"},
	{name: "catbird_group_infos"},
	{name: "catbird_groups"},
	{name: "catbird_past_groups"},
	{name: "catbird_rosters"},
	{name: "catbird_welcomes"},

	{name: "catbird_file_stores"},
	{name: "catbird_jobs"},
	{name: "catbird_private_service"},
	{name: "catbird_push_key"},
	{name: "catbird_rollback"},
	{name: "catbird_rollout"},
	{name: "catbird_stamp_key"},
	{name: "catbird_stray_files"},
	{name: "catbird_upload_bytes"},
	{name: "catbird_versions"},
	{name: "catbird_sessions", expiry: &expiry{
		key: `id`, where: `ended = true AND ended_at <= now() - @sessions`, order: `ended_at`,
		count: func(c *persistence.CleanupCounts) *int64 { return &c.Sessions },
	}},
	{name: "catbird_wants", expiry: &expiry{
		key: `session, convo_id`, where: `(SELECT NOT s.ended FROM catbird_sessions s WHERE s.id = session) IS NOT TRUE`, order: `session`,
		count: func(c *persistence.CleanupCounts) *int64 { return &c.ReleaseRequests },
	}},
}
