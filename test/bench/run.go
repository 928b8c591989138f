package main

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"slices"

	"catbird/test/servers"
)

// Options configures a run.
type Options struct {
	Effort Effort
	// Only names the figures to measure; empty means all.
	Only []string
	// Actors is the number of conversations in memory for P7.
	Actors int
	// Base is a commit. If it is set, P1, P2 and P13 compare with its server.
	Base string
	// Log gets a line for each figure.
	Log io.Writer
}

func (o Options) wants(name string) bool { return len(o.Only) == 0 || slices.Contains(o.Only, name) }

// measureNode measures the figures of one node in this process.
func measureNode(ctx context.Context, o Options) ([]Row, error) {
	var rows []Row
	add := func(name string, measure func() (Row, error)) error {
		if !o.wants(name) {
			return nil
		}
		fmt.Fprintf(o.Log, "measuring %s\n", name)
		row, err := measure()
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		rows = append(rows, row)
		return nil
	}
	if err := add("P4", func() (Row, error) { return epochInProcess(ctx) }); err != nil {
		return nil, err
	}
	if err := add("P7", func() (Row, error) { return memoryPerActor(ctx, o.Actors) }); err != nil {
		return nil, err
	}
	if err := add("P12", func() (Row, error) { return bytesOfRows(ctx) }); err != nil {
		return nil, err
	}
	if slices.ContainsFunc([]string{"P3", "P5"}, o.wants) {
		if err := withDatabase(ctx, o, add); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(rows, func(a, b Row) int {
		if a.Name < b.Name {
			return -1
		}
		return 1
	})
	return rows, nil
}

func withDatabase(ctx context.Context, o Options, add func(string, func() (Row, error)) error) error {
	// Collect garbage as rarely as catbird-server does, on both sides.
	defer runtime.KeepAlive(make([]byte, 128<<20))
	server, err := servers.StartPostgres()
	if err != nil {
		return fmt.Errorf("starting PostgreSQL: %w", err)
	}
	defer server.Close()
	n, err := startNode(ctx, server.URL(), "ACTOR_MAX=10000")
	if err != nil {
		return err
	}
	defer n.stop(ctx)
	groups, err := createGroups(ctx, n.api, "some", 100, 10)
	if err != nil {
		return err
	}
	steps := []struct {
		name    string
		measure func() (Row, error)
	}{
		{"P3", func() (Row, error) { return rowsThroughActors(ctx, server.URL(), o.Effort, groups) }},
		{"P5", func() (Row, error) { return epochOverHTTP(ctx, n, o.Effort, groups[0]) }},
	}
	for _, s := range steps {
		if err := add(s.name, s.measure); err != nil {
			return err
		}
	}
	return nil
}
