package config

import (
	"errors"
	"regexp"
	"strings"
)

var (
	// urlStart matches the scheme of a URL.
	urlStart = regexp.MustCompile(`^[^=\s]*://`)
	// keywordValue matches the first pair of a key=value connection string, in libpq's syntax: the
	// value is quoted, ends at a space, or is empty at the end of the string.
	keywordValue = regexp.MustCompile(`(?s)^\s*([\w.]+)\s*=\s*('(?:\\.|[^\\'])*'|(?:\\.|[^\s\\'])(?:\\.|[^\s\\])*|$)\s*`)
	// passwordKeyword matches the start of a password or an sslpassword.
	passwordKeyword = regexp.MustCompile(`(?i)(password|pwd)\s*=`)
)

// checkDatabaseURL checks that v is empty, a PostgreSQL URL or a key=value connection string. The
// error contains no part of v.
func checkDatabaseURL(v Secret) error {
	rest := v.Reveal()
	if urlStart.MatchString(rest) {
		return checkPostgresURL(v)
	}
	for rest != "" {
		pair := keywordValue.FindStringSubmatch(rest)
		if pair == nil {
			return errors.New("DATABASE_URL: must be postgresql://… or pairs such as host=db dbname=catbird; put a value with spaces in single quotes")
		}
		if strings.HasPrefix(strings.TrimLeft(pair[2], `'"`), "postgres") && strings.Contains(pair[2], "://") {
			return errors.New("DATABASE_URL: has a name and = before the URL; write only the URL")
		}
		// In "user= password=x", the password is part of the user's name, which errors contain.
		if !strings.HasSuffix(pair[1], "password") && passwordKeyword.MatchString(pair[2]) {
			return errors.New("DATABASE_URL: the password is part of another value; separate the pairs with spaces, and write an empty value as ''")
		}
		rest = rest[len(pair[0]):]
	}
	return nil
}
