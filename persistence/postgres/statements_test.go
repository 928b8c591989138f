package postgres

import "testing"

// fill panics if a placeholder has no value.
func TestFillRequiresAllNames(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("fill did not panic")
		}
	}()
	fill("SELECT {what}", "where", "x")
}
