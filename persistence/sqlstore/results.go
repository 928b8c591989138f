package sqlstore

import (
	"reflect"
	"sync"
	"time"
)

// allRows is the [Result] that collects every row.
type allRows[T any] struct {
	out *[]T
	row T
}

func (r *allRows[T]) Start() []any {
	*r.out = nil
	return columnsOf(&r.row)
}

func (r *allRows[T]) Add() {
	*r.out = append(*r.out, r.row)
	r.row = *new(T)
}

// oneRow is the [Result] of a statement with at most one row.
type oneRow[T any] struct{ out *T }

func (r oneRow[T]) Start() []any {
	*r.out = *new(T)
	return columnsOf(r.out)
}

func (oneRow[T]) Add() {}

// columnsOf returns pointers to the fields of a struct, or else the pointer itself.
func columnsOf(pointer any) []any {
	row := reflect.ValueOf(pointer).Elem()
	if row.Kind() != reflect.Struct || row.Type() == reflect.TypeFor[time.Time]() {
		return []any{pointer}
	}
	fields := columnFields(row.Type())
	columns := make([]any, len(fields))
	for i, index := range fields {
		columns[i] = row.FieldByIndex(index).Addr().Interface()
	}
	return columns
}

var fieldsByType sync.Map // the results of columnFields

// columnFields returns the indexes of a struct's fields, including embedded ones, except those tagged db:"-".
func columnFields(t reflect.Type) (fields [][]int) {
	if cached, ok := fieldsByType.Load(t); ok {
		return cached.([][]int)
	}
	for _, f := range reflect.VisibleFields(t) {
		if !f.Anonymous && f.Tag.Get("db") != "-" {
			fields = append(fields, f.Index)
		}
	}
	fieldsByType.Store(t, fields)
	return fields
}
