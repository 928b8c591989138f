package config

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"
	"unicode"
)

// If a password in a URL contains an unescaped delimiter, a parser treats the rest of the password as the host, the
// port or the path. Errors and logs show those parts. The checks in this file refuse such a URL before it is parsed,
// and their errors contain no part of it.

func passwordError(name string) error {
	return fmt.Errorf("%s: cannot tell where the password ends; in a user or a password, write @ as %%40, / as %%2F, ? as %%3F, "+
		"# as %%23, %% as %%25 and a space as %%20, and after the host, write @ as %%40", name)
}

var (
	// namedOption matches the options of PostgreSQL and Redis whose values may contain @.
	namedOption = regexp.MustCompile(`[?&](user|dbname|host|options|passfile|ssl\w+|\w*(password|username|_name))=[^&]*`)
	ipv6Address = regexp.MustCompile(`\[[^\]]*\]`)
	namedPort   = regexp.MustCompile(`:\d*[^\d,]`)
	// passwordOption matches a password option that contains an @ with no slash before it. pgx would treat such an
	// option as part of the user.
	passwordOption = regexp.MustCompile(`^[^@/]*[?&;]\w*password=[^@/]*@`)
	strayPercent   = regexp.MustCompile(`%([^[:xdigit:]]|.[^[:xdigit:]]|.?$)`)
)

// passwordInQuery matches a password option in a URL's query. A password is safe there, because no error shows it.
var passwordInQuery = regexp.MustCompile(`(^|&)\w*password=[^&]*`)

// checkPasswordOptions refuses a URL in which password= appears inside the host, the path or another option. rest is
// the part of the URL after the user and the password.
func checkPasswordOptions(name, rest string) error {
	address, query, _ := strings.Cut(rest, "?")
	if passwordKeyword.MatchString(address + passwordInQuery.ReplaceAllString(query, "")) {
		return errors.New(name + ": the password is part of another value; write user:password@ before the host, or ? before the first option and & between options")
	}
	return nil
}

// checkPostgresURL checks DATABASE_URL by the rules of pgx, for which the password ends at the first @, and may contain
// ?, # and :.
func checkPostgresURL(v Secret) error {
	if err := checkScheme("DATABASE_URL", v, "postgres", "postgresql"); err != nil {
		return err
	}
	_, rest, _ := strings.Cut(v.Reveal(), "://")
	var user string
	if end := strings.IndexAny(rest, "@/"); end >= 0 && rest[end] == '@' {
		user, rest = rest[:end+1], rest[end+1:]
	}
	switch {
	case passwordOption.MatchString(user), strayPercent.MatchString(user), strings.Contains(strings.Trim(user, " @"), " "),
		strings.Contains(namedOption.ReplaceAllString(rest, ""), "@"):
		return passwordError("DATABASE_URL")
	case trailingComment.MatchString(rest):
		return commentError("DATABASE_URL")
	case strings.ContainsAny(rest, "\r\n"):
		return errors.New("DATABASE_URL: has several lines; write it on one")
	case namedPort.MatchString(ipv6Address.ReplaceAllString(rest[:strings.IndexAny(rest+"/", "/?")], "")):
		return errors.New("DATABASE_URL: has a port that is not a number; write postgresql://user:password@host:port/database")
	}
	return checkPasswordOptions("DATABASE_URL", rest)
}

// checkRedisURL checks REDIS_URL by the rules of package url, for which the password ends at the last @ before any /, ?
// or #.
func checkRedisURL(v Secret) error {
	if err := checkScheme("REDIS_URL", v, "redis", "rediss", "redis-sentinel", "rediss-sentinel", "redis+cluster", "rediss+cluster", "unix"); err != nil {
		return err
	}
	_, rest, _ := strings.Cut(v.Reveal(), "://")
	authority, tail := cutAuthority(rest)
	if authority != "" && strings.Contains(namedOption.ReplaceAllString(tail, ""), "@") {
		return passwordError("REDIS_URL")
	}
	return checkPasswordOptions("REDIS_URL", rest[strings.LastIndex(authority, "@")+1:])
}

// checkHTTPURL checks that v is empty or an HTTP URL. The path may contain @, unless the text before the path has a
// colon or an @, and could therefore be the start of a password.
func checkHTTPURL(name, v string) error {
	if v == "" {
		return nil
	}
	_, rest, _ := strings.Cut(v, "://")
	authority, tail := cutAuthority(rest)
	switch u, err := url.Parse(v); {
	case trailingComment.MatchString(v):
		return commentError(name)
	case err != nil && strings.Contains(rest, "@"), strings.ContainsAny(authority, ":@") && strings.Contains(tail, "@"):
		return passwordError(name)
	case strings.ContainsFunc(v, unicode.IsControl):
		return errors.New(name + ": has several lines; write it on one")
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return errors.New(name + ": must begin with https:// or http:// and a host")
	}
	return nil
}

func cutAuthority(text string) (authority, tail string) {
	end := strings.IndexAny(text+"/", "/?#")
	return text[:end], text[end:]
}

var traceHeader = regexp.MustCompile("^\\s*[\\w!#$%&'*+.^`|~-]+\\s*=")

// checkTraceHeaders checks the variables that the OpenTelemetry SDK reads itself, and prints if they are invalid.
func checkTraceHeaders() error {
	for _, name := range []string{"OTEL_EXPORTER_OTLP_HEADERS", "OTEL_EXPORTER_OTLP_TRACES_HEADERS"} {
		for header := range strings.SplitSeq(os.Getenv(name), ",") {
			_, value, _ := strings.Cut(header, "=")
			if strings.TrimSpace(header) != "" && (!traceHeader.MatchString(header) || strayPercent.MatchString(value)) {
				return fmt.Errorf("%s: must be pairs such as Authorization=Bearer%%20token, separated by commas, without quotes; in a value, write %% as %%25 and a comma as %%2C", name)
			}
		}
	}
	return nil
}

// strayArgument matches kong's error for an argument that may be a setting, or the rest of a password with a space.
var strayArgument = regexp.MustCompile(`(?s)^(unexpected argument|unknown flag) .*[@=]`)

// HideArgument replaces a parser's error about an unexpected argument with one that does not show the argument, if the
// argument may contain part of a secret. It returns other errors unchanged.
func HideArgument(err error) error {
	if strayArgument.MatchString(err.Error()) {
		return errors.New("unexpected argument, which may have a secret: write a setting as --name=value, with quotes if it has spaces")
	}
	return err
}

// IsConnectionString reports whether location is meant as a URL or as key=value pairs, and not as a path. The
// difference matters because errors may show a path, but must not show a connection string.
func IsConnectionString(location Secret) bool {
	text := location.Reveal()
	return strings.Contains(text, "://") || strings.ContainsAny(text, "=@") && !exists(text)
}
