package router

import (
	"context"
	"strings"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/blob"
)

var backupID = strings.Repeat("ab", 16)

func backupBody(revision int64) obj {
	return obj{"backupId": backupID, "deviceId": "phone", "revision": revision, "manifest": base64Of("manifest")}
}

func putBackupCall(revision int64) func(*env) response {
	return postCall(alice, "putBackup", backupBody(revision))
}

func TestBackupRefusesBadInput(t *testing.T) {
	t.Parallel()
	e := newEnv(t, limitFiles(1, 1))
	for _, tt := range []struct {
		field string
		value any
		want  conversation.Code
	}{
		{"backupId", strings.ToUpper(backupID), conversation.InvalidRequest},
		{"deviceId", "a b", conversation.InvalidRequest},
		{"revision", 0, conversation.InvalidRequest},
		{"manifest", "", conversation.InvalidRequest},
		{"manifest", make([]byte, conversation.MaxManifest+1), conversation.MessageTooLarge},
		{"uploadIds", strings.Repeat(backupID+" ", conversation.MaxBackupUploads+1), conversation.MessageTooLarge},
		{"uploadIds", "a,b", conversation.UploadNotFound},
		{"uploadIds", strings.Repeat(backupID+" ", conversation.MaxBackupUploads), conversation.UploadNotFound},
	} {
		body := backupBody(1)
		body[tt.field] = tt.value
		e.post(alice, "putBackup", body).want(t, tt.want)
	}
	e.get(alice, "getBackups", "backupId", "x").want(t, conversation.InvalidRequest)
	e.post(alice, "deleteBackup", obj{"backupId": ""}).want(t, conversation.InvalidRequest)
	e.post(alice, "createUpload", obj{"size": 1, "sha256": hashOf("part"), "backupId": "x"}).want(t, conversation.InvalidRequest)
	e.post(alice, "createUpload", obj{"size": 1, "sha256": hashOf("part"), "backupId": backupID, "convoId": group}).want(t, conversation.InvalidRequest)
}

// fullBlobs is a store in which every upload of one byte has arrived.
type fullBlobs struct{ blob.Store }

func (fullBlobs) SignPut(context.Context, blob.Object, time.Duration) (blob.Request, error) {
	return blob.Request{}, nil
}

func (fullBlobs) Stat(context.Context, string) (int64, error) { return 1, nil }

type countingPendingUploads struct {
	Store
	calls int
}

func (s *countingPendingUploads) PendingUploads(ctx context.Context, account string, ids []string) ([]persistence.Upload, error) {
	s.calls++
	return s.Store.PendingUploads(ctx, account, ids)
}

func TestBackupLooksUpOnlyTheUploadsOfOtherNodes(t *testing.T) {
	t.Parallel()
	store := &countingPendingUploads{}
	e := newEnv(t, func(c *Config) {
		store.Store, c.Store, c.Files = c.Store, store, Files{Store: fullBlobs{}, MaxBytes: 1, BackupQuota: 10}
	})
	for i, tt := range []struct{ elsewhere, here, lookups int }{{0, 2, 0}, {1, 0, 1}, {1, 1, 1}} {
		var ids []string
		for n := range tt.elsewhere + tt.here {
			created := e.post(alice, "createUpload", obj{"size": 1, "sha256": hashOf("x"), "backupId": backupID}).want(t, "")
			if ids = append(ids, created.body["id"].(string)); n < tt.elsewhere {
				e.rt.backupUploads = newBackupUploads()
			}
		}
		body := backupBody(int64(i + 1))
		body["uploadIds"], store.calls = strings.Join(ids, " "), 0
		if e.post(alice, "putBackup", body).want(t, ""); store.calls != tt.lookups {
			t.Errorf("%+v: %d lookups", tt, store.calls)
		}
	}
}

func TestBackupsCanBeReadWhenTheyAreTurnedOff(t *testing.T) {
	t.Parallel()
	e := newEnv(t, limitFiles(1, 1))
	putBackupCall(1)(e).want(t, "")
	e.rt.config.Files.BackupQuota = 0
	putBackupCall(2)(e).want(t, conversation.UploadsDisabled)
	e.post(alice, "createUpload", obj{"size": 1, "sha256": hashOf("part"), "backupId": backupID}).want(t, conversation.UploadsDisabled)
	got := e.get(alice, "getBackups").want(t, "")
	if backups, _ := got.body["backups"].([]any); len(backups) != 1 || got.body["quota"] != 0.0 {
		t.Errorf("got %s, want one backup and no quota", got.raw)
	}
	e.post(alice, "deleteBackup", obj{"backupId": backupID}).want(t, "")
}
