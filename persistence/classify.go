package persistence

import (
	"context"
	"errors"

	"catbird/conversation"
)

// ErrTimedOut is returned to a client whose request timed out without changing anything.
var ErrTimedOut = conversation.NewError(conversation.Unavailable, "the request timed out")

// ClassifyError returns the error that a client receives for err, or nil if err is unexpected. It
// applies to responses to both clients and other nodes.
//
// mayHaveWritten says whether the request may have changed something. If it is true, a timeout
// means that the outcome is unknown. If it is false, the client can safely retry.
func ClassifyError(err error, mayHaveWritten bool) *conversation.Error {
	var refusal *conversation.Error
	switch {
	case errors.Is(err, ErrOutcomeUnknown): // takes precedence over the errors that it is joined with
	case errors.Is(err, ErrUnavailable):
		cause := obstacle("the database is unavailable")
		errors.As(err, &cause)
		return conversation.NewError(conversation.Unavailable, "%s", cause)
	case errors.As(err, &refusal):
		return refusal
	case !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled):
		return nil
	}
	if mayHaveWritten {
		return conversation.NewError(conversation.OutcomeUnknown,
			"the change may have been stored; retry with the same idempotencyKey to get the result")
	}
	return ErrTimedOut
}
