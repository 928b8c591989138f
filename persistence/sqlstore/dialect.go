package sqlstore

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Dialect translates statements for one database. It is safe for concurrent use, and must not be copied.
type Dialect struct {
	Fragments Fragments
	// Translate rewrites a statement whose parameters still have their names. It may be nil.
	Translate func(sql string) string
	// Placeholder returns the SQL for the parameter with index i, from 0. value is an example of its type.
	Placeholder func(i int, value any) string

	translated sync.Map // a *translation for each text
}

// Fragments are the SQL in which the schemas differ, mostly because PostgreSQL's also serves the legacy server. In
// them, c is a row of conversations, m of members, g of messages, and d of catbird_devices.
type Fragments struct {
	KeyPackages   string // {key_packages}: the name of that table
	Registered    string // {registered}: d is not the trace of a removed device
	Seq           string // {seq}: the end of the log of c
	NotLegacy     string // {not_legacy}: Catbird has written g
	OfAccount     string // {of_account}: m is @account, with or without a fragment
	HasMembership string // {has_membership}: some m is {of_account}; it reads at most two rows
	LeftSeq       string // {left_seq}: the last seq that m may read, if it has left
	Invited       string // {invited}: m has not accepted c
	Locked        string // {locked}: m may not read c before it accepts
	Visible       string // {visible}: no block hides the conversation from m
}

func (f *Fragments) expand(sql string) string {
	return strings.NewReplacer(
		"{key_packages}", f.KeyPackages, "{registered}", f.Registered, "{seq}", f.Seq, "{not_legacy}", f.NotLegacy, "{of_account}", f.OfAccount,
		"{has_membership}", f.HasMembership, "{left_seq}", f.LeftSeq, "{invited}", f.Invited, "{locked}", f.Locked, "{visible}", f.Visible,
	).Replace(sql)
}

type translation struct {
	sql   string
	names []string // of the parameters
}

// Bind returns the translation of a statement, and appends the values of its parameters to values. It panics if args
// lacks one.
func (d *Dialect) Bind(sql string, args Args, values []any) (string, []any) {
	cached, ok := d.translated.Load(sql)
	if !ok {
		cached = d.translate(sql, args)
		d.translated.Store(sql, cached)
	}
	t := cached.(*translation)
	values = slices.Grow(values, len(t.names))
	for _, name := range t.names {
		values = append(values, args.value(name))
	}
	return t.sql, values
}

var parameter = regexp.MustCompile(`@\w+`)

func (d *Dialect) translate(sql string, args Args) *translation {
	if sql = d.Fragments.expand(sql); d.Translate != nil {
		sql = d.Translate(sql)
	}
	t := &translation{}
	t.sql = parameter.ReplaceAllStringFunc(sql, func(match string) string {
		name := match[1:]
		if !slices.Contains(t.names, name) {
			t.names = append(t.names, name)
		}
		return d.Placeholder(slices.Index(t.names, name), args.value(name))
	})
	return t
}

func (a Args) value(name string) any {
	value, ok := a[name]
	if !ok {
		panic(fmt.Sprintf("sqlstore: @%s has no value", name))
	}
	if list, ok := value.([]string); ok && list == nil {
		return []string{} // nil would be NULL
	}
	return value
}
