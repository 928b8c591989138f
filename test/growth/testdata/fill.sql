-- Fills an embedded database. The test copies it to PostgreSQL with the transfer.
-- The table size has one row: others, log, members and convos. n has the numbers from 1.

CREATE TEMP TABLE t AS SELECT unixepoch() * 1000000 - 3600000000 AS past, unixepoch() * 1000000 + 86400000000 AS future;

-- Other people, with one conversation each.
CREATE TEMP TABLE other AS
SELECT i, printf('%08x', i * 2654435761 % 4294967296) || printf('%024x', i) AS convo, printf('did:plc:other%019d', i) AS did,
    printf('did:plc:friend%018d', i) AS friend, past, future
FROM n, size, t WHERE i <= others;

-- Conversations with a long log. In the first three, alice and bob take turns, and nobody has read anything.
CREATE TEMP TABLE convo AS
SELECT column1 AS id, log AS length, 'did:plc:alice' AS even, 'did:plc:bob' AS odd FROM (VALUES ('aa01'), ('aa02'), ('aa03')), size
UNION ALL SELECT printf('bb%06x', i), 4, 'did:plc:alice', 'did:plc:bob' FROM n, size WHERE i <= convos
UNION ALL SELECT convo, 4, did, friend FROM other;

INSERT INTO messages (id, convo_id, sender_did, message_type, epoch, seq, created_at, expires_at, ciphertext)
SELECT c.id || '-' || i, c.id, iif(i % 2, odd, even), iif(i % 50 = 1, 'commit', 'app'), (i + 49) / 50, i, past + i, iif(i % 50 = 1, NULL, future), zeroblob(100)
FROM convo c CROSS JOIN n ON i <= length, t;

INSERT INTO conversations (id, creator_did, current_epoch, created_at, updated_at, group_id, catbird_cipher_suite, catbird_seq, catbird_folded_seq,
    catbird_messages, catbird_last_message_at, catbird_last_activity)
SELECT id, even, (length + 49) / 50, past, past, id, 'MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519', length, length,
    length - (length + 49) / 50, past + length, past + length
FROM convo, t;

INSERT INTO members (convo_id, member_did, user_did, joined_at, left_at, catbird_left_seq, catbird_joined_seq, catbird_own, catbird_read_seq, catbird_read_count)
SELECT m.id, did, did, past, iif(gone OR m.id = 'aa03', past, NULL), iif(gone OR m.id = 'aa03', length, NULL), 0, own, 0, 0 FROM (
    SELECT id, length, even AS did, length / 2 AS own, false AS gone FROM convo
    UNION ALL SELECT id, length, odd, length / 2 - (length + 49) / 50, false FROM convo
    UNION ALL SELECT id, length, 'did:plc:member' || i, 0, false FROM convo, n, size WHERE id IN ('aa01', 'aa02') AND i <= members
    UNION ALL SELECT convo, 4, did || 'left', 0, true FROM other
) m, t;

-- The oldest messages of aa01 are tombstones that can be reported.
UPDATE messages SET ciphertext = x'', catbird_silent = 1, catbird_kept_until = expires_at, expires_at = 0, catbird_report_tag = (SELECT tag FROM size)
WHERE convo_id = 'aa01' AND seq IN (2, 4);
UPDATE members SET catbird_read = 2, catbird_read_count = 2 WHERE convo_id = 'aa01' AND member_did <> 'did:plc:alice';

-- Release 0.3 has stored no read positions.
UPDATE members SET catbird_read_seq = NULL, catbird_read_count = NULL WHERE convo_id = 'aa02';

CREATE TEMP TABLE account AS SELECT DISTINCT member_did AS did FROM members WHERE left_at IS NULL;
INSERT INTO catbird_devices (account, did, id) SELECT did, did, 'phone' FROM account;
INSERT INTO catbird_key_packages (did, cipher_suite, key_package_hash, created_at, expires_at, catbird_device, key_data)
SELECT did, 'MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519', hex(randomblob(32)), past, future, 'phone', randomblob(200)
FROM account, t, n WHERE i <= iif(did LIKE 'did:plc:member%', 10, 1) AND i <= 10;

INSERT INTO catbird_welcomes (id, data) SELECT convo, zeroblob(100) FROM other;
INSERT INTO welcome_messages (id, convo_id, recipient_did, created_at, consumed, consumed_at, catbird_epoch, catbird_seq, catbird_welcome)
SELECT convo, convo, friend, past, i % 2, iif(i % 2, past, NULL), 1, 1, convo FROM other;
INSERT INTO catbird_periods SELECT convo, friend, -2, -1 FROM other;
INSERT INTO catbird_groups SELECT convo, 1, 1, did, x'', x'', zeroblob(100), x'' FROM other;
INSERT INTO catbird_past_groups SELECT convo, 0, 0, zeroblob(100), x'' FROM other;
INSERT INTO catbird_group_infos SELECT convo, 1, zeroblob(100) FROM other;
INSERT INTO catbird_requests (id, convo_id, caller, endpoint, key, epoch, seq, at, created_at, response)
SELECT convo, convo, did, 'create_convo', 'key', 0, 0, past, past, zeroblob(100) FROM other;
INSERT INTO catbird_history_requests (account, did, requester, id, created_at, expires_at) SELECT did, did, 'phone', convo, past, future FROM other;
INSERT INTO catbird_removed_devices SELECT did, did, 'lost', 1 FROM other;
INSERT INTO catbird_used_key_packages SELECT did, convo || convo, past FROM other;
INSERT INTO catbird_key_package_uses (caller, owner, packages, used_at) SELECT did, friend, 1, past FROM other;
INSERT INTO catbird_blocks SELECT did, did || 'blocked', past FROM other;
INSERT INTO catbird_reports (account, id, sender, convo_id, seq, sent_at, created_at, closed_at, reason, content)
SELECT did, substr(convo, 1, 16), friend, convo, 2, past, past, past, 'spam', zeroblob(100) FROM other;
INSERT INTO catbird_bans SELECT did || 'banned', past, printf('%0100d', i) FROM other;
INSERT INTO catbird_admissions SELECT did, friend, NULL FROM other;
INSERT INTO catbird_usage (account, estimate) SELECT did, 1000 FROM other;
INSERT INTO catbird_uploads (account, id, convo_id, size, sha256, attached, created_at, writable_until, expires_at)
SELECT did, convo, convo, 100, zeroblob(32), 1, past, past, future FROM other;
INSERT INTO catbird_backups SELECT did, convo, 'phone', 1, past, zeroblob(100) FROM other;
INSERT INTO catbird_links SELECT did, randomblob(32), convo, 0, 0, future, zeroblob(100) FROM other;
INSERT INTO catbird_link_admins SELECT creator, link_key, creator || 'admin' FROM catbird_links;
INSERT INTO catbird_join_requests SELECT creator, link_key, creator || 'visitor', 4, 0, past, zeroblob(64) FROM catbird_links, t;
INSERT INTO catbird_attachments SELECT convo, 2, convo, did, future FROM other;
INSERT INTO catbird_report_files SELECT did, convo, substr(convo, 1, 16), future FROM other;
INSERT INTO catbird_invitations SELECT did || 'left', convo, did || 'left', 0, did, 1, past FROM other;
INSERT INTO catbird_access_tokens (hash, account, did, expires_at) SELECT randomblob(32), did, did, future FROM other;
INSERT INTO catbird_signing_keys SELECT did, convo, past FROM other;
INSERT INTO catbird_revocations SELECT did, 1 FROM other;
INSERT INTO catbird_departures SELECT convo, past FROM other;
INSERT INTO catbird_rosters SELECT convo, zeroblob(32), zeroblob(100) FROM other UNION ALL SELECT 'aa01', zeroblob(32), zeroblob(100);
INSERT INTO catbird_bookmarks SELECT convo_id, member_did, zeroblob(32), zeroblob(100), joined_at FROM members WHERE convo_id IN (SELECT convo_id FROM catbird_rosters) AND left_at IS NULL;
INSERT INTO catbird_notices SELECT convo_id, k.column1, account, account, account, 0, 0, zeroblob(100), created_at, k.column1 = 'deletion', 0, created_at FROM catbird_bookmarks, (VALUES ('deletion'), ('timer')) k;
INSERT INTO catbird_rollback VALUES ('another node', 1700000000000000);
INSERT INTO catbird_rollout VALUES (1, 1, 100, 1700000000000000, '');
INSERT INTO catbird_push_key VALUES (1, zeroblob(65), zeroblob(32));
INSERT INTO catbird_push_subscriptions (account, did, device, endpoint, p256dh, auth, server_key, url)
SELECT did, did, 'phone', 'https://localhost:1/' || convo, zeroblob(65), zeroblob(16), zeroblob(65), '' FROM other;
