package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"catbird/router/admin"
)

type filesCmd struct {
	Status filesStatusCmd `cmd:"" default:"1" help:"Show whether the store works, and whether it belongs to this database."`
	Take   filesTakeCmd   `cmd:"" help:"After a restore or a move of the database: make it the owner of the store."`
	Sweep  filesSweepCmd  `cmd:"" help:"Count the files that have no record in the database, and delete those that were found seven days ago."`
}

type filesStatusCmd struct{}

// Run shows the status of the store.
func (filesStatusCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(node *admin.Client) (admin.FilesStatus, error) { return node.Files(ctx) }, writeFilesStatus)
}

type filesTakeCmd struct {
	Force bool `name:"force" help:"Take it at once, even if another database is using it, or if this one lacks most of its files."`
}

// Run takes the store over.
func (c *filesTakeCmd) Run(ctx context.Context, t *tool) error {
	t.timeout = t.timeoutOr(checkTimeout)
	node, err := t.connect(ctx, t.timeout)
	if err != nil {
		return err
	}
	if !c.Force {
		fmt.Fprintln(t.err, "Checking that no other database uses the store. With a bucket, this takes up to 90 seconds.")
	}
	status, err := node.TakeFiles(ctx, c.Force)
	if err != nil {
		return err
	}
	if err := write(t, status, writeFilesStatus); err != nil || t.json {
		return err
	}
	waiting, err := node.Decisions(ctx)
	if err != nil || len(waiting.Decisions) == 0 {
		return err
	}
	return write(t, waiting, writeDecisions)
}

type filesSweepCmd struct {
	Delete int64 `name:"delete" placeholder:"COUNT" help:"Delete all files without a record now. COUNT must be their number."`
}

// Run sweeps the store.
func (c *filesSweepCmd) Run(ctx context.Context, t *tool) error {
	t.timeout = t.timeoutOr(checkTimeout)
	return query(ctx, t, func(node *admin.Client) (admin.Sweep, error) { return node.SweepFiles(ctx, c.Delete) }, writeSweep)
}

var fileStates = map[string]string{
	"owned":     "it belongs to this database",
	"resuming":  "deletions wait, for about three minutes after a restart of the database",
	"contested": "deletions wait, because it may belong to another database",
	"foreign":   "it does not belong to this database",
}

func writeFilesStatus(w io.Writer, s admin.FilesStatus) error {
	err := printLine(w, "Store for files: %s.", cmp.Or(fileStates[s.State], s.State))
	for _, problem := range s.Problems {
		err = errors.Join(err, printLine(w, "Problem: %s", problem))
	}
	if !s.HeldUntil.IsZero() {
		err = errors.Join(err, printLine(w, "Files from before this database got the bucket stay there until %s, also if users delete them.", formatTime(s.HeldUntil)))
	}
	if s.LastSweep.Files == 0 {
		return err
	}
	return errors.Join(err, writeSweep(w, s.LastSweep))
}

func writeSweep(w io.Writer, s admin.Sweep) error {
	err := printLine(w, "Last sweep: %d files, %d of them without a record.", s.Files, s.Strays)
	if s.Deleted > 0 {
		err = errors.Join(err, printLine(w, "It deleted %d more.", s.Deleted))
	}
	if s.Refused {
		err = errors.Join(err, printLine(w,
			"That is too many to delete without you. If this is the right database, and you will not undo a restore, run: catbirdctl files sweep --delete %d", s.Strays))
	}
	return err
}
