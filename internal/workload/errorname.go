package workload

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"syscall"

	catbird "catbird/clients/go"
)

// Origin is the source of an error.
type Origin string

const (
	FromAPI       Origin = "api"       // an error of the API
	FromStatus    Origin = "status"    // an HTTP status without an API error, for example from a proxy
	FromTransport Origin = "transport" // no complete response
	FromClient    Origin = "client"    // the request could not be created
)

// ErrorName classifies an error, so that equal errors can be counted.
type ErrorName struct {
	Origin Origin `json:"origin"`
	Name   string `json:"name"`
	Status int    `json:"status,omitempty"` // HTTP status, if any
	// Unknown reports that the change may have been stored nevertheless.
	Unknown bool `json:"outcomeUnknown,omitempty"`
}

// ErrorNameOf classifies err, an error of clients/go.
func ErrorNameOf(err error) ErrorName {
	n := ErrorName{Origin: FromClient, Name: "request not created", Unknown: catbird.OutcomeUnknown(err)}
	var refusal *catbird.Error
	var lost *catbird.ConnectionError
	switch {
	case errors.Is(err, errNotDelivered):
		n.Origin, n.Name = FromTransport, "not delivered"
	case errors.As(err, &refusal) && isErrorName(string(refusal.Name)):
		n.Origin, n.Name, n.Status = FromAPI, string(refusal.Name), refusal.Status
	case errors.As(err, &refusal):
		n.Origin, n.Status = FromStatus, refusal.Status
		if n.Name = http.StatusText(refusal.Status); n.Name == "" {
			n.Name = "status " + strconv.Itoa(refusal.Status)
		}
	case errors.As(err, &lost):
		n.Origin, n.Name = FromTransport, transportName(lost.Err)
	}
	return n
}

// isErrorName reports whether s has the form of an API error name.
func isErrorName(s string) bool {
	other := func(c rune) bool { return (c < 'A' || c > 'Z') && (c < 'a' || c > 'z') }
	return s != "" && len(s) <= 64 && !strings.ContainsFunc(s, other)
}

func transportName(err error) string {
	var dns *net.DNSError
	var cert *tls.CertificateVerificationError
	var network net.Error
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return "connection refused"
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return "connection reset"
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return "no route"
	case errors.As(err, &dns):
		return "name not resolved"
	case errors.As(err, &cert):
		return "certificate not valid"
	case errors.Is(err, context.Canceled):
		return "canceled"
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &network) && network.Timeout():
		return "timeout"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "connection closed"
	default:
		return "connection failed"
	}
}
