package postgres

import (
	"context"
	"errors"
	"fmt"
	"net"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"catbird/conversation"
	"catbird/persistence"
)

func TestTranslateError(t *testing.T) {
	pg := func(code string) error { return fmt.Errorf("sent: %w", &pgconn.PgError{Code: code, Severity: "ERROR"}) }
	rejection := conversation.NewError(conversation.NotMember, "no")
	fault := errors.New("fault")
	for name, c := range map[string]struct {
		err           error
		lost          bool
		read, changed error // expected errors; fault means neither ErrUnavailable nor ErrOutcomeUnknown
	}{
		"an API error":                   {rejection, false, rejection, rejection},
		"an owner":                       {&persistence.OwnedElsewhereError{}, false, &persistence.OwnedElsewhereError{}, &persistence.OwnedElsewhereError{}},
		"an expired session":             {persistence.ErrSessionExpired, false, persistence.ErrSessionExpired, persistence.ErrSessionExpired},
		"a syntax error":                 {pg("42601"), false, fault, fault},
		"a violated constraint":          {pg("23505"), false, fault, fault},
		"a lock timeout":                 {pg("55P03"), false, persistence.ErrUnavailable, persistence.ErrUnavailable},
		"a statement timeout":            {pg("57014"), false, persistence.ErrUnavailable, persistence.ErrUnavailable},
		"an idle transaction":            {pg("25P03"), true, persistence.ErrUnavailable, persistence.ErrUnavailable},
		"repeated deadlocks":             {pg("40P01"), false, persistence.ErrUnavailable, persistence.ErrUnavailable},
		"a full disk":                    {pg("53100"), false, persistence.ErrUnavailable, persistence.ErrUnavailable},
		"a read-only server":             {pg("25006"), false, persistence.ErrUnavailable, persistence.ErrUnavailable},
		"a server that is shutting down": {pg("57P01"), true, persistence.ErrUnavailable, persistence.ErrOutcomeUnknown},
		"a server that has crashed":      {pg("57P02"), true, persistence.ErrUnavailable, persistence.ErrOutcomeUnknown},
		"a lost connection":              {net.ErrClosed, true, persistence.ErrUnavailable, persistence.ErrOutcomeUnknown},
		"an expired context":             {context.DeadlineExceeded, true, persistence.ErrUnavailable, persistence.ErrOutcomeUnknown},
		"an unknown error":               {fault, false, fault, persistence.ErrOutcomeUnknown},
	} {
		for e, want := range map[effect]error{reads: c.read, changes: c.changed} {
			got := translate("doing", e, c.lost, c.err)
			var ownedErr *persistence.OwnedElsewhereError
			ok := errors.Is(got, want)
			switch want {
			case fault:
				ok = !errors.Is(got, persistence.ErrUnavailable) && !errors.Is(got, persistence.ErrOutcomeUnknown)
			case persistence.ErrUnavailable:
				ok = ok && !errors.Is(got, persistence.ErrOutcomeUnknown)
			case persistence.ErrOutcomeUnknown:
				ok = ok && !errors.Is(got, persistence.ErrUnavailable)
			default:
				ok = ok || errors.As(got, &ownedErr)
			}
			if !ok {
				t.Errorf("%s, effect %d: got %v, want %v", name, e, got, want)
			}
		}
	}
	if translate("doing", changes, true, nil) != nil {
		t.Error("translate returned an error for nil")
	}
}
