package conversation

import "errors"

// Decide returns these errors if it needs more than the state contains. The caller loads what is
// missing and calls it again. They never reach a client.
var (
	// ErrNeedsGroup asks for [State.Group].
	ErrNeedsGroup = errors.New("the public group is not loaded")
	// ErrNeedsConsent asks for [State.WithConsent]; see [Env.ConsentCached].
	ErrNeedsConsent = errors.New("the list of invitees may be outdated")
)

// ErrNotAccepted refuses a request by an invitee of a protected conversation.
var ErrNotAccepted = NewError(NotAccepted, "accept the conversation first")

// Consent is the part of a conversation that changes when a member accepts, which any node may store.
type Consent struct {
	Creator  string
	Invitees []string
	// Idle are the members without a device that was seen within [IdleAfter], the most recently seen first.
	// One who has no device counts as seen [AbsentAfter] ago.
	Idle []string
	// Absent are the members who have had a device, but none that was seen or removed within [AbsentAfter].
	Absent []string
}

// WithConsent returns s with the consent that was just read from the database.
func (s State) WithConsent(c Consent) State {
	s.Creator, s.Members = c.Creator, s.Members.withOnlyInvitees(c.Invitees)
	return s
}

// checkAccepted returns refusal if did is an invitee.
func (s State) checkAccepted(env Env, did string, refusal error) error {
	switch {
	case s.Members.Accepted(did):
		return nil
	case env.ConsentCached:
		return ErrNeedsConsent
	}
	return refusal
}

// checkCreatorKnown returns ErrNeedsConsent if the creator's role depends on who has accepted.
func (s State) checkCreatorKnown(env Env) error {
	if env.ConsentCached && !s.Members.Accepted(s.Creator) && s.Members.hasInvitees() {
		return ErrNeedsConsent
	}
	return nil
}

// checkProtected refuses an invitee of a protected conversation, and asks for the group unless the
// request is an application message or a plain departure.
func (s State) checkProtected(env Env, r *Request) error {
	leave, isLeave := r.Command.(Leave)
	departs := isLeave && len(leave.Commit) == 0 && (leave.Target == "" || leave.Target == r.Caller)
	if !departs {
		if err := s.checkAccepted(env, r.Caller, ErrNotAccepted); err != nil {
			return err
		}
	}
	send, isSend := r.Command.(Send)
	if s.Group != nil || isSend && !IsProposal(send.Ciphertext) || departs && r.Caller != s.Creator {
		return nil
	}
	return ErrNeedsGroup
}
