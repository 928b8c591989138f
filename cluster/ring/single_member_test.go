package ring

import (
	"reflect"
	"testing"
)

// A ring with one member is built without the library, and must equal the one that
// the library builds.
func TestRingWithOneMember(t *testing.T) {
	built, err := defaultParameters.readTable(defaultParameters.build([]string{"a"}), []string{"a"})
	if err != nil {
		t.Fatal(err)
	}
	if got := mustSet(t, newTestRing(defaultParameters), []string{"a"}); !reflect.DeepEqual(got, built) {
		t.Errorf("version %x with %d partitions, the library builds version %x with %d",
			got.Version(), got.Partitions("a"), built.Version(), built.Partitions("a"))
	}
}
