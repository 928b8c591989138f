package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"catbird/conversation"
)

// databaseControls lets tests back up and restore the embedded database, expire messages, age devices, ban accounts,
// and change settings.
type databaseControls struct {
	*chatServer
	dir     string // --data
	backups int    // the number of backups so far, guarded by control
}

func (d *databaseControls) register(ctx context.Context, mux *http.ServeMux) {
	for name, action := range map[string]func(context.Context, url.Values) (string, error){
		"backup": d.backup, "restore": d.restore, "expire": d.expire, "age": d.age, "ban": d.ban, "unban": d.unban,
		"configure": d.configure,
	} {
		mux.HandleFunc("POST /dev/"+name, func(w http.ResponseWriter, r *http.Request) {
			d.control.Lock()
			defer d.control.Unlock()
			result, err := action(ctx, r.URL.Query())
			if err != nil {
				http.Error(w, name+": "+err.Error(), http.StatusConflict)
				return
			}
			fmt.Fprint(w, result)
		})
	}
}

func (d *databaseControls) databaseFile() string { return filepath.Join(d.dir, "data", "catbird.db") }

func (d *databaseControls) backupFile(n int) string {
	return filepath.Join(d.dir, fmt.Sprintf("backup-%d.db", n))
}

// backup writes a consistent copy of the database and returns its name.
func (d *databaseControls) backup(ctx context.Context, _ url.Values) (string, error) {
	d.backups++
	return strconv.Itoa(d.backups), d.exec(ctx, "VACUUM INTO ?", d.backupFile(d.backups))
}

// restore kills all nodes, replaces the database with a backup, and starts all nodes. Redis keeps its data.
func (d *databaseControls) restore(ctx context.Context, query url.Values) (string, error) {
	n, err := strconv.Atoi(query.Get("backup"))
	if err != nil || n < 1 || n > d.backups {
		return "", fmt.Errorf("unknown backup %q", query.Get("backup"))
	}
	for _, name := range d.cluster.Names() {
		if _, err := d.cluster.Kill(name); err != nil {
			return "", err
		}
	}
	if err := d.cluster.CloseStore(); err != nil {
		return "", err
	}
	if err := replaceDatabase(d.databaseFile(), d.backupFile(n)); err != nil {
		return "", err
	}
	for _, name := range d.cluster.names {
		if err := d.cluster.start(ctx, name); err != nil {
			return "", err
		}
		if err := d.takeFiles(ctx, name); err != nil {
			return "", err
		}
	}
	return "", nil
}

// configure restarts all nodes with further settings.
func (d *databaseControls) configure(ctx context.Context, settings url.Values) (string, error) {
	for _, name := range d.cluster.names {
		for setting := range settings {
			d.cluster.ports[name] = append(d.cluster.ports[name], setting+"="+settings.Get(setting))
		}
		if _, err := d.cluster.Kill(name); err != nil {
			return "", err
		}
		if err := d.cluster.start(ctx, name); err != nil {
			return "", err
		}
	}
	return "", nil
}

// takeFiles does what an operator must do if the store for files has moved on since the backup.
func (d *databaseControls) takeFiles(ctx context.Context, node string) error {
	status, err := d.cluster.Admin(node).Files(ctx)
	if err == nil && status.State == "foreign" {
		_, err = d.cluster.Admin(node).TakeFiles(ctx, true)
	}
	return err
}

func replaceDatabase(file, backup string) error {
	data, err := os.ReadFile(backup)
	if err != nil {
		return err
	}
	for _, suffix := range []string{"-wal", "-shm"} {
		if err := os.Remove(file + suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return os.WriteFile(file, data, 0o600)
}

// expire ends the retention of a conversation's application messages up to a sequence number, and of their files.
// A message that has yet to disappear leaves no tombstone. Proposals stay with their commits.
func (d *databaseControls) expire(ctx context.Context, query url.Values) (string, error) {
	seq, err := strconv.ParseInt(query.Get("seq"), 10, 64)
	if err != nil {
		return "", fmt.Errorf("seq: %w", err)
	}
	return "", d.exec(ctx, `
		UPDATE catbird_attachments SET expires_at = min(expires_at, ?1) WHERE convo_id = ?2 AND seq <= ?3;
		UPDATE catbird_uploads AS u SET expires_at = (SELECT max(expires_at) FROM catbird_attachments WHERE upload_id = u.id)
		WHERE id IN (SELECT upload_id FROM catbird_attachments WHERE convo_id = ?2 AND seq <= ?3);
		UPDATE messages SET expires_at = min(expires_at, ?1),
			catbird_kept_until = iif(expires_at > ?1, min(catbird_kept_until, ?1), catbird_kept_until)
		WHERE convo_id = ?2 AND seq <= ?3 AND message_type = 'app' AND expires_at < ?4`,
		time.Now().UnixMicro(), query.Get("convo"), seq, conversation.ExpiresWithCommit.UnixMicro())
}

// age makes a device look as if it was last seen a number of days ago.
func (d *databaseControls) age(ctx context.Context, query url.Values) (string, error) {
	days, err := strconv.Atoi(query.Get("days"))
	if err != nil {
		return "", fmt.Errorf("days: %w", err)
	}
	if err := d.exec(ctx, `DELETE FROM catbird_access_tokens WHERE did = ? AND device = ?`, query.Get("did"), query.Get("device")); err != nil {
		return "", err
	}
	return "", d.exec(ctx, `UPDATE catbird_devices SET last_seen_at = ? WHERE did = ? AND id = ?`,
		time.Now().AddDate(0, 0, -days).UnixMicro(), query.Get("did"), query.Get("device"))
}

// ban bans an account, as an operator does.
func (d *databaseControls) ban(ctx context.Context, query url.Values) (string, error) {
	_, err := d.cluster.Admin(d.cluster.names[0]).Ban(ctx, query.Get("did"), "test")
	return "", err
}

func (d *databaseControls) unban(ctx context.Context, query url.Values) (string, error) {
	_, err := d.cluster.Admin(d.cluster.names[0]).Unban(ctx, query.Get("did"))
	return "", err
}

// exec runs a statement on a separate connection. The server's store has registered the driver.
func (d *databaseControls) exec(ctx context.Context, statement string, args ...any) error {
	db, err := sql.Open("sqlite", d.databaseFile()+"?_pragma=busy_timeout(10000)")
	if err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, statement, args...)
	return errors.Join(err, db.Close())
}
