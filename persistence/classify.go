package persistence

import (
	"context"
	"errors"

	"catbird/conversation"
)

// ErrTimedOut is what a client receives if its request timed out without changing anything.
var ErrTimedOut = conversation.NewError(conversation.Unavailable, "the request timed out")

// ClassifyError returns the error that a client receives for err, or nil if err is unexpected.
// Responses to clients and to other nodes both use it.
//
// changing reports whether the request may have changed something. If so, a timeout means that
// the outcome is unknown, and otherwise that the client can simply retry.
func ClassifyError(err error, changing bool) *conversation.Error {
	var refusal *conversation.Error
	switch {
	case errors.Is(err, ErrOutcomeUnknown): // takes precedence over the errors that it is joined with
	case errors.Is(err, ErrUnavailable):
		return conversation.NewError(conversation.Unavailable, "the database is unavailable")
	case errors.As(err, &refusal):
		return refusal
	case !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled):
		return nil
	}
	if changing {
		return conversation.NewError(conversation.OutcomeUnknown,
			"the change may have been stored; retry with the same idempotencyKey to get the result")
	}
	return ErrTimedOut
}
