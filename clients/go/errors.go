package catbird

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"catbird/conversation"
)

// Error is an error response of the API.
type Error struct {
	Endpoint string // without Prefix
	Status   int    // HTTP status
	// Name is the error's name in the API, such as EpochMismatch. It is "" if the response did not
	// come from a Catbird node, such as an error page of a load balancer.
	Name    conversation.Code
	Message string
	Reason  string // the rule that an MLS message of a protected conversation breaks, or ""

	// These fields are set for EpochMismatch. CurrentEpoch is the conversation's epoch, and Commits
	// are the commits that the caller missed. If More is true, call GetCommits for the rest.
	CurrentEpoch int64
	Commits      []Commit
	More         bool
	epochMissing bool // a proxy has removed these fields from the response

	// RetryAfter is how long to wait before a retry; 0 if the response has no Retry-After header.
	RetryAfter time.Duration
}

// Error returns the endpoint, the status, the name and the message.
func (e *Error) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %d", e.Endpoint, e.Status)
	if e.Name != "" {
		fmt.Fprintf(&b, " %s", e.Name)
	} else if text := http.StatusText(e.Status); text != "" {
		fmt.Fprintf(&b, " (%s)", text)
	}
	if e.Message != "" {
		fmt.Fprintf(&b, ": %s", e.Message)
	}
	return b.String()
}

// Is reports whether target is an *Error with the same Name, as in
// errors.Is(err, &catbird.Error{Name: conversation.NotMember}).
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Name == e.Name
}

// outcomeUnknown reports whether the change may have been stored despite the error.
func (e *Error) outcomeUnknown() bool {
	switch {
	case e.Status == http.StatusBadGateway, e.Status == http.StatusGatewayTimeout:
		return true
	case e.Status == http.StatusServiceUnavailable:
		return false
	default:
		return e.Name == "" && e.Status >= 500
	}
}

// NameOf returns the Name of the *Error that err wraps, or "".
func NameOf(err error) conversation.Code {
	var e *Error
	if errors.As(err, &e) {
		return e.Name
	}
	return ""
}

// ConnectionError means that there was no complete response.
type ConnectionError struct {
	Endpoint string
	Node     string // the base URL
	// Sent means that the request may have reached the node.
	Sent bool
	Err  error
}

// Error returns the endpoint, the node and the cause.
func (e *ConnectionError) Error() string {
	problem := "cannot connect to"
	if e.Sent {
		problem = "no response from"
	}
	return fmt.Sprintf("%s: %s %s: %v", e.Endpoint, problem, e.Node, e.Err)
}

// Unwrap returns the cause.
func (e *ConnectionError) Unwrap() error { return e.Err }

// UncertainError means that a change failed with Err, but this or an earlier attempt may have
// been stored.
type UncertainError struct{ Err error }

// Error returns "outcome unknown" and the last error.
func (e *UncertainError) Error() string { return "outcome unknown: " + e.Err.Error() }

// Unwrap returns the error of the last attempt.
func (e *UncertainError) Unwrap() error { return e.Err }

// OutcomeUnknown reports whether a change that failed with err may have been stored. If it
// returns false, the change was not stored.
func OutcomeUnknown(err error) bool {
	var u *UncertainError
	return errors.As(err, &u)
}
