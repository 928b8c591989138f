package events

import (
	"testing"
	"testing/synctest"
	"time"
)

// A node that has not noticed the new database yet delivers none of its writes. Afterward, it
// delivers none that were delayed on their way from the former one.
func TestDatabaseIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, before, after := newEnv(t), &fakeConn{}, &fakeConn{}
		defer e.stop()
		if first, again := e.hub.SetDatabase(1), e.hub.SetDatabase(1); first || again {
			t.Error("the first database counts as a replacement")
		}
		defer e.subscribe(alice, before).Close()
		e.s.publish(e.db.write())
		wantEvents(t, before, "ready message:6")
		next := func(database uint64, rev, seq int64) {
			e.hub.receive(&notification{Convo: group, Database: database, Rev: rev, Seq: seq, BaseSeq: seq - 1, Rows: []row{{Seq: seq}}})
		}
		next(2, 12, 7)
		e.hub.receive(&notification{Convo: group, Database: 2, DID: alice, Kind: Read, Seq: 6})
		wantEvents(t, before, "")

		e.db.rev, e.db.seq = 10, 5
		if !e.hub.SetDatabase(2) {
			t.Error("another database does not count as a replacement")
		}
		wantEvents(t, before, "reconnect")
		if !before.isClosed() {
			t.Error("the connection is still open")
		}
		defer e.subscribe(bob, after).Close()
		next(1, 11, 6)
		wantEvents(t, after, "ready")
		e.s.publish(e.db.write())
		time.Sleep(time.Minute) //nolint:forbidigo // advances the clock of synctest
		wantEvents(t, after, "message:6")
		wantEvents(t, before, "")
	})
}
