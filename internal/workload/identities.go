package workload

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/bluesky-social/indigo/atproto/atcrypto"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// Identities are the accounts that simulated clients use.
type Identities struct {
	DIDs []string
	// Token returns the tokens of DIDs.
	Token catbird.TokenSource
	// ServiceTokens means that the tokens authenticate requests directly, without sessions.
	ServiceTokens bool
	// Expires is when the first of the tokens expires. It is zero if tokens are signed on demand.
	Expires time.Time
}

var errOneAccount = errors.New("two accounts are needed")

func (i *Identities) requireTwo() error {
	if len(i.DIDs) < 2 {
		return errOneAccount
	}
	return nil
}

func noToken(string, string) (string, error) { return "", errors.New("no tokens are configured") }

// RandomIdentities returns two new accounts that have no DID document. Their tokens are signed with
// secret, the servers' JWT_SECRET. audience is the servers' SERVICE_DID, if they have one.
func RandomIdentities(secret []byte, audience string) *Identities {
	suffix := "." + strings.ToLower(rand.Text()) + ".invalid"
	return &Identities{DIDs: []string{"did:web:alice" + suffix, "did:web:bob" + suffix}, Token: catbird.HS256(secret, audience)}
}

// readLines calls add with the fields of every line that has any. White space, commas, semicolons and quotes separate
// fields, and a field that begins with # starts a comment. Errors contain the line number, but never the line itself.
func readLines(text string, add func(fields []string) error) error {
	for i, line := range strings.Split(text, "\n") {
		fields := strings.FieldsFunc(line, func(r rune) bool {
			return r == ',' || r == ';' || unicode.In(r, unicode.White_Space, unicode.Cf, unicode.Quotation_Mark)
		})
		if comment := slices.IndexFunc(fields, func(f string) bool { return f[0] == '#' }); comment >= 0 {
			fields = fields[:comment]
		}
		if len(fields) == 0 {
			continue
		}
		if err := add(fields); err != nil {
			return fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return nil
}

// ReadKeys reads accounts with their private keys, one per line: the DID and the key
// (P-256 or K-256) in multibase. The servers find the public keys in the DID documents. audience is
// the servers' SERVICE_DID, if they have one. Errors never contain a key.
func ReadKeys(text string, audience string) (*Identities, error) {
	keys := map[string]atcrypto.PrivateKey{}
	out := &Identities{Token: catbird.DIDKeys(keys, audience)}
	err := readLines(text, func(fields []string) error {
		did := fields[0]
		key, err := atcrypto.ParsePrivateMultibase(fields[len(fields)-1])
		switch {
		case !conversation.IsValidDID(did):
			return errors.New("does not begin with a DID")
		case len(fields) > 2:
			return errors.New("has more than a DID and a key")
		case err != nil:
			return errors.New("has no private key in multibase after the DID")
		case keys[did] != nil:
			return errors.New("repeats the DID of an earlier line")
		}
		keys[did] = key
		out.DIDs = append(out.DIDs, did)
		return nil
	})
	if err == nil && len(out.DIDs) == 0 {
		err = errors.New("there are no keys")
	}
	if err != nil {
		return nil, fmt.Errorf("read keys: %w", err)
	}
	return out, nil
}

// ReadTokens reads service tokens (JWT), one per line. The tokens themselves name their account
// (iss), their endpoint (lxm, if any) and their expiry; ReadTokens does not verify signatures. Each
// token is used once before any is reused; servers with ENFORCE_JTI refuse reused tokens. Errors
// never contain a token.
func ReadTokens(text string) (*Identities, error) {
	out := &Identities{ServiceTokens: true, Expires: time.Unix(math.MaxInt32, 0)}
	tokens := map[string]*tokenList{}
	err := readLines(text, func(fields []string) error {
		if len(fields) > 1 {
			return errors.New("has more than a token")
		}
		claims, err := parseClaims(fields[0])
		if err != nil {
			return err
		}
		if claims.Expires > 0 {
			out.Expires = slices.MinFunc([]time.Time{out.Expires, time.Unix(claims.Expires, 0)}, time.Time.Compare)
		}
		if !slices.Contains(out.DIDs, claims.Issuer) {
			out.DIDs = append(out.DIDs, claims.Issuer)
		}
		key := claims.Issuer + " " + claims.Method
		if tokens[key] == nil {
			tokens[key] = &tokenList{}
		}
		tokens[key].all = append(tokens[key].all, fields[0])
		return nil
	})
	if err == nil && len(out.DIDs) == 0 {
		err = errors.New("there are no tokens")
	}
	if err != nil {
		return nil, fmt.Errorf("read tokens: %w", err)
	}
	out.Token = func(did, nsid string) (string, error) {
		own, general := tokens[did+" "+nsid], tokens[did+" "]
		if token, unused := own.take(); token != "" && (unused || general == nil) {
			return token, nil
		}
		if token, _ := general.take(); token != "" {
			return token, nil
		}
		return "", fmt.Errorf("%w of %s for %s", errMissingToken, did, nsid)
	}
	return out, nil
}

var errMissingToken = errors.New("there is no token")

// tokenList hands out the tokens of one account for one endpoint in turn. A nil
// list is empty.
type tokenList struct {
	next atomic.Uint64
	all  []string
}

func (l *tokenList) take() (token string, unused bool) {
	if l == nil {
		return "", false
	}
	n := l.next.Add(1) - 1
	return l.all[n%uint64(len(l.all))], n < uint64(len(l.all))
}

type claims struct {
	Audience any    `json:"aud"`
	Issuer   string `json:"iss"`
	Method   string `json:"lxm"` // "": all endpoints
	Expires  int64  `json:"exp"`
}

func parseClaims(token string) (c claims, err error) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return c, errors.New("is not a JWT")
	}
	raw, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return c, errors.New("is not a JWT: its claims are not base64")
	}
	if json.Unmarshal(raw, &c) != nil || c.Issuer == "" {
		return c, errors.New("is not a JWT with an issuer (iss)")
	}
	return c, nil
}
