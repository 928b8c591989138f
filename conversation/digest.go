package conversation

import (
	"crypto/sha256"
	"encoding/json"
	"reflect"
)

// DigestOf returns the digest of a decoded request, such as a command or a [CreateConvo]. It does
// not depend on how the client formatted the JSON. Fields of type []byte, which may be large, are
// hashed without encoding them.
//
// Digests are stored, so the digest of an existing request must never change. Keep the order of the
// fields, and give a new field the tag digest:"name", with a name that never changes. Such a field
// counts only if it is set. A new field of a nested struct needs the tag json:",omitzero".
func DigestOf(v any) []byte {
	h := sha256.New()
	encoder := json.NewEncoder(h)
	fields := reflect.ValueOf(v)
	for i := range fields.NumField() {
		name := fields.Type().Field(i).Tag.Get("digest")
		if name != "" && fields.Field(i).IsZero() {
			continue
		}
		field := fields.Field(i).Interface()
		b, isBytes := field.([]byte)
		if isBytes {
			field = [2]any{b != nil, len(b)}
		}
		if name != "" && name != unnamedField {
			field = map[string]any{name: field} // so that two optional fields cannot be confused
		}
		if err := encoder.Encode(field); err != nil {
			panic("conversation: encoding a command: " + err.Error()) // impossible for these structs
		}
		h.Write(b) // never fails
	}
	return h.Sum(nil)
}

// unnamedField is the digest tag of the field GroupInfo. Release 0.2 hashed that field without a name, and its digest
// must not change.
const unnamedField = "omitempty"
