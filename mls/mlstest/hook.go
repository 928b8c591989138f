package mlstest

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// Field names a part of a message that a [Hook] can change.
type Field int

// Hooks receive vectors without their length prefix, and integers in network byte order.
const (
	EncryptionKey   Field = iota // of a leaf
	LeafSource                   // of a leaf: the source and the lifetime or parent hash after it
	ParentHash                   // of the leaf in a path
	LeafSignature                // of a leaf
	CipherSuite                  // of a key package
	InitKey                      // of a key package
	WireFormat                   // of a commit or proposal
	GroupID                      // of a commit, proposal or GroupInfo
	Epoch                        // of a commit, proposal or GroupInfo
	Sender                       // of a commit or proposal: type and index; of a GroupInfo: the index
	Content                      // the encoded Commit or Proposal
	PathKey                      // of each node in a path
	PathSecrets                  // the ciphertexts of each node in a path
	PathNodes                    // all nodes of a path
	ConfirmationTag              // of a commit or GroupInfo
	TreeHash                     // of a GroupInfo
	TranscriptHash               // of a GroupInfo
	ExternalPub                  // of a GroupInfo: the extension's data
	Tree                         // of a GroupInfo: the extension's data
	Signature                    // of a key package, commit, proposal or GroupInfo
)

// Hook changes a field before it is signed, so that everything else in the message stays valid.
type Hook struct {
	Field  Field
	Change func(value []byte) []byte
}

// Flip inverts the last bit of a field.
func Flip(field Field) Hook {
	return Hook{field, func(value []byte) []byte {
		value[len(value)-1] ^= 1
		return value
	}}
}

// Set replaces a field.
func Set(field Field, value []byte) Hook {
	return Hook{field, func([]byte) []byte { return value }}
}

type hookList []Hook

func (hooks hookList) apply(field Field, value []byte) []byte {
	for _, h := range hooks {
		if h.Field == field {
			value = h.Change(bytes.Clone(value))
		}
	}
	return value
}

// Vector concatenates parts and adds the length prefix of MLS.
func Vector(parts ...[]byte) []byte {
	content := slices.Concat(parts...)
	switch n := len(content); {
	case n < 1<<6:
		return slices.Concat([]byte{byte(n)}, content)
	case n < 1<<14:
		return slices.Concat(u16(uint16(n)|1<<14), content)
	default:
		return slices.Concat(u32(uint32(n)|1<<31), content)
	}
}

func u16(n uint16) []byte { return binary.BigEndian.AppendUint16(nil, n) }
func u32(n uint32) []byte { return binary.BigEndian.AppendUint32(nil, n) }
func u64(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func list[T any](values []T, encode func(T) []byte) []byte {
	var b []byte
	for _, v := range values {
		b = append(b, encode(v)...)
	}
	return Vector(b)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
