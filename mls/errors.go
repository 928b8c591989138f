package mls

import (
	"errors"
	"fmt"
)

// Reason names the rule that an input violates.
type Reason string

// The reasons for which input is refused.
const (
	Malformed         Reason = "Malformed"         // the encoding is invalid, or the message has another type
	TooLarge          Reason = "TooLarge"          // a limit of this package is exceeded
	UnsupportedSuite  Reason = "UnsupportedSuite"  // the cipher suite is not 1, 2, 3, 5 or 7
	NotPublic         Reason = "NotPublic"         // a commit or proposal is encrypted
	BadSignature      Reason = "BadSignature"      // a signature does not verify
	WrongGroup        Reason = "WrongGroup"        // the message has another group ID
	WrongEpoch        Reason = "WrongEpoch"        // the message has another epoch
	UnknownSender     Reason = "UnknownSender"     // the sender does not exist, or cannot send this message
	InvalidProposal   Reason = "InvalidProposal"   // a proposal, or the list of proposals, is invalid
	UnknownProposal   Reason = "UnknownProposal"   // a commit refers to a proposal that is not pending
	InvalidKeyPackage Reason = "InvalidKeyPackage" // a key package has an invalid key, source or suite
	Expired           Reason = "Expired"           // the time is outside a key package's lifetime
	DuplicateKey      Reason = "DuplicateKey"      // a key that must be unique or new is already in use
	MissingCapability Reason = "MissingCapability" // a leaf does not support something that is in use
	InvalidPath       Reason = "InvalidPath"       // the update path is missing or does not fit the tree
	BadParentHash     Reason = "BadParentHash"     // a parent hash does not match
	InvalidTree       Reason = "InvalidTree"       // the ratchet tree is missing or inconsistent
	GroupInfoMismatch Reason = "GroupInfoMismatch" // a GroupInfo describes another state
)

// Error describes why input was refused.
type Error struct {
	Reason Reason
	Detail string // never contains bytes of the input, so it is safe to log
}

func (e *Error) Error() string { return "mls: " + string(e.Reason) + ": " + e.Detail }

// ReasonOf returns the reason of the [*Error] in err's chain, or "" if there is none.
func ReasonOf(err error) Reason {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Reason
	}
	return ""
}

func refuse(reason Reason, format string, args ...any) error {
	return &Error{Reason: reason, Detail: fmt.Sprintf(format, args...)}
}
