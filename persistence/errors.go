package persistence

import (
	"errors"
	"fmt"

	"catbird/conversation"
)

// Errors that callers handle. If a Store returns any other error, nothing was stored.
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

// Error names the node and session that own the conversation.
func (e *OwnedElsewhereError) Error() string {
	return fmt.Sprintf("conversation is owned by node %s, session %s", e.Owner.Node, e.Owner.Session)
}

// ErrNoGroupInfo is returned to clients when the current epoch has no GroupInfo.
var ErrNoGroupInfo = conversation.NewError(conversation.GroupInfoNotFound, "the last commit came without a groupInfo")
