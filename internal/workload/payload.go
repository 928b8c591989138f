package workload

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"

	"catbird/internal/workload/transcripts"
)

// payloads creates messages and commits. Their last identityBytes are for the ledger to
// set. It is safe for concurrent use.
type payloads struct {
	size int // of random payloads

	// Recorded MLS messages; nil for random payloads.
	messages, commits []recordedMessage
	welcome           []byte
}

// recordedMessage is an MLS message without its group id and epoch.
type recordedMessage struct {
	head []byte // version and wire format
	rest []byte // from the content type on
}

func newPayloads(kind Payload, size int) (*payloads, error) {
	p := &payloads{size: size}
	if kind != MLS {
		return p, nil
	}
	for _, t := range transcripts.All() {
		if err := p.load(t); err != nil {
			return nil, fmt.Errorf("the recorded group %s: %w", t.Name, err)
		}
	}
	return p, nil
}

// load adds the messages and commits of a recorded group.
func (p *payloads) load(t *transcripts.Transcript) error {
	group, err := hex.DecodeString(t.GroupID)
	if err != nil {
		return err
	}
	for i, s := range t.Steps {
		for _, b := range [][]byte{s.Ciphertext, s.Commit} {
			if len(b) == 0 {
				continue
			}
			r, ok := stripHeader(b, group)
			if !ok {
				return fmt.Errorf("step %d is not an MLS message of the group", i)
			}
			if s.Op == transcripts.SendMessage {
				p.messages = append(p.messages, r)
			} else {
				p.commits = append(p.commits, r)
			}
		}
		if len(p.welcome) == 0 {
			p.welcome = s.Welcome
		}
	}
	return nil
}

// stripHeader removes group and epoch from an MLSMessage (RFC 9420, section 6).
func stripHeader(b, group []byte) (recordedMessage, bool) {
	const wire = 4 // version and wire format
	id := appendVector(nil, group)
	if len(b) < wire || !bytes.HasPrefix(b[wire:], id) {
		return recordedMessage{}, false
	}
	rest := b[wire+len(id):]
	if len(rest) < 8+identityBytes+1 {
		return recordedMessage{}, false
	}
	return recordedMessage{head: b[:wire], rest: rest[8:]}, true
}

// appendVector appends v with a length prefix of variable size (RFC 9420, section 2.1.2).
// Group ids are shorter than 16,384 bytes.
func appendVector(b, v []byte) []byte {
	if len(v) < 1<<6 {
		b = append(b, byte(len(v)))
	} else {
		b = binary.BigEndian.AppendUint16(b, 1<<14|uint16(len(v)))
	}
	return append(b, v...)
}

// message returns a message for epoch.
func (p *payloads) message(rng *rand.Rand, group []byte, epoch int64) []byte {
	return p.create(rng, p.messages, group, epoch)
}

// commit returns a commit that is built on epoch.
func (p *payloads) commit(rng *rand.Rand, group []byte, epoch int64) []byte {
	return p.create(rng, p.commits, group, epoch)
}

func (p *payloads) create(rng *rand.Rand, from []recordedMessage, group []byte, epoch int64) []byte {
	if len(from) == 0 {
		return randomPayload(rng, p.size)
	}
	r := from[rng.IntN(len(from))]
	b := append(make([]byte, 0, len(r.head)+len(group)+10+len(r.rest)), r.head...)
	b = appendVector(b, group)
	b = binary.BigEndian.AppendUint64(b, uint64(epoch))
	return append(b, r.rest...)
}

// frameAsPrivateMessage overwrites the start of b, so that all of b is a PrivateMessage (RFC 9420, section 6.3).
func frameAsPrivateMessage(b, group []byte, epoch int64) {
	// The sender data takes up what the ciphertext's length leaves over, because that must have its shortest form.
	const application = 1
	header := append(binary.BigEndian.AppendUint64(appendVector([]byte{0, 1, 0, 2}, group), uint64(epoch)), application, 0)
	var length []byte
	switch n := len(b) - len(header) - 1 - 4; {
	case n < 1<<6:
		length = []byte{3, 0, 0, 0, byte(n)}
	case n < 1<<14:
		length = binary.BigEndian.AppendUint16([]byte{2, 0, 0}, 1<<14|uint16(n))
	default:
		length = binary.BigEndian.AppendUint32([]byte{0}, 2<<30|uint32(n))
	}
	copy(b, append(header, length...))
}

func randomPayload(rng *rand.Rand, size int) []byte {
	b := make([]byte, size, size+8)
	for at := 0; at < size; at += 8 {
		binary.LittleEndian.PutUint64(b[at:at+8:cap(b)], rng.Uint64())
	}
	b[0] = 0xff // never the header of an MLS message
	return b
}
