package postgres

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// SetupError means that the database, the role or a connection pooler is set up in a way that the
// store cannot use. Retrying does not help until an operator has changed that.
type SetupError struct {
	// Cause is what is wrong, and Cure what the operator can do about it. Neither has a line break.
	Cause, Cure string
}

// Error returns the cause and the cure in one line.
func (e *SetupError) Error() string { return e.Cause + ": " + e.Cure }

const (
	cureLogin     = "correct the user and the password, and allow them in pg_hba.conf or the pooler's list of users"
	cureDatabase  = "correct the name of the database, or create it (createdb) and add it to the pooler if there is one"
	curePrivilege = "connect as the owner of the database and of its tables, or grant this privilege to the role"
	cureParameter = "remove this parameter from the connection string, and use ALTER ROLE ... SET if you need it"
	cureTLS       = "turn TLS on in PostgreSQL or the pooler, or set sslmode=disable if you trust the network"
	cureForeign   = "give Catbird a database or a schema of its own"
)

// asSetupError returns a SetupError if err shows that the set-up is wrong, and otherwise err.
func asSetupError(err error) error {
	if setup, ok := errors.AsType[*SetupError](err); ok {
		return setup
	}
	connect, connecting := errors.AsType[*pgconn.ConnectError](err)
	if connecting && lacksRequiredTLS(connect) {
		return &SetupError{Cause: "the connection string requires TLS, and the server does not offer it", Cure: cureTLS}
	}
	var pg *pgconn.PgError
	if !errors.As(err, &pg) {
		return err
	}
	cure := cureFor(pg, connecting)
	if cure == "" {
		return err
	}
	return &SetupError{Cause: fmt.Sprintf("%s (SQLSTATE %s)", strings.Join(strings.Fields(pg.Message), " "), pg.Code), Cure: cure}
}

// lacksRequiredTLS reports whether every host has refused TLS, and sslmode allows nothing else.
func lacksRequiredTLS(err *pgconn.ConnectError) bool {
	others := err.Config.Fallbacks
	if slices.ContainsFunc(others, func(f *pgconn.FallbackConfig) bool { return f.TLSConfig == nil }) {
		return false
	}
	// pgx has no type for this error.
	return err.Config.TLSConfig != nil && strings.Count(err.Error(), "server refused TLS connection") > len(others)
}

// cureFor returns what an operator can do about an error of the server, or "" if the error may go
// away by itself.
func cureFor(pg *pgconn.PgError, connecting bool) string {
	if pg.Code == "42501" { // insufficient_privilege
		return curePrivilege
	}
	if !connecting {
		return ""
	}
	switch pg.Code {
	case "28P01", "28000": // invalid_password, invalid_authorization_specification
		return cureLogin
	case "3D000": // invalid_catalog_name
		return cureDatabase
	case "42704", "22023", "55P02": // a parameter is unknown, invalid or cannot be changed
		return cureParameter
	case "08P01":
		return cureForPooler(pg.Message)
	}
	return ""
}

// cureForPooler is cureFor for PgBouncer, which gives all its errors the same SQLSTATE.
func cureForPooler(message string) string {
	has := func(text string) bool { return strings.Contains(message, text) }
	switch {
	case has("authentication failed"), has("no such user"), has("login rejected"):
		return cureLogin
	case has("no such database"), has("database") && has("does not exist"):
		return cureDatabase
	case has("unsupported startup parameter"):
		return cureParameter
	}
	return ""
}
