package mls

import "bytes"

// Welcome is the unencrypted part of a message that admits new members.
type Welcome struct {
	Suite      Suite
	Recipients [][]byte // the value of [KeyPackage.Ref] for each new member
}

// ParseWelcome decodes a Welcome, with or without an MLSMessage around it.
func ParseWelcome(b []byte) (*Welcome, error) {
	if err := checkSize("the Welcome", len(b), MaxGroupInfoSize); err != nil {
		return nil, err
	}
	return decode(bytes.TrimPrefix(b, []byte{0, protocolVersion, 0, wireWelcome}), func(r *reader) *Welcome {
		w := &Welcome{Suite: readSuite(r)}
		w.Recipients = readList(r, "recipients", MaxProposals, func(r *reader) []byte {
			ref := bytes.Clone(r.opaque())
			skipCiphertext(r)
			return ref
		})
		r.opaque() // the encrypted GroupInfo
		return w
	})
}

// skipCiphertext reads an HPKECiphertext.
func skipCiphertext(r *reader) struct{} {
	r.opaque()
	r.opaque()
	return struct{}{}
}
