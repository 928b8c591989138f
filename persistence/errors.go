package persistence

import (
	"errors"
	"fmt"

	"catbird/conversation"
)

// Errors that callers handle. After any other error of a Store, nothing was
// stored.
var (
	// ErrUnavailable means that the database is unreachable, or that no connection
	// became free in time. Nothing was stored.
	ErrUnavailable = errors.New("database unavailable")
	// ErrOutcomeUnknown means that the connection was lost while a change was being
	// stored. The change may have been stored, or may still be.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrSessionExpired means that the session has ended or never existed.
	ErrSessionExpired = errors.New("session expired")
)

// OwnedElsewhereError means that another session owns the conversation.
type OwnedElsewhereError struct{ Owner Owner }

// Error returns a message with the owner.
func (e *OwnedElsewhereError) Error() string {
	return fmt.Sprintf("conversation is owned by node %s, session %s", e.Owner.Node, e.Owner.Session)
}

// ErrNoGroupInfo is the error for clients if the current epoch has no GroupInfo.
var ErrNoGroupInfo = conversation.NewError(conversation.GroupInfoNotFound, "the last commit came without a groupInfo")
