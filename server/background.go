package server

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	"catbird/persistence"
	"catbird/router/moderation"
	"catbird/server/erasure"
	"catbird/server/files"
	"catbird/server/jobs"
	"catbird/server/rebalance"
)

// signals wake the jobs that must not wait for their interval.
type signals struct {
	bans, share, record, bucketRecord, erasures, expiredFiles jobs.Signal
}

// buildJobs lists the periodic work of a node. The jobs start when the node is ready.
func (s *Server) buildJobs(o Options) (err error) {
	m, wake := s.moderator, &s.wake
	interval := cmp.Or(o.ModerationInterval, moderation.Interval)
	reread := 12 * interval // read_versions wakes these jobs when they have work
	courier := moderation.Courier{Store: s.store, Post: m.webhook.Post, Retry: reportRetryRounds * interval}
	record, bucketRecord := s.record.Group(false), s.record.Group(true)
	abandoned := s.eraser.SweepInterval()
	all := []jobs.Job{
		// The interval leaves time to apply a change within moderation.Interval, and to notice the first push
		// subscription before a message is due for its notification.
		{Name: "read_versions", Every: interval * 4 / 5, Run: s.readVersions},
		{Name: "read_bans", Every: reread, Delay: reread, Wake: &wake.bans, Run: m.gate.Refresh},
		{Name: "apply_share", Every: reread, Delay: reread, Timeout: time.Minute, Wake: &wake.share, Run: s.share.Sync},
		{Name: "judge_rollout", Every: interval, Timeout: time.Minute, If: s.judge.HasWork, Step: s.judge.Step},
		{Name: "find_duplicate_epochs", OnePerCluster: true, Every: 6 * interval, Timeout: time.Minute, If: s.judge.IsActive, Run: s.judge.FindDuplicates},
		{Name: "keep_record", Off: record.IsEmpty(), Every: interval, Timeout: time.Minute, If: record.IsDue, Wake: &wake.record, Run: record.Sync},
		{
			Name: "keep_record_in_bucket", Off: bucketRecord.IsEmpty(), Every: interval, Timeout: time.Minute,
			If: bucketRecord.IsDue, Wake: &wake.bucketRecord, Run: bucketRecord.Sync,
		},
		{Name: "erase_accounts", Every: erasure.PollInterval, Timeout: erasure.TurnTimeout, Wake: &wake.erasures, Step: s.eraser.Step},

		{Name: "update_quotas", Every: interval, Run: m.quotas.Update},
		{Name: "deliver_reports", Off: m.webhook == nil, Every: interval, Run: courier.Deliver},
		{Name: "measure_storage", Every: interval, Run: s.storage.measure},
		{Name: "evict_old_data", Off: s.evictor == nil, Every: interval, Run: s.evictor.MakeRoom},
		{Name: "move_subscriptions", Off: s.redis == nil, Every: rebalance.Interval, Run: rebalance.New(s.events, s.cluster.CompareSubscriptions, s.log).Run},

		// The delay is random, for nodes that start at the same time.
		{Name: "delete_expired_rows", Every: cleanupInterval, Delay: o.CleanupDelay + rand.N(cleanupInterval), Step: s.cleaner.step},
		{Name: "delete_old_reports", Every: cleanupInterval, Delay: cleanupInterval, Run: m.deleteOldReports},
		{Name: "delete_abandoned_conversations", OnePerCluster: true, Every: abandoned, Delay: abandoned / 2, Timeout: sweepTimeout, Run: s.eraser.Sweep},
		{Name: "find_message_records", Every: 10 * time.Minute, If: func() bool { return !s.noMessageRecords.Load() }, Run: s.findMessageRecords},

		{Name: "check_files", Off: s.files == nil, Every: cmp.Or(o.FilesInterval, files.DefaultInterval), Timeout: files.RoundTimeout, Step: s.files.Step},
		{Name: "sample_files", Every: sampleInterval, Timeout: sampleInterval, Step: s.sampleFiles},
		{Name: "delete_expired_files", Off: s.files == nil, Every: cleanupInterval, Timeout: fileTimeout, If: s.ownsFiles, Wake: &wake.expiredFiles, Step: s.deleteFileBatch},
		{Name: "sweep_files", Off: s.files == nil, OnePerCluster: true, Every: 24 * time.Hour, Timeout: sweepTimeout, If: s.ownsFiles, Run: s.sweepFiles},
	}
	s.jobs, err = jobs.New(jobs.Config{Jobs: all, Turns: s.store, Logger: s.cleaner.log, Registerer: s.registry})
	return err
}

// readVersions checks whether anything that the node keeps in memory has changed in the database. It leaves the rest to
// other jobs, so that a long list of bans does not delay a rollback, nor a rollback a ban.
func (s *Server) readVersions(ctx context.Context) error {
	v, err := s.store.Versions(ctx)
	if err != nil {
		return err
	}
	if !s.share.IsCurrent(v) {
		s.wake.share.Fire()
	}
	if !s.hasCurrentBans(ctx, v) {
		s.wake.bans.Fire()
	}
	if v.PushSubscribed && bool(s.cfg.Push.Web) {
		s.noteSubscription(ctx)
	}
	return nil
}

func (s *Server) hasCurrentBans(ctx context.Context, v persistence.Versions) bool {
	return s.moderator.gate.IsCurrent(v) && s.record.IsCurrent(ctx, v.Decisions)
}

// decisionsChanged wakes the jobs that carry out and record bans and erasures.
func (s *Server) decisionsChanged() {
	s.wake.erasures.Fire()
	s.wake.record.Fire()
	s.wake.bucketRecord.Fire()
}

// findMessageRecords sets noMessageRecords once the database has no idempotency records of messages. Release 471b7d8
// wrote one for each message, and so does a node with a short MESSAGE_RETENTION. Until they have expired, each message
// with a key is looked up before it is stored.
func (s *Server) findMessageRecords(ctx context.Context) error {
	found, err := s.db.HasMessageRecords(ctx)
	s.noMessageRecords.Store(err == nil && !found)
	return err
}
