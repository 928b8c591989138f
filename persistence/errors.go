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

// An obstacle is an [ErrUnavailable] of a database that is reachable. Clients receive its text.
type obstacle string

func (o obstacle) Error() string      { return string(o) }
func (obstacle) Is(target error) bool { return target == ErrUnavailable }

// Each of these errors is also [ErrUnavailable].
const (
	ErrLocked   obstacle = "another transaction has locked the data in the database"
	ErrSlow     obstacle = "the database did not respond in time"
	ErrBusy     obstacle = "all connections to the database are in use"
	ErrRejected obstacle = "the database rejects the request"
)

// OwnedElsewhereError means that another session owns the conversation.
type OwnedElsewhereError struct{ Owner Owner }

// Error names the node and session that own the conversation.
func (e *OwnedElsewhereError) Error() string {
	return fmt.Sprintf("conversation is owned by node %s, session %s", e.Owner.Node, e.Owner.Session)
}

// ErrNoGroupInfo is returned to clients when the current epoch has no GroupInfo.
var ErrNoGroupInfo = conversation.NewError(conversation.GroupInfoNotFound, "the last commit came without a groupInfo")
