package auth

import (
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"math"
	"strings"
	"time"

	"github.com/bluesky-social/indigo/atproto/atcrypto"
	"github.com/golang-jwt/jwt/v5"

	"catbird/conversation"
)

// The accepted signature algorithms (RFC 7518, section 3.1, and RFC 8812, section 3.2).
// Tokens with any other algorithm are rejected, including "none".
const (
	algHS256  = "HS256"
	algES256  = "ES256"
	algES256K = "ES256K"
)

// maxUnixTime is the end of the year 9999. Later times overflow in some libraries and may
// turn into times in the past.
const maxUnixTime = 253402300799

// claims are the claims of a token that the service reads.
type claims struct {
	Issuer    string           `json:"iss"`
	Audience  jwt.ClaimStrings `json:"aud"`
	Expires   *float64         `json:"exp"` // Unix time, like all times
	NotBefore *float64         `json:"nbf"`
	Issued    *float64         `json:"iat"`
	ID        string           `json:"jti"`
	LXM       string           `json:"lxm"`

	expires, notBefore, issued time.Time // zero if the claim is missing
	device                     string    // the kid of a token that a device has signed
}

// ServiceID is the id of this service in its DID document, without the #.
const ServiceID = "catbird_mls"

// hasAudience reports whether the token is for service, a DID that may have a #fragment. The
// bare DID, which the proxy of a PDS signs, and DID#catbird_mls, which OAuth scopes name, are
// accepted too. Any other fragment is another service with the same DID.
func (c *claims) hasAudience(service string) bool {
	did, _, _ := strings.Cut(service, "#")
	for _, aud := range c.Audience {
		if rest, ok := strings.CutPrefix(aud, did); ok && (rest == "" || rest == "#"+ServiceID || aud == service) {
			return true
		}
	}
	return false
}

// token is a parsed JWT (RFC 7515, section 3.1) whose signature is not verified yet.
type token struct {
	alg       string
	claims    claims
	signed    string // the part of the token that the signature covers
	signature []byte
}

type header struct {
	Alg   string         `json:"alg"`
	Type  string         `json:"typ"`
	KeyID string         `json:"kid"`
	Crit  jsontext.Value `json:"crit"`
}

// strictBase64 accepts only one encoding of the same bytes, so a token cannot be altered
// without changing its meaning.
var strictBase64 = base64.RawURLEncoding.Strict()

// parseToken parses a token and checks that it has all necessary claims. It does not verify
// the signature.
func parseToken(s string) (*token, error) {
	if len(s) > MaxTokenSize {
		return nil, invalid("the token is too long")
	}
	end := strings.LastIndexByte(s, '.')
	if end < 0 || strings.Count(s, ".") != 2 {
		return nil, invalid("the token is not a JWT")
	}
	head, payload, _ := strings.Cut(s[:end], ".")
	var h header
	if err := decodePart(head, &h); err != nil {
		return nil, err
	}
	if err := h.check(); err != nil {
		return nil, err
	}
	t := &token{alg: h.Alg, signed: s[:end]}
	var err error
	if t.signature, err = strictBase64.DecodeString(s[end+1:]); err != nil {
		return nil, invalid("the token is not a JWT")
	}
	if err := decodePart(payload, &t.claims); err != nil {
		return nil, err
	}
	if h.Alg == algDevice {
		if h.KeyID == "" || conversation.CheckDeviceID(h.KeyID) != nil {
			return nil, invalid("the token's kid must be the id of the device")
		}
		t.claims.device = h.KeyID
	} else if !h.namesAccountKey(t.claims.Issuer) {
		return nil, invalid("the token's kid must be " + accountKeyID)
	}
	return t, t.claims.parse()
}

// decodePart decodes the header or the claims of a token. It rejects JSON that other
// implementations may read differently (RFC 7519, sections 4 and 7.3): duplicate names, which
// package json detects, and names that differ only in case. Most tokens have no unknown members,
// and take the faster first path.
func decodePart(part string, into any) error {
	raw, err := strictBase64.DecodeString(part)
	if err != nil {
		return invalid("the token is not a JWT")
	}
	if json.Unmarshal(raw, into, json.RejectUnknownMembers(true)) == nil {
		return nil
	}
	if !hasUnambiguousNames(raw) || json.Unmarshal(raw, into) != nil {
		return invalid("the token is not a JWT")
	}
	return nil
}

// memberNames are the names of all members of header and claims.
var memberNames = []string{"alg", "typ", "kid", "crit", "iss", "aud", "exp", "nbf", "iat", "jti", "lxm"}

// hasUnambiguousNames reports whether no name in object differs only in case from one of
// memberNames.
func hasUnambiguousNames(object []byte) bool {
	var members map[string]jsontext.Value
	if json.Unmarshal(object, &members) != nil {
		return false
	}
	for name := range members {
		for _, known := range memberNames {
			if name != known && strings.EqualFold(name, known) {
				return false
			}
		}
	}
	return true
}

func (h *header) check() error {
	switch h.Alg {
	case algHS256, algES256, algES256K, algDevice:
	default:
		return invalid("the token's signature algorithm is not accepted")
	}
	// OAuth access tokens and proofs have other types (at+jwt, dpop+jwt).
	if h.Type != "" && !strings.EqualFold(h.Type, "JWT") {
		return invalid("the token's type is not accepted")
	}
	if h.Crit != nil { // RFC 7515, section 4.1.11: unknown extensions must be rejected
		return invalid("the token requires unknown extensions")
	}
	return nil
}

// accountKeyID identifies the key that signs for an account, in its DID document.
const accountKeyID = "#atproto"

// namesAccountKey reports whether kid is missing, or names the issuer's #atproto key. The document's
// other keys, such as that of a labeler, do not sign for the account. HS256 uses no document.
func (h *header) namesAccountKey(issuer string) bool {
	return h.KeyID == "" || h.Alg == algHS256 || strings.TrimPrefix(h.KeyID, conversation.Account(issuer)) == accountKeyID
}

// parse checks that the necessary claims are present and sets the times.
func (c *claims) parse() error {
	if !conversation.IsValidDID(c.Issuer) {
		return invalid("the token's iss is not a DID")
	}
	if c.Expires == nil {
		return invalid("the token has no exp claim")
	}
	for _, t := range []struct {
		claim *float64
		to    *time.Time
	}{{c.Expires, &c.expires}, {c.NotBefore, &c.notBefore}, {c.Issued, &c.issued}} {
		if t.claim == nil {
			continue
		}
		if math.Abs(*t.claim) > maxUnixTime {
			return invalid("the token contains an invalid time")
		}
		*t.to = time.Unix(int64(*t.claim), 0)
	}
	return nil
}

func (t *token) signedWithSecret(secret []byte) bool {
	return jwt.SigningMethodHS256.Verify(t.signed, t.signature, secret) == nil
}

// signedWithKey reports whether the signature was made with key, whose curve must match
// the token's algorithm. Each ECDSA signature has a second valid form, with high S. Both are
// accepted: the AT Protocol requires low S only in repositories, and many JWT libraries
// produce either. This does not allow replays, because the signature covers the token's id.
func (t *token) signedWithKey(key atcrypto.PublicKey) bool {
	switch key.(type) {
	case *atcrypto.PublicKeyP256:
		if t.alg != algES256 {
			return false
		}
	case *atcrypto.PublicKeyK256:
		if t.alg != algES256K {
			return false
		}
	default:
		return false
	}
	return len(t.signature) == 64 && key.HashAndVerifyLenient([]byte(t.signed), t.signature) == nil
}
