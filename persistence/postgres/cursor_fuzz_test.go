package postgres

import (
	"testing"

	"catbird/conversation"
)

// parseCursor accepts only cursors that the store could have returned, and returns
// InvalidCursor for everything else.
func FuzzParseCursor(f *testing.F) {
	f.Add(cursor{Snapshot: "10:20:11,12", Began: 5, Activity: 4, ID: "00ff"}.String())
	f.Add("")
	f.Fuzz(func(t *testing.T, s string) {
		p, err := parseCursor(s)
		if err != nil {
			if conversation.CodeOf(err) != conversation.InvalidCursor || p != (cursor{}) {
				t.Fatalf("parseCursor(%q) = %+v, %v; want the zero cursor and InvalidCursor", s, p, err)
			}
			return
		}
		if again, err := parseCursor(p.String()); err != nil || again != p || !snapshotPattern.MatchString(p.Snapshot) {
			t.Fatalf("round trip of %+v: got %+v, %v", p, again, err)
		}
	})
}
