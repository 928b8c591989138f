package storetest

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"catbird/persistence"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestSuiteCallsEveryMethod(t *testing.T) {
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var source strings.Builder
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		source.Write(text)
	}
	store := reflect.TypeFor[persistence.Store]()
	for i := range store.NumMethod() {
		if name := store.Method(i).Name; !strings.Contains(source.String(), ".Store."+name+"(") {
			t.Errorf("the suite never calls %s: add a test that calls f.Store.%[1]s", name)
		}
	}
}
