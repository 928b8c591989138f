package crd

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
)

// Check returns the violations of the validation rules in an object. The object is a pointer to
// one of the types that were read.
func (d *Rules) Check(object any) error {
	v := reflect.Indirect(reflect.ValueOf(object))
	if _, ok := d.types[nameOf(v.Type())]; !ok {
		return fmt.Errorf("there are no rules for %s", nameOf(v.Type()))
	}
	var errs []error
	d.walk(v, v.Type().Name(), nil, &errs)
	return errors.Join(errs...)
}

func nameOf(t reflect.Type) string { return t.PkgPath() + "." + t.Name() }

// walk checks a value and everything in it, by the rules for its field and its type.
func (d *Rules) walk(v reflect.Value, path string, fieldRules []rule, errs *[]error) {
	for v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	rules := slices.Concat(d.types[nameOf(v.Type())].own, fieldRules)
	text, length := fmt.Sprint(v.Interface()), 0
	switch v.Kind() {
	case reflect.String:
		length = utf8.RuneCountInString(text)
	case reflect.Slice, reflect.Map:
		length = v.Len()
	}
	for _, m := range rules {
		if err := m.check(text, length); err != nil {
			*errs = append(*errs, fmt.Errorf("%s: %w", path, err))
		}
	}
	switch v.Kind() {
	case reflect.Struct:
		d.fields(v, path, errs)
	case reflect.Slice:
		for i := range v.Len() {
			d.walk(v.Index(i), fmt.Sprintf("%s[%d]", path, i), itemRules(fieldRules), errs)
		}
	}
}

func (d *Rules) fields(v reflect.Value, path string, errs *[]error) {
	known := d.types[nameOf(v.Type())].fields
	for i := range v.NumField() {
		f, value := v.Type().Field(i), v.Field(i)
		if !f.IsExported() {
			continue
		}
		name, rest, _ := strings.Cut(f.Tag.Get("json"), ",")
		fieldPath := path + "." + name
		if name == "" {
			fieldPath = path // an inlined struct
		}
		required := false
		for _, m := range known[f.Name] {
			required = required || m.kind == "required" || m.kind == "Required"
		}
		switch {
		case value.IsZero() && required && value.Kind() != reflect.Struct:
			*errs = append(*errs, fmt.Errorf("%s is missing", fieldPath))
		case value.IsZero() && (strings.Contains(rest, "omit") || value.Kind() == reflect.Pointer):
		default:
			d.walk(value, fieldPath, known[f.Name], errs)
		}
	}
}

// itemRules returns the rules for the items of a list.
func itemRules(fieldRules []rule) (out []rule) {
	for _, m := range fieldRules {
		if kind, ok := strings.CutPrefix(m.kind, "items:"); ok {
			out = append(out, rule{kind, m.value})
		}
	}
	return out
}
