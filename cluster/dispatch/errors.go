package dispatch

import (
	"errors"
	"fmt"

	"catbird/actor"
	"catbird/cluster/transport"
	"catbird/conversation"
	"catbird/persistence"
)

// responseFor returns the response for an error of an actor, the store or another node. Its
// status decides whether and where the request is tried again.
//
// unknown reports whether the change may have been stored, independently of the status.
// Refusal is nil for unexpected errors and for context errors.
func responseFor(err error) (r transport.Response, unknown bool) {
	unknown = errors.Is(err, persistence.ErrOutcomeUnknown)
	var elsewhere *persistence.OwnedElsewhereError
	switch {
	case err == nil:
		r.Status = transport.Served
	case errors.As(err, &elsewhere):
		r.Status, r.Owner = transport.NotOwner, elsewhere.Owner
	case errors.Is(err, actor.ErrMoving), errors.Is(err, actor.ErrClosed): // the claim is being released
		r.Status = transport.Moving
	default:
		r.Status = transport.Refused
		if refusal := persistence.ClassifyError(err, unknown); refusal != persistence.ErrTimedOut {
			r.Refusal = refusal
		}
	}
	return r, unknown
}

// withCause adds the text of cause to an error for the client, for the log. Only the client's error can be unwrapped.
func withCause(final, cause error) error {
	if code := conversation.CodeOf(final); code != conversation.Unavailable && code != conversation.OutcomeUnknown || final.Error() == cause.Error() {
		return final
	}
	return fmt.Errorf("%w (%s)", final, cause.Error())
}

var errOutcomeUnknown = persistence.ClassifyError(persistence.ErrOutcomeUnknown, true)

func notMemberError() *conversation.Error {
	return conversation.NewError(conversation.NotMember, "the caller is not a member of this conversation")
}
