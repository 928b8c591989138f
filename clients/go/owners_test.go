package catbird

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

func ownedBy(node string) response { return respondWith(200, `{}`, HeaderOwner, node) }

func TestOwnerIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, s := newTestCaller(t, func(c *Config) { c.Attempts = 2 },
			ownedBy("a"), ownedBy("a"), ownedBy("b"), ownedBy("b"),
			dialRefused, dialRefused, ownedBy(strings.Repeat("x", maxOwnerName+1)), ownedBy("a\x00"), success)
		_, _ = a.GetMessages(t.Context(), GetMessages{ConvoID: "aa"})
		_, _ = a.GetMessages(t.Context(), GetMessages{ConvoID: "aa"}) // any node reads the database
		_, _ = a.SendMessage(t.Context(), SendMessage{ConvoID: "aa"})
		_, _ = a.GetEpoch(t.Context(), "bb")
		for range 4 {
			_, _ = a.GetEpoch(t.Context(), "aa")
		}
		var got []string
		for _, r := range s.requests {
			got = append(got, r.Header.Get(HeaderOwner))
		}
		if want := []string{"", "", "a", "", "b", "", "", "", ""}; !slices.Equal(got, want) {
			t.Errorf("the requests name the owners %q, want %q", got, want)
		}
	})
}

func TestOwnerURLChoosesAmongBaseURLs(t *testing.T) {
	urls := map[string]string{"b": nodeB, "c": "http://c.test"}
	a, s := newTestCaller(t, func(c *Config) { c.OwnerURL = func(node string) string { return urls[node] } },
		ownedBy("b"), ownedBy("b"), ownedBy("b"), ownedBy("c"), success)
	var got []string
	for i := range s.responses {
		if _, err := a.GetEpoch(t.Context(), "aa"); err != nil {
			t.Fatal(err)
		}
		got = append(got, "http://"+s.requests[i].URL.Host)
	}
	if want := []string{nodeA, nodeB, nodeB, nodeB, nodeA}; !slices.Equal(got, want) {
		t.Errorf("the requests went to %q, want %q", got, want)
	}
}
