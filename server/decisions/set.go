package decisions

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"catbird/persistence"
)

const pageSize = 10_000

// Set has the latest decision for each key.
type Set map[persistence.DecisionKey]persistence.Decision

// Add adds d, unless s has it or a later one.
func (s Set) Add(d persistence.Decision) {
	if d.At = d.At.UTC().Truncate(time.Microsecond); s.lacks(d) {
		s[d.Key()] = d
	}
}

// Merge adds all decisions of other.
func (s Set) Merge(other Set) {
	for _, d := range other {
		s.Add(d)
	}
}

func (s Set) lacks(d persistence.Decision) bool {
	have, ok := s[d.Key()]
	return !ok || have.At.Before(d.At)
}

// Without returns the decisions of s that other lacks.
func (s Set) Without(other Set) Set {
	rest := Set{}
	for key, d := range s {
		if other.lacks(d) {
			rest[key] = d
		}
	}
	return rest
}

// Decode adds the decisions of a record. If a line is damaged, it adds the others and returns an error.
func (s Set) Decode(record io.Reader) (err error) {
	lines := bufio.NewScanner(record)
	for n := 1; lines.Scan(); n++ {
		var d persistence.Decision
		switch {
		case len(bytes.TrimSpace(lines.Bytes())) == 0:
		case json.Unmarshal(lines.Bytes(), &d) == nil && d.Account != "" && d.Action.Subject() != "" && !d.At.IsZero():
			s.Add(d)
		case err == nil:
			err = fmt.Errorf("line %d is not a ban or an erasure", n)
		}
	}
	return cmp.Or(lines.Err(), err)
}

// Encode returns the record of s, oldest decision first.
func (s Set) Encode() ([]byte, error) {
	var record bytes.Buffer
	lines := json.NewEncoder(&record)
	for _, d := range s.sorted() {
		if err := lines.Encode(d); err != nil {
			return nil, err
		}
	}
	return record.Bytes(), nil
}

// Store is the database.
type Store interface {
	persistence.Decisions
	RevokedUntil(ctx context.Context, account string) (int64, error)
	ErasingAccounts(ctx context.Context, limit int) ([]string, error)
	Locate(ctx context.Context) (persistence.Location, error)
}

// List returns the decisions of a database.
func List(ctx context.Context, store Store) (Set, error) {
	s := Set{}
	for after := (persistence.DecisionKey{}); ; {
		page, err := store.ListDecisions(ctx, after, pageSize)
		if err != nil {
			return nil, fmt.Errorf("list the bans and erasures: %w", err)
		}
		for _, d := range page {
			s.Add(d)
			after = d.Key()
		}
		if len(page) < pageSize {
			return s, nil
		}
	}
}

// lost returns the decisions of s that have not taken effect in a database that lists stored.
func (s Set) lost(ctx context.Context, store Store, stored Set) (Set, error) {
	lost := s.Without(stored)
	for key, d := range lost {
		if d.Action != persistence.ActionEarlierErase {
			continue
		}
		until, err := store.RevokedUntil(ctx, d.Account)
		if err != nil {
			return nil, err
		}
		if until >= d.At.Unix() { // the database has seen the erasure, and the account has returned
			delete(lost, key)
		}
	}
	return lost, nil
}

// Lost returns the decisions of s that a database lacks, oldest first.
func (s Set) Lost(ctx context.Context, store Store) ([]persistence.Decision, error) {
	stored, err := List(ctx, store)
	if err != nil {
		return nil, err
	}
	lost, err := s.lost(ctx, store, stored)
	return lost.sorted(), err
}

func (s Set) sorted() []persistence.Decision {
	return slices.SortedFunc(maps.Values(s), func(a, b persistence.Decision) int {
		return cmp.Or(a.At.Compare(b.At), strings.Compare(a.Account, b.Account))
	})
}
