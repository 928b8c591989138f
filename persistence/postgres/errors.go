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
		if cause := whyNotServed(pg.Code); cause != nil {
			return fmt.Errorf("%s: %w: %w", operation, cause, err)
		}
		return fmt.Errorf("%s: %w", operation, err)
	case e == changes:
		return fmt.Errorf("%s: %w: %w", operation, persistence.ErrOutcomeUnknown, err)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%s: %w: %w", operation, persistence.ErrSlow, err)
	case lost || pg != nil || errors.Is(err, context.Canceled):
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

// whyNotServed returns a [persistence.ErrUnavailable] if the same statement may succeed later, and otherwise nil.
func whyNotServed(code string) error {
	switch code {
	case lockTimeout, "40P01": // or a deadlock
		return persistence.ErrLocked
	case "57014", "25P03": // the statement, or an idle transaction, has timed out
		return persistence.ErrSlow
	}
	// The server is read-only after a failover, its disk has failed, or it is out of resources.
	if code == "25006" || code == "58030" || strings.HasPrefix(code, "53") || isRetryable(code) {
		return persistence.ErrRejected
	}
	return nil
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
