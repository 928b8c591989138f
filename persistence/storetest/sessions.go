package storetest

import (
	"slices"
	"testing"

	"catbird/persistence"
)

var sessionsTests = []test{
	{name: "SessionCounterIncreases", run: sessionCounterIncreases},
	{name: "SessionEndsPermanently", run: sessionEndsPermanently},
	{name: "SessionEndsOnlyWhenStalled", run: sessionEndsOnlyWhenStalled},
	{name: "LiveSessions", ownStore: true, run: liveSessions},
	{name: "NodeRecords", ownStore: true, run: nodeRecords},
	{name: "ReleaseRequests", run: releaseRequests},
}

// liveSession returns a session if it is alive.
func (f *fixture) liveSession(id string) (persistence.Session, bool) {
	f.t.Helper()
	all, err := f.Store.LiveSessions(f.ctx)
	f.ok(err, "list sessions")
	i := slices.IndexFunc(all, func(s persistence.Session) bool { return s.ID == id })
	if i < 0 {
		return persistence.Session{}, false
	}
	return all[i], true
}

func sessionCounterIncreases(t *testing.T, f *fixture) {
	s := f.session()
	for want := range int64(3) {
		got, alive := f.liveSession(s.ID)
		equal(f, alive, true, "the session is alive")
		s.Counter = want
		equal(f, got, s, "session")
		f.ok(f.Store.RenewSession(f.ctx, s.ID), "renew")
	}
	f.errorIs(f.Store.RenewSession(f.ctx, newID()), persistence.ErrSessionExpired, "renewing an unknown session")
}

func sessionEndsPermanently(t *testing.T, f *fixture) {
	s := f.session()
	f.ok(f.Store.EndSession(f.ctx, s.ID), "end")
	f.ok(f.Store.EndSession(f.ctx, s.ID), "end again")
	f.errorIs(f.Store.RenewSession(f.ctx, s.ID), persistence.ErrSessionExpired, "renewing an ended session")
	_, alive := f.liveSession(s.ID)
	equal(f, alive, false, "the session is alive")
	ended, err := f.Store.EndStalledSession(f.ctx, s.ID, 0)
	f.ok(err, "end an ended session")
	equal(f, ended, false, "ended an ended session")
	if err := f.Store.StartSession(f.ctx, s); err == nil {
		t.Fatal("an ended session was started again")
	}
	_, alive = f.liveSession(s.ID)
	equal(f, alive, false, "the session is alive")
}

func sessionEndsOnlyWhenStalled(t *testing.T, f *fixture) {
	s := f.session()
	f.ok(f.Store.RenewSession(f.ctx, s.ID), "renew")
	for _, seen := range []int64{0, 2} {
		ended, err := f.Store.EndStalledSession(f.ctx, s.ID, seen)
		f.ok(err, "end a session that was renewed")
		equal(f, ended, false, "ended")
	}
	f.ok(f.Store.RenewSession(f.ctx, s.ID), "renew")
	ended, err := f.Store.EndStalledSession(f.ctx, s.ID, 2)
	f.ok(err, "end a stalled session")
	equal(f, ended, true, "ended")
	ended, err = f.Store.EndStalledSession(f.ctx, s.ID, 2)
	f.ok(err, "end it again")
	equal(f, ended, false, "ended again")
	f.errorIs(f.Store.RenewSession(f.ctx, s.ID), persistence.ErrSessionExpired, "renewing it")
}

func liveSessions(t *testing.T, f *fixture) {
	all, err := f.Store.LiveSessions(f.ctx)
	f.ok(err, "list sessions")
	equal(f, len(all), 0, "sessions at first")
	f.session()
	ended := f.session()
	f.session()
	f.ok(f.Store.EndSession(f.ctx, ended.ID), "end")
	all, err = f.Store.LiveSessions(f.ctx)
	f.ok(err, "list sessions")
	equal(f, len(all), 2, "live sessions")
}

func releaseRequests(t *testing.T, f *fixture) {
	mine, other := f.session().ID, f.session().ID
	expect := func(session string, want ...string) {
		t.Helper()
		live, _ := f.liveSession(session)
		equal(f, live.ReleaseRequested, len(want) > 0, "the session has release requests")
		got, err := f.Store.ReleaseRequests(f.ctx, session)
		f.ok(err, "read release requests")
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Fatalf("release requests: got %v, want %v", got, want)
		}
	}
	a, b := newConvoID(), newConvoID()
	expect(mine)
	for _, convo := range []string{a, b, a} {
		f.ok(f.Store.RequestRelease(f.ctx, mine, convo), "request a release")
	}
	expect(other)
	expect(mine, a, b)
	expect(mine)
	f.ok(f.Store.RequestRelease(f.ctx, mine, a), "request a release again")
	expect(mine, a)
}
