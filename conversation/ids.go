package conversation

import (
	"encoding/hex"
	"strings"
)

// ParseGroupID checks the id for a new conversation, which is the MLS group id in
// hexadecimal, and returns it in lower case.
func ParseGroupID(s string) (string, error) {
	if s == "" || len(s) > MaxGroupID {
		return "", NewError(InvalidRequest, "groupId: must be 2 to %d hexadecimal characters", MaxGroupID)
	}
	if _, err := hex.DecodeString(s); err != nil {
		return "", NewError(InvalidRequest, "groupId: must be hexadecimal, two characters a byte")
	}
	return strings.ToLower(s), nil
}

// ParseConvoID checks the id of an existing conversation. It returns hexadecimal ids in
// lower case, and returns other ids, which the legacy server created, unchanged.
func ParseConvoID(s string) (string, error) {
	if s == "" || len(s) > 2*MaxGroupID {
		return "", NewError(InvalidRequest, "convoId: must be 1 to %d characters", 2*MaxGroupID)
	}
	for _, c := range []byte(s) {
		if c <= ' ' || c >= 0x7f {
			return "", NewError(InvalidRequest, "convoId: must be printable ASCII without spaces")
		}
	}
	if _, err := hex.DecodeString(s); err == nil {
		return strings.ToLower(s), nil
	}
	return s, nil
}

// groupID returns the MLS group id of a conversation. ok is false for ids of the legacy
// server that are not hexadecimal.
func groupID(convo string) (id []byte, ok bool) {
	id, err := hex.DecodeString(convo)
	return id, err == nil
}

// Account returns the account of a DID: the DID without the #fragment that identifies a
// device.
func Account(did string) string {
	account, _, _ := strings.Cut(did, "#")
	return account
}

// IsValidDID reports whether s is a valid DID of the AT Protocol, with an optional #fragment
// that identifies a device.
func IsValidDID(s string) bool {
	if len(s) > MaxDID {
		return false
	}
	did, fragment, hasFragment := strings.Cut(s, "#")
	if hasFragment && !hasOnlyDIDChars(fragment) {
		return false
	}
	rest, ok := strings.CutPrefix(did, "did:")
	if !ok {
		return false
	}
	method, id, ok := strings.Cut(rest, ":")
	if !ok || method == "" || !hasOnlyDIDChars(id) {
		return false
	}
	for _, c := range []byte(method) {
		if c < 'a' || c > 'z' {
			return false
		}
	}
	last := id[len(id)-1]
	return last != ':' && last != '%'
}

func hasOnlyDIDChars(s string) bool {
	for _, c := range []byte(s) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case c == '.', c == '_', c == ':', c == '%', c == '-':
		default:
			return false
		}
	}
	return s != ""
}
