package sqlstore

import (
	"maps"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"catbird/persistence"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestEveryAccountTableIsExportedAndErasedOrSaysWhyNot(t *testing.T) {
	for _, table := range accountTables {
		if (len(table.exports) == 0) == (table.notExported == "") {
			t.Errorf("%s needs either exports or notExported", table.name)
		}
		if (len(table.erase) == 0) == (table.erasedBy == "") {
			t.Errorf("%s needs either erase or erasedBy", table.name)
		}
	}
	for _, table := range otherTables {
		if len(table.exports)+len(table.erase) > 0 {
			t.Errorf("%s belongs in accountTables", table.name)
		}
	}
}

func TestAnExportHasEveryKindOfRecord(t *testing.T) {
	got, want := slices.Sorted(maps.Keys(recordQueries)), slices.Sorted(slices.Values(persistence.RecordKinds))
	if !slices.Equal(got, want) {
		t.Errorf("accountTables has the kinds %v, and persistence.RecordKinds has %v", got, want)
	}
}
