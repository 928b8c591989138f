package router

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"catbird/conversation"
)

// knownFrom returns what a device sends after it has stored an entry of getConvos.
func knownFrom(view obj, changes ...obj) obj {
	known := maps.Clone(view)
	known["convoId"] = view["id"]
	for _, change := range changes {
		maps.Copy(known, change)
	}
	return known
}

func TestUpdatesHaveOnlyWhatHasChanged(t *testing.T) {
	e := newEnv(t, nil)
	e.createConvo(bob)
	e.send(bob, 0, "first").want(t, "")
	updates := func(known ...obj) response { return e.post(bob, "getUpdates", obj{"known": known}).want(t, "") }
	first := updates()
	view := first.list("conversations")[0]
	if listed := e.get(bob, "getConvos").list("conversations")[0]; fmt.Sprint(view) != fmt.Sprint(listed) {
		t.Errorf("an unknown conversation is %v, want %v", view, listed)
	}
	if state := e.get(bob, "getDeviceState").body; fmt.Sprint(first.body["deviceState"]) != fmt.Sprint(state) {
		t.Errorf("the state of the device is %v, want %v", first.body["deviceState"], state)
	}
	if r := updates(knownFrom(view)); len(r.list("conversations"))+len(r.list("logs")) > 0 || fmt.Sprint(r.body["unlisted"]) != "[]" {
		t.Errorf("without news, the response is %v", r.body)
	}
	const other = "2020-01-01T00:00:00.000Z"
	for field, value := range (obj{
		"lastSeq": 2, "lastEntryAt": other, "membersTag": "old", "unreadCount": 1, "replaces": "aa", "timerAt": other,
		"lateDeletionAt": other, "archivedAt": other, "muted": true, "exceptMentions": true,
	}) {
		found := updates(knownFrom(view, obj{field: value})).list("conversations")
		if len(found) != 1 || (found[0]["members"] != nil) != (field == "membersTag") {
			t.Errorf("with another %s, the conversations are %v", field, found)
		}
	}

	e.send(alice, 0, "second").want(t, "")
	logs := updates(knownFrom(view)).list("logs")
	page := e.get(bob, "getMessages", "convoId", group, "sinceSeq", "0", "markRead", "false").body
	if len(logs) != 1 || fmt.Sprint(logs[0]["page"]) != fmt.Sprint(page) {
		t.Errorf("the logs are %v, want the page %v", logs, page)
	}
	if unread := e.get(bob, "getConvos").list("conversations")[0]["unreadCount"]; unread != 1.0 {
		t.Errorf("%v messages are unread, want 1", unread)
	}

	e.post(bob, "leaveConvo", obj{"convoId": group}).want(t, "")
	if r := updates(knownFrom(view)); len(r.list("conversations"))+len(r.list("logs")) > 0 || fmt.Sprint(r.body["unlisted"]) != "["+group+"]" {
		t.Errorf("after leaving, the response is %v", r.body)
	}
}

func TestUpdatesCoverARangeOfIDs(t *testing.T) {
	e := newEnv(t, nil)
	e.createConvo(bob)
	known := []obj{{"convoId": "0", "lastSeq": 1}, {"convoId": "z", "lastSeq": 1}}
	for _, c := range []struct{ cursor, until, want string }{{"", "0", "0 [0] 0 true"}, {"0", "", "1 [z] <nil> false"}} {
		r := e.post(bob, "getUpdates", obj{"known": known, "cursor": c.cursor, "until": c.until}).want(t, "")
		got := fmt.Sprintln(len(r.list("conversations")), r.body["unlisted"], r.body["cursor"], r.body["deviceState"] != nil)
		if got != c.want+"\n" {
			t.Errorf("after %q until %q: got %s, want %s", c.cursor, c.until, got, c.want)
		}
	}
	e.post(bob, "getUpdates", obj{"cursor": "a b"}).want(t, conversation.InvalidCursor)
	for _, in := range []obj{
		{"cursor": "b", "until": "a"},
		{"known": []obj{{"convoId": group, "lastSeq": -1}}},
		{"known": slices.Repeat(known, MaxKnown/2+1)},
	} {
		e.post(bob, "getUpdates", in).want(t, conversation.InvalidRequest)
	}
}
