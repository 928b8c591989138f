package postgres

import (
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
)

// Address returns the parts of a connection string that select the tables, without connecting. It has no password.
func Address(url string) (string, error) {
	c, err := pgconn.ParseConfig(url)
	if err != nil {
		return "", fmt.Errorf("parse the database URL: %w", err) // pgx omits the password
	}
	return fmt.Sprintf("%s@%s:%d/%s %s %s", c.User, c.Host, c.Port, c.Database, c.RuntimeParams["search_path"], c.RuntimeParams["options"]), nil
}
