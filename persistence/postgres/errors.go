package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"catbird/conversation"
	"catbird/persistence"
)

// effect classifies a call. It determines the error that a lost response causes.
type effect uint8

const (
	// reads marks calls that are read-only or idempotent. A lost response is ErrUnavailable.
	reads effect = iota
	// changes marks all other calls. A lost response is ErrOutcomeUnknown.
	changes
)

// translate maps a pgx error to an error of package persistence. lost says whether the connection
// was closed.
//
// An error from the server means that it rolled the transaction back. The exception is a
// server that is shutting down: it may send the error after the commit.
func translate(operation string, e effect, lost bool, err error) error {
	if err == nil {
		return nil
	}
	if isTranslated(err) {
		return err
	}
	if refusal := refusalOf(err); refusal != nil {
		return refusal
	}
	var pg *pgconn.PgError
	switch {
	case pgconn.SafeToRetry(err): // nothing was sent
		return fmt.Errorf("%s: %w: %w", operation, persistence.ErrUnavailable, err)
	case errors.As(err, &pg) && !isShuttingDown(pg.Code):
		if cannotServe(pg.Code) {
			return fmt.Errorf("%s: %w: %w", operation, persistence.ErrUnavailable, err)
		}
		return fmt.Errorf("%s: %w", operation, err)
	case e == changes:
		return fmt.Errorf("%s: %w: %w", operation, persistence.ErrOutcomeUnknown, err)
	case lost || pg != nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%s: %w: %w", operation, persistence.ErrUnavailable, err)
	default:
		return fmt.Errorf("%s: %w", operation, err)
	}
}

// isTranslated reports whether err can be returned to the caller as is.
func isTranslated(err error) bool {
	var rejection *conversation.Error
	var ownedErr *persistence.OwnedElsewhereError
	return errors.As(err, &rejection) || errors.As(err, &ownedErr) || errors.Is(err, persistence.ErrUnavailable) ||
		errors.Is(err, persistence.ErrOutcomeUnknown) || errors.Is(err, persistence.ErrSessionExpired)
}

// isShuttingDown reports whether the server, or a proxy, is closing the connection.
func isShuttingDown(code string) bool {
	return strings.HasPrefix(code, "57P") || strings.HasPrefix(code, "08")
}

// cannotServe reports whether the server cannot run any such statement at the moment: it
// is out of resources, read-only after a failover, or overloaded, or it aborted an idle
// transaction to release its locks.
func cannotServe(code string) bool {
	switch code {
	case "55P03", "57014", "25006", "25P03", "58030":
		return true
	}
	return strings.HasPrefix(code, "53") || isRetryable(code)
}

// isRetryable reports whether the same transaction may succeed when it is retried: after a
// deadlock, a conflict, or a prepared statement that no longer matches the tables.
func isRetryable(code string) bool {
	switch code {
	case "40001", "40P01", "0A000", "26000":
		return true
	}
	return false
}

// codeOf returns the SQLSTATE of err, or "" if there is none.
func codeOf(err error) string {
	var pg *pgconn.PgError
	if errors.As(err, &pg) {
		return pg.Code
	}
	return ""
}
