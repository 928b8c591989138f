-- Describes the tables, some columns and the triggers. TestSchemaIsDocumented applies this file to a new database,
-- and generates docs/schema.md from it. It is not a migration, so a description can change at any time.
--
-- The first line of a table's comment says what it holds, and the second how long its rows stay.

COMMENT ON TABLE conversations IS
'One row for each conversation: creator, name, whether it is protected, the two accounts of a direct conversation, epoch, newest `seq`, message counters, and the claim and fence of its owner.
Until `MESSAGE_RETENTION` after the last member has left. Its rows in all other tables go with it. Its id stays taken while another conversation names it as its successor.';

COMMENT ON TABLE members IS
'Each current or former member, the part of the log that it may read, its consent, its unread counters, and whether it has muted or archived the conversation.
As long as the conversation, or until the account is erased. Leaving sets `left_at`.';

COMMENT ON TABLE messages IS
'The log: encrypted messages, proposals and commits, ordered by `seq` within a conversation.
A message stays until its `expires_at`, which `MESSAGE_RETENTION` sets when it is sent. A commit stays for `COMMIT_RETENTION`, the newest one forever. A proposal stays as long as the commit that ends its epoch.';

COMMENT ON TABLE welcome_messages IS
'One row for each recipient of a welcome.
7 days after it is confirmed, otherwise as long as messages, but between 90 days and a year. Removing a device deletes its unconfirmed welcomes.';

COMMENT ON TABLE catbird_welcomes IS
'The data of each welcome, stored once for all recipients.
Until no recipient is left.';

COMMENT ON TABLE catbird_periods IS
'Earlier periods of membership of members who left and joined again.
As long as the row in `members`.';

COMMENT ON TABLE catbird_member_changes IS
'The transaction that last changed each member or its devices, for `getMembers` with `since`.
As long as the row in `members`.';

COMMENT ON TABLE catbird_departures IS
'The conversations that a member has left, and that may therefore be abandoned.
Until `MESSAGE_RETENTION` has passed and the conversation has members, or until it is deleted.';

COMMENT ON TABLE catbird_groups IS
'The public MLS state of a protected conversation: GroupInfo, tree, admins, pending proposals and the commit limit.
Until the next commit replaces it.';

COMMENT ON TABLE catbird_past_groups IS
'The first public MLS state of a protected conversation and every 256th, from which `getPublicState` replays the commits.
As long as the commit that ends its epoch.';

COMMENT ON TABLE catbird_group_infos IS
'The newest GroupInfo of a conversation, for external joins.
Until a newer one replaces it.';

COMMENT ON TABLE catbird_bookmarks IS
'The newest bookmark of each account in each conversation.
Until the account leaves the conversation.';

COMMENT ON TABLE catbird_rosters IS
'The rosters of the bookmarks, each stored once under its SHA-256.
Until no bookmark has it.';

COMMENT ON TABLE catbird_notices IS
'The signed deletions and timers: notices.
A deletion for 366 days. The newest 20 timers of each account until the conversation is deleted.';

COMMENT ON TABLE catbird_stamp_key IS
'The secret for the stamps of deletions.
Forever. One row, from the migration.';

COMMENT ON TABLE catbird_requests IS
'Idempotency records: the results of changes, for requests that are repeated.
25 hours.';

COMMENT ON TABLE catbird_devices IS
'Registered devices, their names, the keys with which they start sessions, and when each was last seen.
Until the device is removed. The device without an id keeps a row that is marked as removed.';

COMMENT ON TABLE catbird_history_requests IS
'The public keys and the encrypted list of uploads of a transfer of history.
A day at most. One for each device.';

COMMENT ON TABLE catbird_push_subscriptions IS
'The Web Push subscription of each device. Its endpoint and keys are secrets.
Until the device ends it or is removed, or its push service reports that it has ended.';

COMMENT ON TABLE catbird_private_service IS
'One row if the service is private.
Until a node starts with `PRIVATE_SERVICE=false`.';

COMMENT ON TABLE catbird_rollback IS
'When actors were turned off on all nodes, and the nodes that have since started with `ENABLE_ACTOR_SYSTEM=false`.
Until `catbirdctl flags set --all` turns actors on, or a rollout starts.';

COMMENT ON TABLE catbird_rollout IS
'The share of the conversations that actors serve, and the progress and measurements of the latest rollout.
Forever. One row.';

COMMENT ON TABLE catbird_push_key IS
'The key with which all nodes sign Web Push requests, including its private half.
Forever. One row, from the first call of `getPushKey`.';

COMMENT ON TABLE catbird_removed_devices IS
'When each device was removed.
The newest 1,000 of each account.';

COMMENT ON TABLE catbird_key_packages IS
'Published key packages.
Until it is used, replaced or expired, or its device is removed: 90 days at most. Using a last-resort key package does not delete it.';

COMMENT ON TABLE catbird_used_key_packages IS
'Hashes of used key packages, so that none can be published again.
90 days.';

COMMENT ON TABLE catbird_key_package_uses IS
'How many key packages one account has used of another, for the daily limit.
24 hours, or until the invitation is accepted.';

COMMENT ON TABLE catbird_blocks IS
'The accounts that each account has blocked.
Until the block ends. 10,000 for each account at most.';

COMMENT ON TABLE catbird_reports IS
'Reported messages: the reporter, the sender, the reason and the revealed versions.
90 days after it is closed.';

COMMENT ON TABLE catbird_report_files IS
'Which open reports keep which uploads.
Until the report is closed.';

COMMENT ON TABLE catbird_bans IS
'Banned accounts, with the operator''s reason.
Until the ban ends.';

COMMENT ON TABLE catbird_usage IS
'The estimated and the last counted bytes of each account that has written a thousandth of its quota.
Until the account is erased.';

COMMENT ON TABLE catbird_admissions IS
'Which accounts may invite to a private service, and whose link has let each visitor in.
Until the account is erased.';

COMMENT ON TABLE catbird_links IS
'The public key, the conversation and the signed record of each invitation link.
Until it expires or is turned off: 31 days at most. 100 for each account at most.';

COMMENT ON TABLE catbird_link_admins IS
'The other admins that each link of release 0.7 lists. Only its nodes use the table.
As long as the link.';

COMMENT ON TABLE catbird_join_requests IS
'The accounts that have asked to join by each link, and whether its creator has refused them.
As long as the link.';

COMMENT ON TABLE catbird_backups IS
'The encrypted manifest of each backup that a device keeps of its history.
365 days after the last manifest. 20 for each account at most.';

COMMENT ON TABLE catbird_uploads IS
'The owner, size and hash of each uploaded file. Its bytes are in the blob store, under `uploads/`.
A day, or until its last message is deleted or expires, or for as long as a backup names it. Then up to 45 minutes more, while a PUT can still arrive.';

COMMENT ON TABLE catbird_file_stores IS
'Each time that this database has become the owner of a bucket or directory for files, and the result of the last sweep.
Forever. One row for each takeover.';

COMMENT ON TABLE catbird_stray_files IS
'When a sweep first found each file that has no row in `catbird_uploads`.
Until a sweep no longer finds the file. At most 1,000 for each row of `catbird_file_stores`.';

COMMENT ON TABLE catbird_upload_bytes IS
'The size of all uploads that are not deleted, as the sum of a few rows.
Forever.';

COMMENT ON TABLE catbird_attachments IS
'Which messages have which uploads.
Until the message, the conversation or the upload is deleted.';

COMMENT ON TABLE catbird_invitations IS
'Invitations that were not accepted, for their limits and for blocks.
Until the invitation is accepted: 90 days at most.';

COMMENT ON TABLE catbird_access_tokens IS
'SHA-256 hashes of access tokens.
One hour, or until the token is revoked. About 100 for each account at most.';

COMMENT ON TABLE catbird_signing_keys IS
'The public key in the DID document of each `did:plc` that has had a session, for an outage of the PLC directory.
A week after the key was last fetched for a session.';

COMMENT ON TABLE catbird_revocations IS
'The time up to which an account''s tokens are revoked.
Forever, one row for each account that has removed a device, ended all its sessions or been erased.';

COMMENT ON TABLE catbird_decisions IS
'The last ban or unban, and the last erasure, of each account, which triggers add. Also whether the account is allowed or disallowed. Nodes keep a copy outside the database.
Forever.';

COMMENT ON TABLE catbird_erasures IS
'The progress of each erasure of an account.
Until the erasure has finished.';

COMMENT ON TABLE catbird_sessions IS
'The heartbeat of each running node, its report for `catbirdctl status`, and how far it has sent push notifications.
24 hours after the node''s session has ended.';

COMMENT ON TABLE catbird_jobs IS
'When a node last ran each job that only one node runs, and where the next continues.
Forever. One row for each job.';

COMMENT ON TABLE catbird_versions IS
'Random numbers that change with the bans and with `catbird_decisions`, which nodes poll. Also a hash of where the database last had the whole record of bans and erasures, and a random number for each address at which nodes have used it.
Forever.';

COMMENT ON TABLE catbird_wants IS
'Requests that a node release a conversation.
Until that node reads the request, or its session ends.';

COMMENT ON TABLE catbird_goose_version IS
'The migrations that have been applied.
Forever.';

COMMENT ON COLUMN messages.catbird_silent IS
'The row does not count as unread. It is a silent message or a tombstone.';
COMMENT ON COLUMN messages.catbird_kept_until IS
'The end of the normal retention, for a tombstone or a disappearing message. The row stays until then.';
COMMENT ON COLUMN messages.catbird_digest IS
'The digest of a request with options, to recognize its retry.';
COMMENT ON COLUMN messages.catbird_report_tag IS
'The report tag of a tombstone''s message.';
COMMENT ON COLUMN conversations.catbird_silent_seq IS
'The newest silent message, which does not change `catbird_last_activity`.';
COMMENT ON COLUMN conversations.catbird_silent_at IS
'When the newest silent message was stored.';

COMMENT ON TRIGGER catbird_keep_period ON members IS
'Copies the previous period to `catbird_periods` when a member joins again.';
COMMENT ON TRIGGER catbird_invitation_answered ON members IS
'Deletes the row in `catbird_invitations` when a member accepts, and marks it as ended when the member leaves first.';
COMMENT ON TRIGGER catbird_forget_uses ON members IS
'Deletes the rows of an invitation in `catbird_key_package_uses` when the member accepts.';
COMMENT ON TRIGGER catbird_end_bookmark ON members IS
'Deletes the bookmark of a member who leaves.';
COMMENT ON TRIGGER catbird_delete_bookmark ON members IS
'Deletes the bookmark of a current member whose row is deleted.';
COMMENT ON TRIGGER catbird_keep_group ON catbird_groups IS
'Copies a replaced state to `catbird_past_groups` if that has none of the last 256 epochs, and deletes the copies with the conversation.';

COMMENT ON TRIGGER catbird_session_expired ON catbird_sessions IS
'Gives a session without a report an empty one when another node ends it, which shows that its node has died.';
COMMENT ON TRIGGER catbird_release_roster ON catbird_bookmarks IS
'Deletes a roster with its last bookmark.';
COMMENT ON TRIGGER catbird_device_removed ON catbird_devices IS
'Records the removal in `catbird_removed_devices`.';
COMMENT ON TRIGGER catbird_device_returned ON catbird_devices IS
'Resets the time of registration when a removed device registers again.';
COMMENT ON TRIGGER catbird_attachment_removed ON catbird_attachments IS
'Makes an upload expire with the last message or open report that has it.';
COMMENT ON TRIGGER catbird_report_file_removed ON catbird_report_files IS
'Makes an upload expire when the last report that kept it ends.';
COMMENT ON TRIGGER catbird_report_closed ON catbird_reports IS
'Deletes the rows of a closed report in `catbird_report_files`.';
COMMENT ON TRIGGER catbird_backup_deleted ON catbird_backups IS
'Ends the uploads of a deleted backup.';
COMMENT ON TRIGGER catbird_uploads_added ON catbird_uploads IS
'Adds new uploads to `catbird_upload_bytes`.';
COMMENT ON TRIGGER catbird_upload_deleted ON catbird_uploads IS
'Subtracts a deleted upload from `catbird_upload_bytes`.';
COMMENT ON TRIGGER catbird_record_ban ON catbird_bans IS
'Records a ban or its end in `catbird_decisions`.';
COMMENT ON TRIGGER catbird_record_erasure ON catbird_erasures IS
'Records an erasure in `catbird_decisions`.';
COMMENT ON TRIGGER catbird_remove_attachments ON conversations IS
'Deletes the attachments of a conversation that is deleted.';
COMMENT ON TRIGGER catbird_expire_proposals ON messages IS
'Expires the proposals of an epoch when its commit is deleted.';
COMMENT ON TRIGGER catbird_note_member ON members IS
'Records a new member in `catbird_member_changes`. For a deleted member, it removes the DID from that table, and makes clients fetch the whole list.';
COMMENT ON TRIGGER catbird_note_member_update ON members IS
'Records in `catbird_member_changes` that a member has joined again, accepted or left.';
COMMENT ON TRIGGER catbird_note_device ON catbird_devices IS
'Records a new or removed device in `catbird_member_changes`, for each conversation of its account.';
COMMENT ON TRIGGER catbird_note_reinstall ON catbird_devices IS
'Records in `catbird_member_changes` that a device has replaced its key packages.';
COMMENT ON TRIGGER catbird_note_device_update ON catbird_devices IS
'Records a change of the device without an id in `catbird_member_changes`.';
COMMENT ON TRIGGER catbird_note_absence ON catbird_devices IS
'Records in `catbird_member_changes` that a device was not seen for a year, or has returned.';
COMMENT ON TRIGGER catbird_note_block ON catbird_blocks IS
'Records in `catbird_member_changes` the invitees whose devices a block hides or reveals.';
COMMENT ON TRIGGER catbird_forget_changes ON conversations IS
'Deletes the rows of a deleted conversation in `catbird_member_changes`.';
COMMENT ON TRIGGER catbird_note_departure ON members IS
'Adds the conversation to `catbird_departures` when a member leaves.';
COMMENT ON TRIGGER catbird_note_deletion ON members IS
'Adds the conversation to `catbird_departures` when a member''s row is deleted.';
COMMENT ON TRIGGER catbird_note_empty ON conversations IS
'Adds a new conversation that may have no members to `catbird_departures`.';
COMMENT ON TRIGGER catbird_forget_departure ON conversations IS
'Deletes the row of a deleted conversation in `catbird_departures`.';
COMMENT ON TRIGGER catbird_version_bans ON catbird_bans IS
'Replaces the number for bans in `catbird_versions`.';
COMMENT ON TRIGGER catbird_version_decisions ON catbird_decisions IS
'Replaces the number for decisions in `catbird_versions`.';
