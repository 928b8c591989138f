package xrpc

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"reflect"
	"strconv"
)

// MaxListLength is the maximum number of elements of a list in a body or a query.
const MaxListLength = 1024

// BodyDecoder decodes JSON bodies into T, a struct with json and xrpc tags. It is safe
// for concurrent use.
type BodyDecoder[T any] struct{ info *structInfo }

// NewBodyDecoder returns the decoder for T. It panics if T has fields of unsupported
// types, so call it at startup.
func NewBodyDecoder[T any]() BodyDecoder[T] {
	return BodyDecoder[T]{newStructInfo(reflect.TypeFor[T]())}
}

// Decode decodes data, which must contain exactly one JSON object, into v, which must be
// the zero value. It may overwrite data; v does not share memory with it. Errors are of type
// *[FieldError].
func (d BodyDecoder[T]) Decode(data []byte, v *T) error {
	r := readers.Get().(*valueReader)
	defer r.release()
	r.reset(data)
	if err := r.object(d.info, reflect.ValueOf(v).Elem()); err != nil {
		if err.Field == "" { // the body is not an object
			err.Field = wholeBody
		}
		return err
	}
	if len(bytes.TrimLeft(data[r.tokens.InputOffset():], " \t\r\n")) > 0 {
		return &FieldError{wholeBody, "has more data after the JSON object"}
	}
	return nil
}

// object reads an object into v, a struct that info describes.
func (r *valueReader) object(info *structInfo, v reflect.Value) *FieldError {
	if err := r.open('{', "must be an object"); err != nil {
		return err
	}
	var seen, given uint64 // one bit for each field; null counts as seen, but not as given
	for r.tokens.PeekKind() != '}' {
		name, err := r.fieldName()
		if err != nil {
			return err
		}
		i := info.find(name)
		if i < 0 {
			if err := r.skip(); err != nil {
				return err
			}
			continue
		}
		f, bit := &info.fields[i], uint64(1)<<i
		if seen&bit != 0 {
			return &FieldError{f.name, "is given twice"}
		}
		seen |= bit
		if r.tokens.PeekKind() == 'n' {
			if err := r.token(); err != nil {
				return err
			}
			continue
		}
		given |= bit
		if err := r.value(f.object, v.Field(i)); err != nil {
			return inField(f.name, err)
		}
	}
	if err := r.token(); err != nil {
		return err
	}
	return info.checkRequired(given)
}

// value reads a value into the struct field v. object describes the struct that v points
// to or is a slice of, if any.
func (r *valueReader) value(object *structInfo, v reflect.Value) *FieldError {
	switch to := v.Addr().Interface().(type) {
	case *string:
		return r.string(to)
	case *bool:
		return r.bool(to)
	case **bool:
		*to = new(bool)
		return r.bool(*to)
	case *int64:
		return r.int(to)
	case **int64:
		*to = new(int64)
		return r.int(*to)
	case *[]string:
		return r.list(func(int) *FieldError {
			var s string
			err := r.string(&s)
			*to = append(*to, s)
			return err
		})
	case *[]int64:
		return r.list(func(int) *FieldError {
			*to = append(*to, 0)
			return r.int(&(*to)[len(*to)-1])
		})
	case *Base64:
		return r.base64((*[]byte)(to), "must be a base64 string")
	case *Bytes:
		return r.bytes(to)
	case **Time:
		return r.time(to)
	}
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		return r.object(object, v.Elem())
	}
	return r.list(func(i int) *FieldError {
		v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
		return r.object(object, v.Index(i))
	})
}

// list reads a list and calls element to read each of its elements.
func (r *valueReader) list(element func(i int) *FieldError) *FieldError {
	if err := r.open('[', "must be a list"); err != nil {
		return err
	}
	for i := 0; r.tokens.PeekKind() != ']'; i++ {
		if i == MaxListLength && r.tokens.PeekKind() != jsontext.KindInvalid {
			return valueError(fmt.Sprintf("must have at most %d elements", MaxListLength))
		}
		if err := element(i); err != nil {
			return inElement(i, err)
		}
	}
	return r.token()
}

func (r *valueReader) string(to *string) *FieldError {
	text, err := r.text("must be a string")
	if err != nil {
		return err
	}
	if problem := checkText(text); problem != "" {
		return valueError(problem)
	}
	*to = string(text)
	return nil
}

func (r *valueReader) bool(to *bool) *FieldError {
	kind := r.tokens.PeekKind()
	if kind != 't' && kind != 'f' {
		return r.wrongType("must be true or false")
	}
	*to = kind == 't'
	return r.token()
}

func (r *valueReader) int(to *int64) *FieldError {
	raw, err := r.raw('0', "must be an integer")
	if err != nil {
		return err
	}
	n, problem := parseInt(string(raw))
	if problem != "" {
		return valueError(problem)
	}
	*to = n
	return nil
}

func parseInt(s string) (n int64, problem string) {
	for i := range len(s) {
		if c := s[i]; (c < '0' || c > '9') && (c != '-' || i > 0) {
			return 0, "must be an integer"
		}
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return 0, "must be a 64-bit integer"
	}
	return n, ""
}

func (r *valueReader) time(to **Time) *FieldError {
	const problem = "must be an RFC 3339 time"
	text, err := r.text(problem)
	if err != nil {
		return err
	}
	t, ok := parseTime(string(text))
	if !ok {
		return valueError(problem)
	}
	*to = &t
	return nil
}

// base64 reads a base64 string. problem is the error if the value is not a string.
func (r *valueReader) base64(to *[]byte, problem string) *FieldError {
	text, err := r.text(problem)
	if err != nil {
		return err
	}
	var ok bool
	if *to, ok = DecodeBase64(text); !ok {
		return valueError("must be valid base64")
	}
	return nil
}

// bytesInput is the object form of [Bytes].
type bytesInput struct {
	Bytes Base64 `json:"$bytes" xrpc:"required"`
}

var bytesInputInfo = newStructInfo(reflect.TypeFor[bytesInput]())

func (r *valueReader) bytes(to *Bytes) *FieldError {
	if r.tokens.PeekKind() != '{' {
		return r.base64((*[]byte)(to), `must be {"$bytes": base64}`)
	}
	var in bytesInput
	err := r.object(bytesInputInfo, reflect.ValueOf(&in).Elem())
	*to = Bytes(in.Bytes)
	return err
}
