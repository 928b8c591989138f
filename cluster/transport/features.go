package transport

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"catbird/conversation"
)

// feature is a command or a field of a command. Features are derived from the declarations of the
// commands, so that a new command or field is announced without further code.
type feature struct {
	name  string // the operation, followed by a dot and the number for a field
	op    conversation.Op
	field int // index in the command's struct, or -1 for the command itself
}

// features is a list of features.
type features []feature

// supported lists the features of this version.
var supported = declaredFeatures()

func declaredFeatures() (all features) {
	for _, c := range conversation.Commands() {
		all = append(all, feature{string(c.Op), c.Op, -1})
		for i := range c.Type.NumField() {
			number, _, _ := strings.Cut(c.Type.Field(i).Tag.Get("cbor"), ",")
			all = append(all, feature{string(c.Op) + "." + number, c.Op, i})
		}
	}
	return all
}

// String returns the value of featuresHeader.
func (fs features) String() string {
	names := make([]string, len(fs))
	for i, f := range fs {
		names[i] = f.name
	}
	return strings.Join(names, " ")
}

// without returns the features that header, a value of featuresHeader, does not list.
func (fs features) without(header string) features {
	names := strings.Fields(header)
	return slices.DeleteFunc(slices.Clone(fs), func(f feature) bool { return slices.Contains(names, f.name) })
}

// checkUnused returns ErrUnsupported if r uses one of the features. A field with its zero value is
// not sent, and so is not used.
func (fs features) checkUnused(r *Request) error {
	if r.Change == nil || r.Change.Command == nil {
		return nil
	}
	c := r.Change.Command
	for _, f := range fs {
		if f.op == c.Op() && (f.field < 0 || !reflect.ValueOf(c).Field(f.field).IsZero()) {
			return fmt.Errorf("%w: %s", ErrUnsupported, f.name)
		}
	}
	return nil
}
