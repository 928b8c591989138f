package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"math"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// evictionBatch bounds the rows that one transaction evicts for a background job.
const evictionBatch = 1000

const (
	// evictable is an SQL condition on the row g of messages. It is true if the message may be evicted now.
	evictable = `g.catbird_evictable AND g.created_at < @old AND g.expires_at > @now`

	// An upload is evictable if no report keeps it, and all messages that refer to it are evictable. An upload expires
	// together with the newest of those messages. The parts of backups belong to no message, and never expire.
	evictableFiles = `SELECT account, id, size FROM catbird_uploads u
		WHERE attached AND NOT deleted AND backup_id = '' AND expires_at > @now AND expires_at < @old + @retention
			AND NOT EXISTS (SELECT 1 FROM catbird_report_files f WHERE f.account = u.account AND f.upload_id = u.id)
			AND NOT EXISTS (SELECT 1 FROM catbird_attachments a WHERE a.account = u.account AND a.upload_id = u.id AND a.expires_at > @now
				AND NOT EXISTS (SELECT 1 FROM messages g WHERE g.convo_id = a.convo_id AND g.seq = a.seq AND ` + evictable + `))`
	oldestFilesOfAccount = evictableFiles + ` AND account = @account ORDER BY +expires_at LIMIT @limit`

	// largestAccounts lists the accounts that have a file that is old enough. It reads all uploads, so it must run
	// outside a write transaction.
	largestAccounts = `SELECT account FROM catbird_uploads WHERE NOT deleted GROUP BY account
		HAVING max(attached AND expires_at < @old + @retention) ORDER BY sum(size) DESC`

	evictFile = `UPDATE catbird_uploads SET deleted = 1, expires_at = created_at WHERE account = ?1 AND id = ?2`

	// Messages are deleted only after they are included in the unread counts.
	evictableMessages = ` CROSS JOIN conversations c ON c.id = g.convo_id AND g.seq <= c.catbird_folded_seq WHERE ` + evictable
	evictedColumns    = `SELECT g.convo_id, g.seq, length(g.ciphertext) + @overhead FROM `
	oldestMessages    = evictedColumns + `messages g INDEXED BY catbird_messages_evictable` + evictableMessages + ` ORDER BY g.created_at LIMIT @limit`

	oldestMessagesOfAccount = evictedColumns + `members m CROSS JOIN messages g ON g.convo_id = m.convo_id AND g.sender_did = m.member_did` +
		evictableMessages + ` AND m.user_did = @account ORDER BY +g.created_at LIMIT @limit`

	evictMessage = `DELETE FROM messages WHERE convo_id = ?1 AND seq = ?2 RETURNING convo_id, seq`

	storedBytes = `SELECT (page_count - freelist_count) * page_size, (` + selectUploadBytes + `)
		FROM pragma_page_count, pragma_freelist_count, pragma_page_size`

	// dailyBackupBytes finds the files of the last day by their expiry, which has an index.
	dailyBackupBytes = `SELECT (page_count - freelist_count) * page_size + (SELECT coalesce(sum(size), 0) FROM catbird_uploads
			WHERE expires_at BETWEEN @now + @retention - 86400000000 AND @now + @retention)
		FROM pragma_page_count, pragma_freelist_count, pragma_page_size`
)

func evictionArgs(account string, limit int) []any {
	now := time.Now()
	return []any{
		sql.Named("account", account), sql.Named("limit", limit), sql.Named("now", micros(now)), sql.Named("overhead", persistence.EntryOverhead),
		sql.Named("old", micros(now.Add(-conversation.ShortRetention))), sql.Named("retention", conversation.LongRetention.Microseconds()),
	}
}

func (s *Store) largestAccounts(ctx context.Context) ([]string, error) {
	return queryAll(ctx, s, "find the largest accounts", oneField[string], largestAccounts, evictionArgs("", 0)...)
}

// EvictFiles ends evictable uploads, and returns their total size. It begins with the oldest uploads of the account
// that stores the most bytes. It stops when their size reaches bytes, when it has ended evictionBatch uploads, or when
// the next upload would take the size above most. The messages that refer to the uploads stay. TakeExpiredUploads later
// returns the uploads, so that their files are deleted.
func (s *Store) EvictFiles(ctx context.Context, bytes, most int64) (freed int64, err error) {
	accounts, err := s.largestAccounts(ctx)
	if err != nil {
		return 0, err
	}
	err = s.write(ctx, "evict files", func(c *conn) (err error) {
		freed, err = evictFiles(c, accounts, evictionBatch, bytes, 0, most)
		return err
	})
	return freed, err
}

// EvictFilesFor is like EvictFiles, but makes room for the upload u. It evicts nothing unless it can free the full
// number of bytes, and CreateUpload would then accept u.
func (s *Store) EvictFilesFor(ctx context.Context, u persistence.NewUpload, bytes int64) (freed int64, err error) {
	accounts, err := s.largestAccounts(ctx)
	if err != nil {
		return 0, err
	}
	err = s.write(ctx, "evict files for an upload", func(c *conn) (err error) {
		if freed, err = evictFiles(c, accounts, conversation.MaxUploads, bytes, 0, math.MaxInt64); err != nil || freed < bytes {
			return cmp.Or(err, error(errDiskFull))
		}
		if _, err := c.exec("SAVEPOINT trial"); err != nil {
			return err
		}
		if _, _, err := createUpload(c, &u, time.Now()); err != nil {
			return err
		}
		_, err = c.exec("ROLLBACK TO trial")
		return err
	})
	if conversation.CodeOf(err) != "" {
		return 0, nil
	}
	return freed, err
}

// TakeQuotaEvictions returns the size of the files that CreateUpload has evicted since the last call.
func (s *Store) TakeQuotaEvictions() int64 { return s.quotaEvictions.Swap(0) }

// evictForUpload evicts files of u's account to make room for u in the account's quota, and returns the freed bytes. It
// evicts nothing if u is part of a backup, because backups have their own quota. If u is refused anyway, the caller's
// transaction rolls the evictions back. evictForUpload therefore returns 0 if it has not freed enough bytes, so that
// the refusal states the usage without the evictions.
func evictForUpload(c *conn, u *persistence.NewUpload, used persistence.UploadUsage) (freed int64, err error) {
	bytes, count := used.Bytes+u.Size-u.Quota, used.Count+1-u.MaxCount
	if u.Backup != "" || bytes <= 0 && count <= 0 {
		return 0, nil
	}
	if freed, err = evictFiles(c, []string{u.Account}, conversation.MaxUploads, bytes, count, math.MaxInt64); freed < bytes {
		return 0, err
	}
	return freed, err
}

// evictFiles evicts up to limit uploads of one account after the other, oldest first, and returns their total size. It
// stops when it has evicted at least count uploads with at least bytes in total, or when the next upload would take the
// size above most.
func evictFiles(c *conn, accounts []string, limit int, bytes, count, most int64) (freed int64, err error) {
	type file struct{ account, id string }
	var files []file
	var done bool
	take := func(rows *sql.Rows) error {
		var f file
		var size int64
		if err := rows.Scan(&f.account, &f.id, &size); err != nil {
			return err
		}
		if done = freed+size > most; done {
			return errStop
		}
		files, freed = append(files, f), freed+size
		if done = len(files) == limit || freed >= bytes && int64(len(files)) >= count; done {
			return errStop
		}
		return nil
	}
	for i := 0; i < len(accounts) && !done; i++ {
		if err := c.eachRow(take, oldestFilesOfAccount, evictionArgs(accounts[i], limit)...); err != nil {
			return 0, err
		}
	}
	for _, f := range files {
		if _, err := c.exec(evictFile, f.account, f.id); err != nil {
			return 0, err
		}
	}
	return freed, nil
}

// EvictMessages deletes the oldest evictable messages of an account, or of all accounts if account is "". It stops when
// their total size reaches bytes, or after evictionBatch messages. It returns that size as [Store.CountUsage] counts
// it. The files of the messages expire, unless another message or a report keeps them.
func (s *Store) EvictMessages(ctx context.Context, account string, bytes int64) (freed int64, err error) {
	type message struct {
		convo     string
		seq, size int64
	}
	query := oldestMessagesOfAccount
	if account == "" {
		query = oldestMessages
	}
	// The search runs outside the write transaction, so that it does not hold up writes. That is safe, because a
	// message that is evictable stays evictable.
	found, err := queryAll(ctx, s, "find messages to evict", func(m *message) []any { return []any{&m.convo, &m.seq, &m.size} },
		query, evictionArgs(account, evictionBatch)...)
	if err != nil || len(found) == 0 {
		return 0, err
	}
	err = s.write(ctx, "evict messages", func(c *conn) error {
		freed = 0
		for _, m := range found {
			if freed >= bytes {
				break
			}
			if err := detach(c, m.convo, m.seq); err != nil {
				return err
			}
			if _, err := deleteLogRows(c, evictMessage, m.convo, m.seq); err != nil {
				return err
			}
			freed += m.size
		}
		return nil
	})
	return freed, err
}

// StoredBytes returns the size of the database without its free pages, and that of all uploads.
func (s *Store) StoredBytes(ctx context.Context) (database, uploads int64, err error) {
	err = s.query(ctx, "measure the stored data", func(c *conn) error { return c.row(storedBytes).scan(&database, &uploads) })
	return database, uploads, err
}

// DailyBackupBytes estimates how much disk space a nightly backup takes if it shares its files with earlier backups.
// That is the size of the database, plus the files that were sent in the last day under the long retention.
func (s *Store) DailyBackupBytes(ctx context.Context) (bytes int64, err error) {
	err = s.query(ctx, "estimate the next backup", func(c *conn) error {
		return c.row(dailyBackupBytes, evictionArgs("", 0)...).scan(&bytes)
	})
	return bytes, err
}
