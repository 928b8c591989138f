package xrpc

import (
	"fmt"

	"catbird/conversation"
)

// FieldError describes an invalid input.
type FieldError struct {
	Field   string // a path such as keyPackageHashes[2].hash, or "body" for the whole input
	Problem string // for a person to read, such as "is required"
}

// Error returns "field: problem".
func (e *FieldError) Error() string { return e.Field + ": " + e.Problem }

// Unwrap returns the InvalidRequest that the client receives.
func (e *FieldError) Unwrap() error {
	return conversation.NewError(conversation.InvalidRequest, "%s", e.Error())
}

const wholeBody = "body" // the Field of errors that concern the whole input

// valueError returns an error about a value whose field the caller adds with inField.
func valueError(problem string) *FieldError { return &FieldError{Problem: problem} }

// inField returns err with field, a name or an index such as [2], added to the start of
// its path.
func inField(field string, err *FieldError) *FieldError {
	switch {
	case err.Field == wholeBody:
		return err
	case err.Field == "":
		return &FieldError{Field: field, Problem: err.Problem}
	case err.Field[0] == '[':
		return &FieldError{Field: field + err.Field, Problem: err.Problem}
	default:
		return &FieldError{Field: field + "." + err.Field, Problem: err.Problem}
	}
}

func inElement(i int, err *FieldError) *FieldError { return inField(fmt.Sprintf("[%d]", i), err) }
