// Package storetest tests implementations of [persistence.Store]. The packages postgres
// and sqlite both run the same suite with [Run].
//
// The suite uses a store through its interface. [Raw] creates damage that a store never
// causes itself, for example missing rows. The tests of each store implement it.
package storetest

import (
	"context"
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// Harness is a store under test.
type Harness struct {
	// Store is prepared and empty. The suite may close it.
	Store persistence.Store
	// Raw writes to the database without the store.
	Raw Raw
	// LegacyServer reports that the legacy server may write to the database.
	LegacyServer bool
}

// Raw writes rows that a store would not write. If an index prevents a row, Raw removes
// the index.
type Raw interface {
	// InsertMessage inserts a row into a log.
	InsertMessage(ctx context.Context, m RawMessage) error
	// DeleteMessage deletes a row from a log.
	DeleteMessage(ctx context.Context, id string) error
	// ForgetReadPosition leaves a member's row as a mark by an earlier release would.
	ForgetReadPosition(ctx context.Context, convo, did string) error
	// SetLastSeen overwrites the time at which a device was last seen.
	SetLastSeen(ctx context.Context, did, device string, at time.Time) error
	// SetRemovedAt overwrites the time at which a device was removed.
	SetRemovedAt(ctx context.Context, did, device string, at time.Time) error
	// AgeNotices moves the notices of a conversation into the past.
	AgeNotices(ctx context.Context, convo string, by time.Duration) error
	// AgeReport moves the times at which a report was made and closed into the past.
	AgeReport(ctx context.Context, id string, by time.Duration) error
	// SetVersion overwrites the epoch and the seq of a conversation.
	SetVersion(ctx context.Context, convo string, epoch, seq int64) error
}

// RawMessage is a row of a log.
type RawMessage struct {
	ID, Convo, Sender string
	Kind              conversation.Kind
	Epoch             int64
	Seq               *int64 // nil is stored as NULL if the column allows it, and otherwise as 0
	Ciphertext        []byte
	At                time.Time
}

// Open returns an empty store that is closed when the test ends.
type Open func(t testing.TB) Harness

// test is one case of the suite.
type test struct {
	name string
	// Tests with ownStore read, damage or close the whole database. The others use only
	// their own conversations and share a store.
	ownStore bool
	run      func(t *testing.T, f *fixture)
}

// Run runs the suite. Most tests run concurrently on one store.
func Run(t *testing.T, open Open) {
	t.Run("Shared", func(t *testing.T) {
		h := open(t)
		for _, c := range tests() {
			if c.ownStore {
				continue
			}
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				c.run(t, newFixture(t, h))
			})
		}
	})
	t.Run("Alone", func(t *testing.T) {
		for _, c := range tests() {
			if !c.ownStore {
				continue
			}
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				c.run(t, newFixture(t, open(t)))
			})
		}
	})
}

func tests() []test {
	return slices.Concat(
		historyRequestTests, backupTests, banTests, usageTests, accountTests, contactTests, exportTests, erasureTests, revocationTests, deviceKeyTests,
		appendTests, deletionTests, lookupTests, memberTests, claimTests, directTests, createTests, unreadTests, messagesTests,
		convosTests, keyPackagesTests, deviceTests, welcomeTests, groupInfoTests, replaceTests, consentTests, orderTests,
		alertTests, archivingTests, summaryTests, updateTests, webPushTests, tailTests, decisionTests, bookmarkTests, signingKeyTests, noticeTests, rosterTests,
		blockTests, invitationTests, linkTests, refusalTests, groupTests, pastGroupTests,
		uploadTests, attachmentTests, fileStoreTests, reportTests,
		accessTokensTests, sessionsTests, operationsTests, cleanupTests, integrityTests,
		concurrencyTests, transcriptTests, periodTests, deviceHistoryTests, absenceTests, retentionTests, pushTests, propertyTests,
	)
}
