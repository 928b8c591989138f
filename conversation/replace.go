package conversation

// Replace makes a conversation read-only and names its successor. The router has checked that the
// caller created NewConvo. The store checks that NewConvo is free, and protected if necessary,
// when it links the two.
type Replace struct {
	NewConvo string `cbor:"1,keyasint,omitzero"`
}

// ErrSuccessorTaken refuses a replacement that could form a cycle or share a successor.
var ErrSuccessorTaken = NewError(InvalidRequest, "newConvoId: was replaced itself, or replaces another conversation")

// ErrSuccessorPlain refuses a replacement that would end the protection of a conversation.
var ErrSuccessorPlain = NewError(InvalidRequest, "newConvoId: must be protected, like the conversation that it replaces")

var _ = declare[Replace]("ReplaceConvo", func(Result) string { return "Conversation replaced" })

// Op returns OpReplace.
func (Replace) Op() Op { return OpReplace }

// Size returns the approximate size in bytes.
func (Replace) Size() int { return commandOverhead }

// Validate implements Command.
func (c Replace) Validate() error {
	if _, err := ParseConvoID(c.NewConvo); err != nil {
		return NewError(InvalidRequest, "newConvoId: is not the id of a conversation")
	}
	return nil
}

func (c Replace) decide(env Env, convo string, s State, r *Request) (Change, State, error) {
	if c.NewConvo == convo {
		return Change{}, s, NewError(InvalidRequest, "newConvoId: a conversation cannot replace itself")
	}
	if err := s.checkMayReplace(env, r.Caller); err != nil {
		return Change{}, s, err
	}
	s.ReplacedBy = c.NewConvo
	ch := Change{ReplacedBy: c.NewConvo}
	ch.finish(env, r, s, OpReplace)
	return ch, s, nil
}

// checkWritable refuses every change to a replaced conversation, but allows the caller to leave.
func checkWritable(s State, r *Request) error {
	if leave, ok := r.Command.(Leave); s.ReplacedBy == "" || ok && (leave.Target == "" || leave.Target == r.Caller) {
		return nil
	}
	return NewError(ConvoReplaced, "the conversation was replaced by %s", s.ReplacedBy)
}
