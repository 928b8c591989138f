package conversation

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"time"
)

// IdempotencyWindow is the minimum time for which an idempotency key is remembered.
const IdempotencyWindow = 24 * time.Hour

// keyedVersion is the UUID version of ids that are derived from an idempotency key (RFC
// 9562, section 5.8). Other ids have version 7.
const keyedVersion = '8'

// KeyedID returns the id of a message with an idempotency key: a UUID from the current day and
// a hash of conversation, caller and key. A retry on the same day has the same id, and one on
// the next day has one of [KeyedIDs], so that the log shows whether the message is stored. The
// day comes first so that new ids are close together in the index of the log.
func KeyedID(convo, caller, key string, now time.Time) string {
	b := make([]byte, 0, 256)
	b = append(append(b, convo...), 0)
	b = append(append(b, caller...), 0)
	sum := sha256.Sum256(append(b, key...))
	var id [16]byte
	copy(id[6:], sum[:])
	binary.BigEndian.PutUint64(id[:], uint64(now.Truncate(IdempotencyWindow).UnixMilli())<<16|uint64(binary.BigEndian.Uint16(sum[:])))
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	var text [36]byte
	hex.Encode(text[:8], id[:4])
	hex.Encode(text[9:13], id[4:6])
	hex.Encode(text[14:18], id[6:8])
	hex.Encode(text[19:23], id[8:10])
	hex.Encode(text[24:], id[10:])
	text[8], text[13], text[18], text[23] = '-', '-', '-', '-'
	return string(text[:])
}

// maxClockSkew is how much the clocks of two nodes may differ.
const maxClockSkew = time.Hour

// KeyedIDs returns all ids under which a message may already be stored: id itself and, if
// [KeyedID] created it, that of the day before. Shortly before midnight, the id of the next
// day is included, because another node's clock may be ahead.
func KeyedIDs(id string, now time.Time) []string {
	if !isKeyed(id) {
		return []string{id}
	}
	day, err := hex.DecodeString(id[:8] + id[9:13])
	if err != nil {
		return []string{id}
	}
	ms := int64(binary.BigEndian.Uint64(append([]byte{0, 0}, day...)))
	window := IdempotencyWindow.Milliseconds()
	ids := []string{id, withDay(ms-window, id)}
	if now.Add(maxClockSkew).UnixMilli() >= ms+window {
		ids = append(ids, withDay(ms+window, id))
	}
	return ids
}

// withDay returns id with its day replaced by ms, a Unix time in milliseconds.
func withDay(ms int64, id string) string {
	var day [8]byte
	binary.BigEndian.PutUint64(day[:], uint64(ms)<<16)
	var text [36]byte
	copy(text[:], id)
	hex.Encode(text[:8], day[:4])
	hex.Encode(text[9:13], day[4:6])
	return string(text[:])
}

func isKeyed(id string) bool { return len(id) == 36 && id[14] == keyedVersion }

// Keyed reports whether r's id is derived from its idempotency key. Then the log shows whether
// r is stored, and no idempotency record is needed while its row lasts.
func (r *Request) Keyed() bool { return isKeyed(r.ID) }
