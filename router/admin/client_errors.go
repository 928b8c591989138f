package admin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
)

// Error is an error response of a node.
type Error struct {
	Status  int    `json:"-"`
	Code    string `json:"error"`
	Message string `json:"message"`
}

// Error returns the code and the message.
func (e *Error) Error() string {
	if e.Code == "" {
		return fmt.Sprintf("the node responded with status %d %s", e.Status, http.StatusText(e.Status))
	}
	return e.Code + ": " + e.Message
}

// UnreachableError reports that a node did not respond. It may still have executed the request.
type UnreachableError struct {
	Base string // URL of the node
	Err  error
}

// Error returns the URL and the cause.
func (e *UnreachableError) Error() string {
	return fmt.Sprintf("the node at %s cannot be reached: %v", e.Base, e.Err)
}

// Unwrap returns the cause.
func (e *UnreachableError) Unwrap() error { return e.Err }

var errTimeout = errors.New("no response in time")

// ErrOtherSecret is the cause of an [UnreachableError] if the node has another secret than the client.
var ErrOtherSecret = errors.New("its CLUSTER_SECRET is different, or you have not set it")

// unreachable shortens an error of net/http to one line that contains the URL once.
func (c *Client) unreachable(ctx context.Context, err error) error {
	var u *url.Error
	if errors.As(err, &u) {
		err = u.Err
	}
	var netErr net.Error
	var opErr *net.OpError
	var syscallErr *os.SyscallError
	var certErr *tls.CertificateVerificationError
	switch {
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case errors.As(err, &certErr):
		err = ErrOtherSecret
	case errors.As(err, &netErr) && netErr.Timeout():
		err = errTimeout
	case errors.As(err, &syscallErr): // for example, connection refused
		err = syscallErr.Err
	case errors.As(err, &opErr):
		err = opErr.Err
	}
	return &UnreachableError{Base: c.base, Err: err}
}
