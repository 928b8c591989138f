package xrpc

import (
	"fmt"
	"math/bits"
	"reflect"
	"strings"
)

// Field describes one field of an input or output struct.
type Field struct {
	Name     string // in JSON
	Required bool
	Type     reflect.Type
}

// Fields returns the fields of the struct type t in order. Input fields are required if
// they are tagged as such, output fields if they are never omitted.
func Fields(t reflect.Type, output bool) []Field {
	var out []Field
	for i := range t.NumField() {
		f := t.Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		required := f.Tag.Get("xrpc") == "required"
		if output {
			required = !strings.Contains(options, "omit")
		}
		out = append(out, Field{Name: name, Required: required, Type: f.Type})
	}
	return out
}

// structInfo describes a struct type for decoders. It is computed once, when
// the decoder is created.
type structInfo struct {
	fields   []fieldInfo // in the order of the struct's fields
	required uint64      // one bit for each required field
}

type fieldInfo struct {
	name string
	// object describes the struct if the field is a pointer to a struct or a slice of
	// structs, and is nil for all other types.
	object *structInfo
}

// maxFields is the maximum number of fields of an input struct: the bits of a uint64.
const maxFields = 64

// newStructInfo describes t. It panics if t has a field without a JSON name or of an
// unsupported type, so such mistakes are found at startup.
func newStructInfo(t reflect.Type) *structInfo {
	if t.Kind() != reflect.Struct || t.NumField() > maxFields {
		panic(fmt.Sprintf("xrpc: %s is not a struct with at most %d fields", t, maxFields))
	}
	info := &structInfo{}
	for i, f := range Fields(t, false) {
		if f.Name == "" {
			panic(fmt.Sprintf("xrpc: a field of %s has no JSON name", t))
		}
		info.fields = append(info.fields, fieldInfo{name: f.Name, object: objectInfo(t, f)})
		if f.Required {
			info.required |= 1 << i
		}
	}
	return info
}

func objectInfo(parent reflect.Type, f Field) *structInfo {
	switch reflect.New(f.Type).Interface().(type) {
	case *string, *bool, **bool, *int64, **int64, *[]string, *[]int64, *Base64, *Bytes, **Time:
		return nil
	}
	if k := f.Type.Kind(); k == reflect.Slice || k == reflect.Pointer {
		if e := f.Type.Elem(); e.Kind() == reflect.Struct && e != reflect.TypeFor[Time]() {
			return newStructInfo(e)
		}
	}
	panic(fmt.Sprintf("xrpc: inputs cannot have fields of type %s, as %s.%s", f.Type, parent, f.Name))
}

// find returns the index of the field with that name, or -1.
func (s *structInfo) find(name []byte) int {
	for i := range s.fields {
		if s.fields[i].name == string(name) {
			return i
		}
	}
	return -1
}

// checkRequired returns an error if a required field is missing. given has one bit for
// each field that is present.
func (s *structInfo) checkRequired(given uint64) *FieldError {
	missing := s.required &^ given
	if missing == 0 {
		return nil
	}
	return &FieldError{Field: s.fields[bits.TrailingZeros64(missing)].name, Problem: "is required"}
}
