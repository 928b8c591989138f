package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"catbird/router/admin"
)

// nothingStored keeps a mistyped DID from passing for an answered request.
const nothingStored = "nothing was found about %s: check the spelling"

type exportCmd struct {
	DID string `arg:"" name:"did" help:"The account's DID, handle or profile URL."`
}

// Run prints the records of an account, one JSON object per line.
func (c *exportCmd) Run(ctx context.Context, t *tool) error {
	node, err := t.connect(ctx, t.timeoutOr(requestTimeout))
	if err != nil {
		return err
	}
	status, err := node.Erasure(ctx, c.DID) // resolves a handle once for all pages
	if err != nil {
		return err
	}
	out, empty := bufio.NewWriter(t.out), true
	for cursor := ""; ; {
		page, err := node.Export(ctx, status.Account, cursor)
		if err != nil {
			return err
		}
		for _, record := range page.Records {
			_, _ = out.Write(append(record, '\n')) // Flush returns the error
			empty = false
		}
		if err := out.Flush(); err != nil {
			return err
		}
		if cursor = page.Cursor; cursor == "" {
			break
		}
	}
	if empty {
		return printLine(t.err, nothingStored, status.Account)
	}
	return nil
}

// hasRecords reports whether the export of an account has anything.
func hasRecords(ctx context.Context, node *admin.Client, account string) (bool, error) {
	for cursor := ""; ; {
		page, err := node.Export(ctx, account, cursor)
		if cursor = page.Cursor; err != nil || len(page.Records) > 0 || cursor == "" {
			return len(page.Records) > 0, err
		}
	}
}

type eraseCmd struct {
	DID string `arg:"" name:"did" help:"The account's DID, handle or profile URL."`
	Yes bool   `name:"yes" help:"Confirm the erasure, which cannot be undone."`
}

// Run erases an account, and waits until that has finished.
func (c *eraseCmd) Run(ctx context.Context, t *tool) error {
	if !c.Yes {
		return errors.New("erasing an account cannot be undone: check the DID with catbirdctl export, and add --yes")
	}
	var known bool
	return query(ctx, t, func(node *admin.Client) (admin.ErasureStatus, error) {
		status, err := node.Erasure(ctx, c.DID)
		if known = status.Erasing; err == nil && !known {
			known, err = hasRecords(ctx, node, status.Account)
		}
		if err != nil {
			return status, err
		}
		status, err = node.Erase(ctx, status.Account)
		if err = cmp.Or(err, t.warn(status.Warnings)); err != nil {
			return status, err
		}
		unfinished, err := poll(ctx, t.timeoutOr(checkTimeout), pollPause, func() (_ string, err error) {
			if status, err = node.Erasure(ctx, status.Account); !status.Erasing {
				return "", err
			}
			return fmt.Sprintf("the erasure is at the step %q, and continues in the background", status.Step), nil
		})
		if unfinished != "" || ctx.Err() != nil {
			err = errors.New(cmp.Or(unfinished, "the erasure continues in the background"))
		}
		return status, err
	}, func(w io.Writer, s admin.ErasureStatus) error {
		if !known {
			return printLine(w, nothingStored, s.Account)
		}
		return printLine(w, "%s is erased", s.Account)
	})
}
