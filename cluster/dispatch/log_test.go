package dispatch_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"catbird/actor"
	"catbird/cluster/dispatch"
	"catbird/conversation"
)

// The migration guide quotes these lines.
func TestLogsThePathOfAnOperation(t *testing.T) {
	for _, f := range []dispatch.Flags{actorsOn, actorsOff} {
		synctest.Test(t, func(t *testing.T) {
			tc := newCluster(t)
			n := tc.startNode("a", nodeOptions{flags: f, noNetwork: true})
			n.do(request(convo, alice, add(carol)))
			n.do(request(convo, alice, send(1)))
			n.do(request(convo, alice, conversation.Leave{Target: carol}))
			n.do(request(convo, alice, commit()))
			if _, err := n.dispatcher.Epoch(t.Context(), convo, alice); err != nil {
				t.Error(err)
			}
			n.dispatcher.CountPath(t.Context(), conversation.OpGetMessages, convo)
			for _, op := range []string{"add_members", "send_message", "leave_convo", "commit", "get_epoch", "get_messages"} {
				actors, direct := "Using actor system for "+op, "Using legacy database approach for "+op
				want, other := direct, actors
				if f.ActorSystem {
					want, other = actors, direct
				}
				if n.logs.count(`level=INFO msg="`+want+`" component=delivery convo=c0ffee`) != 1 || n.logs.count(other) != 0 {
					t.Errorf("%+v, %s: logged %d times %q, %d times %q", f, op, n.logs.count(want), want, n.logs.count(other), other)
				}
			}
		})
	}
}

// However many tries a request takes, its path is logged once.
func TestLogsAPathOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logs bytes.Buffer
		_, actors := newScriptedDispatcher(actor.ErrMoving, actor.ErrMoving, actor.ErrMoving, nil)
		d := dispatch.New(dispatch.Config{
			Policy: conversation.DefaultPolicy(), Flags: actorsOn, Logger: slog.New(slog.NewTextHandler(&logs, nil)),
			Session: func() string { return "" },
		})
		d.SetActors(actors)
		if _, err := d.Execute(t.Context(), request(convo, alice, send(0))); err != nil {
			t.Fatal(err)
		}
		if n := strings.Count(logs.String(), "Using actor system for send_message"); n != 1 {
			t.Errorf("logged %d times, want 1", n)
		}
	})
}

// A path is logged once a minute for each operation, and every time at level debug.
func TestLogsAPathOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logs bytes.Buffer
		_, actors := newScriptedDispatcher(nil)
		d := dispatch.New(dispatch.Config{
			Policy: conversation.DefaultPolicy(), Flags: actorsOn,
			Logger:  slog.New(slog.NewTextHandler(&logs, &slog.HandlerOptions{Level: slog.LevelDebug})),
			Session: func() string { return "" },
		})
		d.SetActors(actors)
		for _, want := range []struct {
			after       time.Duration
			info, debug int
		}{{0, 1, 0}, {0, 1, 1}, {time.Minute, 2, 1}, {time.Second, 2, 2}} {
			time.Sleep(want.after)
			if _, err := d.Execute(t.Context(), request(convo, alice, send(0))); err != nil {
				t.Fatal(err)
			}
			line := ` msg="Using actor system for send_message"`
			info, debug := strings.Count(logs.String(), "level=INFO"+line), strings.Count(logs.String(), "level=DEBUG"+line)
			if info != want.info || debug != want.debug {
				t.Errorf("logged %d times at info and %d times at debug, want %d and %d", info, debug, want.info, want.debug)
			}
		}
	})
}

// At level debug, the steps of a request are logged.
func TestDebugLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logs bytes.Buffer
		_, actors := newScriptedDispatcher(nil)
		d := dispatch.New(dispatch.Config{
			Policy: conversation.DefaultPolicy(), Flags: actorsOn,
			Logger:  slog.New(slog.NewTextHandler(&logs, &slog.HandlerOptions{Level: slog.LevelDebug})),
			Session: func() string { return "" },
		})
		d.SetActors(actors)
		for _, c := range []conversation.Command{add(carol), conversation.Leave{}, commit(), send(0)} {
			if _, err := d.Execute(t.Context(), request(convo, alice, c)); err != nil {
				t.Fatal(err)
			}
		}
		for _, line := range []string{
			"Sending AddMembers message to actor", "Sending LeaveConvo message to actor",
			"Sending Commit message to actor", "Sending SendMessage message to actor",
			"Members added, new epoch: 1", "Member left, new epoch: 1", "Commit stored, new epoch: 1", "Message stored, seq: 1",
		} {
			if strings.Count(logs.String(), line) != 1 {
				t.Errorf("%q is not logged once:\n%s", line, logs.String())
			}
		}
	})
}
