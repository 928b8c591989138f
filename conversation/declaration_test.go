package conversation

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Every type with a decide method is a command, and needs a declaration.
func TestEveryCommandIsDeclared(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	decide := regexp.MustCompile(`(?m)^func \((?:\w+ )?\*?(\w+)\) decide\(`)
	var implemented, declared []string
	for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range decide.FindAllSubmatch(source, -1) {
			implemented = append(implemented, string(m[1]))
		}
	}
	for _, d := range Commands() {
		declared = append(declared, d.Type.Name())
		if found, _ := CommandOf(d.Op); found.Type != d.Type {
			t.Errorf("%s and %s have the same Op", found.Type, d.Type)
		}
		if d.Op == "" || d.Name == "" || d.LogLine == nil || d.LogLine(Result{}) == "" {
			t.Errorf("%s needs an Op, a name and a log line", d.Type)
		}
		checkWireForm(t, d.Type)
		for f := range d.Type.Fields() {
			if f.Tag.Get("digest") == unnamedField && f.Name != "GroupInfo" {
				t.Errorf("%s.%s needs a name in its digest tag, or it could be mistaken for another field", d.Type, f.Name)
			}
		}
	}
	slices.Sort(implemented)
	slices.Sort(declared)
	if len(declared) == 0 || !slices.Equal(implemented, declared) {
		t.Errorf("the commands are %v, but declare is called for %v", implemented, declared)
	}
}

// checkWireForm checks that every field within typ is sent between nodes unless it is zero.
func checkWireForm(t *testing.T, typ reflect.Type) {
	t.Helper()
	switch typ.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		checkWireForm(t, typ.Elem())
	case reflect.Interface:
		t.Errorf("%s is an interface, which cannot be decoded", typ)
	case reflect.Struct:
		for i := range typ.NumField() {
			f, want := typ.Field(i), fmt.Sprintf("%d,keyasint,omitzero", i+1)
			if !f.IsExported() || f.Tag.Get("cbor") != want {
				t.Errorf("%s.%s must be exported and have the tag cbor:%q; new fields go last", typ, f.Name, want)
			}
			checkWireForm(t, f.Type)
		}
	}
}

// Operators search for these log lines, and nodes of different versions rely on the order of the fields.
func TestDeclarationsStay(t *testing.T) {
	for op, want := range map[Op]string{
		"add_members":   "AddMembers; Members added, new epoch: 1; DIDs Commit Welcome KeyPackages ExpectedEpoch GroupInfo ",
		"leave_convo":   "LeaveConvo; Member left, new epoch: 1; Target Commit ExpectedEpoch GroupInfo ",
		"commit":        "Commit; Commit stored, new epoch: 1; Commit ExpectedEpoch GroupInfo ",
		"send_message":  "SendMessage; Message stored, seq: 2; Ciphertext Epoch ClientID EmbedType EmbedURI ",
		"replace_convo": "ReplaceConvo; Conversation replaced; NewConvo ",
	} {
		d, ok := CommandOf(op)
		if !ok {
			t.Fatalf("%s is not declared", op)
		}
		got := d.Name + "; " + d.LogLine(Result{Epoch: 1, Seq: 2}) + "; "
		for f := range d.Type.Fields() {
			got += f.Name + " "
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want it to begin with %q", op, got, want)
		}
	}
}
