package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"catbird/router/admin"
)

const erasurePoll = 250 * time.Millisecond

type exportCmd struct {
	DID string `arg:"" name:"did" help:"The account."`
}

// Run prints the records of an account, one JSON object per line.
func (c *exportCmd) Run(ctx context.Context, t *tool) error {
	node, err := t.connect(ctx, t.timeoutOr(requestTimeout))
	if err != nil {
		return err
	}
	out := bufio.NewWriter(t.out)
	for cursor := ""; ; {
		page, err := node.Export(ctx, strings.TrimSpace(c.DID), cursor)
		if err != nil {
			return err
		}
		for _, record := range page.Records {
			_, _ = out.Write(append(record, '\n')) // Flush returns the error
		}
		if err := out.Flush(); err != nil || page.Cursor == "" {
			return err
		}
		cursor = page.Cursor
	}
}

type eraseCmd struct {
	DID string `arg:"" name:"did" help:"The account."`
	Yes bool   `name:"yes" help:"Confirm the erasure, which cannot be undone."`
}

// Run erases an account, and waits until that has finished.
func (c *eraseCmd) Run(ctx context.Context, t *tool) error {
	if !c.Yes {
		return errors.New("erasing an account cannot be undone: check the DID with catbirdctl export, and add --yes")
	}
	return query(ctx, t, func(node *admin.Client) (admin.ErasureStatus, error) {
		status, err := node.Erase(ctx, strings.TrimSpace(c.DID))
		deadline := time.After(t.timeoutOr(checkTimeout))
		for err == nil && status.Erasing {
			select {
			case <-time.After(erasurePoll):
				status, err = node.Erasure(ctx, status.Account)
			case <-deadline:
				err = fmt.Errorf("the erasure is at the step %q, and continues in the background", status.Step)
			case <-ctx.Done():
				err = fmt.Errorf("the erasure continues in the background: %w", ctx.Err())
			}
		}
		return status, err
	}, func(w io.Writer, s admin.ErasureStatus) error { return printLine(w, "%s is erased", s.Account) })
}
