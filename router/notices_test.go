package router

import (
	"context"
	"maps"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// restoredStore is a database that has the key of another one, as its backup would.
type restoredStore struct {
	Store
	from persistence.Notices
}

func (s restoredStore) StampKey(ctx context.Context) ([]byte, error) { return s.from.StampKey(ctx) }

func TestAStampKeepsTheTimeOfTheMessage(t *testing.T) {
	t.Parallel()
	s, now := stamper{[]byte("key"), group}, time.Now().Truncate(time.Millisecond)
	for sentAt, want := range map[time.Time]time.Time{{}: now, now.AddDate(-2, 0, 0): now.AddDate(-2, 0, 0)} {
		stamp := s.stamp(persistence.Notice{Sender: alice, CreatedAt: now, SentAt: sentAt})
		if got, err := s.check(stamp, persistence.Notice{Sender: alice}, now); err != nil || !got.SentAt.Equal(want) {
			t.Errorf("got %v, %v, want %v", got.SentAt, err, want)
		}
		stamp[stampSentAt]++
		if _, err := s.check(stamp, persistence.Notice{Sender: alice}, now); err == nil {
			t.Error("a stamp with another time is valid")
		}
	}
}

func TestOnlyAStampPassesOnADeletion(t *testing.T) {
	t.Parallel()
	lost, now := newEnv(t, nil), time.Now()
	e := newEnv(t, func(c *Config) {
		c.Store, c.Clock = restoredStore{c.Store, lost.store}, func() time.Time { return now }
	})
	lost.createConvo(bob, carol)
	e.createConvo(bob, carol)
	const other = "abcdef"
	e.post(bob, "createConvo", obj{"groupId": other, "cipherSuite": suite}).want(t, "")
	stampOf := func(did, kind string) any {
		return lost.post(did, "putNotice", obj{"convoId": group, "kind": kind, "notice": base64Of("signed")}).want(t, "").body["stamp"]
	}
	stamp := stampOf(alice, "deletion")
	passOn := func(did string, changes obj) response {
		in := obj{"convoId": group, "kind": "deletion", "notice": base64Of("signed"), "sender": alice, "stamp": stamp}
		maps.Copy(in, changes)
		return e.post(did, "putNotice", in)
	}
	listed := func() []any {
		return e.get(carol, "getNotices", "convoId", group, "kind", "deletion").want(t, "").body["notices"].([]any)
	}

	promoted := []byte(fromBase64(t, stampOf(bob, "deletion").(string)))
	promoted[stampAdminAt] = 1
	for _, forged := range []obj{
		{"notice": base64Of("other")},
		{"sender": carol},
		{"convoId": other},
		{"kind": "timer"},
		{"stamp": nil},
		{"stamp": base64Of("short")},
		{"stamp": stampOf(bob, "deletion")},
		{"sender": bob, "stamp": promoted},
	} {
		passOn(bob, forged).want(t, conversation.NotAuthorized)
	}
	passOn(dave, nil).want(t, conversation.NotMember)
	if got := stampOf(alice, "timer"); got != "" || len(listed()) != 0 {
		t.Fatalf("a timer has the stamp %v, and the forgeries have stored %v", got, listed())
	}

	passOn(bob, nil).want(t, "")
	passOn(carol, nil).want(t, "")
	got := listed()
	if len(got) != 1 || got[0].(map[string]any)["sender"] != alice || got[0].(map[string]any)["admin"] != true {
		t.Fatalf("got %v, want the admin's notice once", got)
	}
	passOn(bob, obj{"stamp": got[0].(map[string]any)["stamp"]}).want(t, "")
	now = now.Add(conversation.DeletionNoticeLife + time.Hour)
	passOn(bob, nil).want(t, conversation.NotAuthorized)
}
