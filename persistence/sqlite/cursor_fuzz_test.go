package sqlite

import (
	"testing"

	"catbird/conversation"
)

// parseCursor accepts only cursors that the store could have returned, and returns
// InvalidCursor for everything else.
func FuzzParseCursor(f *testing.F) {
	f.Add(cursor{No: 7, Active: 5, ID: "00ff"}.String())
	f.Add("")
	f.Fuzz(func(t *testing.T, s string) {
		cur, err := parseCursor(s)
		if err != nil {
			if conversation.CodeOf(err) != conversation.InvalidCursor || cur != (cursor{}) {
				t.Fatalf("parseCursor(%q) = %+v, %v; want the zero cursor and InvalidCursor", s, cur, err)
			}
			return
		}
		if again, err := parseCursor(cur.String()); err != nil || again != cur || cur.ID == "" || cur.No < 0 {
			t.Fatalf("round trip of %+v: got %+v, %v", cur, again, err)
		}
	})
}
