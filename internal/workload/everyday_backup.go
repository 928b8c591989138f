package workload

import (
	"bytes"
	"context"
	"maps"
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
)

// partBytes are the sizes of the two parts of a backup that the app uploads again for a conversation with new messages:
// the part with the newest messages, and the closing part (docs/protocol.md).
var partBytes = [...]int{10 << 10, 1 << 10}

// backup records what a device has written to its account's backup. It is used only while the account's app closes.
type backup struct {
	revision int64
	convos   map[string]backedUp
}

type backedUp struct {
	seq     int64
	uploads [len(partBytes)]string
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
	if o.Err = p.account.backup.update(ctx, p.as, p.account.positions()); e.chat.lasting.Err() == nil {
		e.finish(&o)
	}
}

func (a *account) positions() map[string]int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.received)
}

// update uploads the parts that have changed or that the server lacks, and then the manifest.
func (b *backup) update(ctx context.Context, as *catbird.Caller, positions map[string]int64) error {
	stored, err := as.GetBackups(ctx, backupID)
	if err != nil {
		return err
	}
	rng, changed := rand.New(rand.NewPCG(rand.Uint64(), 0)), false
	var uploads []string
	for convo, seq := range positions {
		c := b.convos[convo]
		if c.seq != seq || len(stored.Backups) == 0 || !slices.Contains(stored.Backups[0].Uploads, c.uploads[0]) {
			for i, size := range partBytes {
				if c.uploads[i], err = as.UploadToBackup(ctx, backupID, bytes.NewReader(randomPayload(rng, size)), int64(size)); err != nil {
					return err
				}
			}
			c.seq, changed = seq, true
			b.convos[convo] = c
		}
		uploads = append(uploads, c.uploads[:]...)
	}
	if !changed {
		return nil
	}
	b.revision++
	return as.PutBackup(ctx, backupID, b.revision, randomPayload(rng, manifestBytes*len(uploads)), uploads...)
}
