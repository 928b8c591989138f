package xrpc

import (
	"fmt"
	"net/url"
	"reflect"
	"strings"
)

// QueryDecoder decodes URL query strings into T, a struct with json and xrpc tags. Fields
// can be strings, lists of strings, integers and booleans. It is safe for concurrent use.
type QueryDecoder[T any] struct{ info *structInfo }

// NewQueryDecoder returns the decoder for T. It panics if T has fields of unsupported
// types, so call it at startup.
func NewQueryDecoder[T any]() QueryDecoder[T] {
	t := reflect.TypeFor[T]()
	info := newStructInfo(t)
	for _, f := range Fields(t, false) {
		switch reflect.New(f.Type).Interface().(type) {
		case *string, *bool, **bool, *int64, **int64, *[]string:
		default:
			panic(fmt.Sprintf("xrpc: queries cannot have fields of type %s, as %s.%s", f.Type, t, f.Name))
		}
	}
	return QueryDecoder[T]{info}
}

// Decode decodes the query string raw into v, which must be the zero value. Lists repeat
// their parameter. Parameters with an empty value count as missing. Errors are of type
// *[FieldError].
func (d QueryDecoder[T]) Decode(raw string, v *T) error {
	var given uint64
	to := reflect.ValueOf(v).Elem()
	for raw != "" {
		var pair string
		pair, raw, _ = strings.Cut(raw, "&")
		name, value, _ := strings.Cut(pair, "=")
		i := findParameter(d.info, name)
		if i < 0 || value == "" {
			continue
		}
		field := d.info.fields[i].name
		value, err := url.QueryUnescape(value)
		if err != nil {
			return &FieldError{field, "has an invalid escape sequence"}
		}
		problem := checkText(value)
		if problem == "" {
			problem = setParameter(to.Field(i), value, given&(1<<i) != 0)
		}
		if problem != "" {
			return &FieldError{field, problem}
		}
		given |= 1 << i
	}
	if err := d.info.checkRequired(given); err != nil {
		return err
	}
	return nil
}

// findParameter returns the index of the field that an escaped parameter name refers to,
// or -1.
func findParameter(info *structInfo, name string) int {
	if strings.ContainsAny(name, "%+") {
		plain, err := url.QueryUnescape(name)
		if err != nil {
			return -1
		}
		name = plain
	}
	return info.find([]byte(name))
}

// setParameter parses value into field. again means that the parameter was given before,
// which only lists allow.
func setParameter(field reflect.Value, value string, again bool) (problem string) {
	if list, ok := field.Addr().Interface().(*[]string); ok {
		if len(*list) == MaxListLength {
			return fmt.Sprintf("must have at most %d elements", MaxListLength)
		}
		*list = append(*list, value)
		return ""
	}
	if again {
		return "is given twice"
	}
	switch to := field.Addr().Interface().(type) {
	case *string:
		*to = value
	case *int64:
		*to, problem = parseInt(value)
	case **int64:
		*to = new(int64)
		**to, problem = parseInt(value)
	case *bool:
		*to, problem = parseBool(value)
	case **bool:
		*to = new(bool)
		**to, problem = parseBool(value)
	}
	return problem
}

func parseBool(s string) (b bool, problem string) {
	switch s {
	case "true":
		return true, ""
	case "false":
		return false, ""
	default:
		return false, "must be true or false"
	}
}
