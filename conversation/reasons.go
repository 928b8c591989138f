package conversation

import (
	"errors"
	"fmt"

	"catbird/mls"
)

// Reasons for refusing a message of a protected conversation, in addition to those of package mls.
const (
	ReasonMissingField       mls.Reason = "MissingField"       // the commit, its GroupInfo or its welcome is missing
	ReasonWrongSender        mls.Reason = "WrongSender"        // the sender's leaf does not belong to the caller
	ReasonInvalidCredential  mls.Reason = "InvalidCredential"  // an identity is invalid, changed, or not unique
	ReasonInvalidExtension   mls.Reason = "InvalidExtension"   // the extensions of the context or GroupInfo are invalid
	ReasonInvalidAdmins      mls.Reason = "InvalidAdmins"      // there is no admin, or one is not an accepted member
	ReasonMembersMismatch    mls.Reason = "MembersMismatch"    // the commit changes other members than the request names
	ReasonKeyPackageMismatch mls.Reason = "KeyPackageMismatch" // the commit adds other key packages than the request names
	ReasonWelcomeMismatch    mls.Reason = "WelcomeMismatch"    // the welcome's recipients are not the devices that the commit adds
	ReasonNotPrivate         mls.Reason = "NotPrivate"         // an application message is not encrypted
	ReasonRemovedDevice      mls.Reason = "RemovedDevice"      // the sender's leaf belongs to a removed device
	ReasonGroupLost          mls.Reason = "GroupLost"          // the server does not know the current tree
)

func invalid(reason mls.Reason, format string, args ...any) error {
	return &mls.Error{Reason: reason, Detail: fmt.Sprintf(format, args...)}
}

// withCode turns an *mls.Error into an *Error. It returns other errors unchanged.
func withCode(code Code, err error) error {
	var e *mls.Error
	if !errors.As(err, &e) {
		return err
	}
	return &Error{Code: code, Message: string(e.Reason) + ": " + e.Detail, Reason: string(e.Reason)}
}
