package workload

import (
	"bytes"
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	catbird "catbird/clients/go"
)

const (
	// One account in backupsOneIn keeps a backup.
	backupsOneIn = 2
	backupID     = "10ad10ad10ad10ad10ad10ad10ad10ad"
	// manifestBytes is the size of one part's entry in the manifest.
	manifestBytes = 250
	// A backup has two parts for a conversation: the part with the newest messages, and the closing part
	// (docs/protocol.md).
	newestBytes  = 10 << 10
	closingBytes = 1 << 10
)

// backup records what a device has written to its account's backup. It is used only while the account's app closes.
// It starts as if it were up to date, without any uploads, because a user makes the first backup only once.
type backup struct {
	revision int64
	convos   map[string]backedUp
}

type backedUp struct {
	seq     int64
	closing string    // changes when the closing part does
	uploads [2]string // of the newest part and of the closing
}

// leaveApp updates the account's backup if it has one, as the chat app does when its user leaves, and closes the app.
func (e *Engine) leaveApp(p *app) {
	defer p.close()
	if p.account.backup == nil {
		return
	}
	ctx, cancel := context.WithTimeout(e.chat.lasting, e.cfg.Timeout)
	defer cancel()
	now := time.Now()
	o := Operation{Op: BackUp, DID: p.as.DID(), Due: now, Sent: now}
	if o.Err = p.account.backup.update(ctx, p.as, p.account.toBackUp()); e.chat.lasting.Err() == nil {
		e.finish(&o)
	}
}

// toBackUp returns what the backup of each conversation must have, without its uploads. The app uploads a closing again
// when the members change.
func (a *account) toBackUp() map[string]backedUp {
	a.mu.Lock()
	defer a.mu.Unlock()
	convos := make(map[string]backedUp, len(a.received))
	for id, seq := range a.received {
		convos[id] = backedUp{seq: seq, closing: a.listings[id].membersTag}
	}
	return convos
}

// update uploads the parts that have changed or that the server lacks, and then the manifest. The newest parts
// of all conversations share one upload.
func (b *backup) update(ctx context.Context, as *catbird.Caller, convos map[string]backedUp) error {
	stored, err := as.GetBackups(ctx, backupID)
	if err != nil {
		return err
	}
	rng, changed := rand.New(rand.NewPCG(rand.Uint64(), 0)), false
	upload := func(size int) (string, error) {
		changed = true
		return as.UploadToBackup(ctx, backupID, bytes.NewReader(randomPayload(rng, size)), int64(size))
	}
	var uploads []string
	var pack string
	for convo, c := range convos {
		known := b.convos[convo]
		c.uploads = known.uploads
		isLost := slices.ContainsFunc(c.uploads[:], func(id string) bool {
			return id != "" && (len(stored.Backups) == 0 || !slices.Contains(stored.Backups[0].Uploads, id))
		})
		if (isLost || c.seq != known.seq) && pack == "" {
			pack, err = upload(newestBytes * len(convos))
		}
		if err == nil && (isLost || c.closing != known.closing) {
			c.uploads[1], err = upload(closingBytes)
		}
		if err != nil {
			return err
		}
		convos[convo] = c
	}
	for convo, c := range convos {
		c.uploads[0] = cmp.Or(pack, c.uploads[0])
		b.convos[convo] = c
		uploads = append(uploads, c.uploads[:]...)
	}
	if !changed {
		return nil
	}
	b.revision++
	manifest := randomPayload(rng, manifestBytes*len(uploads))
	return as.PutBackup(ctx, backupID, b.revision, manifest, slices.DeleteFunc(uploads, func(id string) bool { return id == "" })...)
}
