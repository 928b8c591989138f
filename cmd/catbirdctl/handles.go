package main

import (
	"cmp"
	"context"
	"io"

	"catbird/conversation"
	"catbird/router/admin"
)

// handles maps DIDs to accounts with their handles.
type handles map[string]admin.Account

// of returns the handle of the account that did belongs to, or "-" if there is none. did may name a device.
func (h handles) of(did string) string { return cmp.Or(handleOf(h[conversation.Account(did)]), "-") }

// beside returns a DID with its handle, if it has one.
func (h handles) beside(did string) string {
	if handle := h.of(did); handle != "-" {
		return did + " (" + handle + ")"
	}
	return did
}

// queryWithHandles is like query, but also passes table a function that looks up the handles of DIDs.
func queryWithHandles[T any](ctx context.Context, t *tool, call func(*admin.Client) (T, error), table func(io.Writer, T, handleLookup) error) error {
	var node *admin.Client
	lookUp := func(dids ...string) handles {
		for i, did := range dids {
			dids[i] = conversation.Account(did)
		}
		found, _ := node.Handles(ctx, dids) // the DIDs are enough if this fails
		return found
	}
	return query(ctx, t, func(connected *admin.Client) (T, error) {
		node = connected
		return call(node)
	}, func(w io.Writer, v T) error { return table(w, v, lookUp) })
}

type handleLookup func(dids ...string) handles
