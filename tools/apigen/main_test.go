package main

import (
	"bytes"
	"io/fs"
	"os"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"catbird/router"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestGeneratedFilesAreCurrent(t *testing.T) {
	files, err := generate("../..")
	if err != nil {
		t.Fatal(err)
	}
	root := os.DirFS("../..")
	for name, want := range files {
		if got, err := fs.ReadFile(root, name); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is missing or out of date: run make api", name)
		}
	}
	stored, err := fs.Glob(root, lexiconDir+"*")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range stored {
		if files[name] == nil {
			t.Errorf("%s is not part of the API: run make api", name)
		}
	}
}

func TestDescriptionsMustMatchTheRouter(t *testing.T) {
	source := router.Describe()
	old := source.Methods[0].Name
	source.Methods[0].Name = "newMethod"
	source.Statuses["NewError"] = 400
	delete(source.Statuses, "NotMember")
	_, err := newAPI(source)
	for _, want := range []string{"newMethod is missing", "NewError is missing", old + " is described", "NotMember is not an error"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
