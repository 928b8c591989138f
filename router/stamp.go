package router

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// A stamp has the time of its notice in Unix seconds, that of the deleted message in milliseconds,
// a byte that is 1 for an admin, and the MAC.
const (
	stampSentAt  = 8
	stampAdminAt = stampSentAt + 8
	stampMACAt   = stampAdminAt + 1
	stampMACSize = 16
)

var errBadStamp = conversation.NewError(conversation.NotAuthorized, "stamp: is not for this notice, or has expired")

// stamper proves that this service has stored a deletion, also after a restore has lost it.
type stamper struct {
	key   []byte
	convo string
}

// stamperOf reads the key each time, because an operator or a restore can replace it under running nodes.
func (rt *Router) stamperOf(r *request, convo string) (stamper, error) {
	key, err := rt.config.Store.StampKey(r.ctx)
	return stamper{key, convo}, err
}

func (s stamper) stamp(n persistence.Notice) []byte {
	sentAt := n.SentAt
	if sentAt.IsZero() {
		sentAt = n.CreatedAt
	}
	head := binary.BigEndian.AppendUint64(nil, uint64(n.CreatedAt.Unix()))
	head = append(binary.BigEndian.AppendUint64(head, uint64(sentAt.UnixMilli())), 0)
	if n.Admin {
		head[stampAdminAt] = 1
	}
	return append(head, s.mac(head, n)...)
}

// check verifies the stamp for the sender and data of n, and returns n with the stamp's role and SentAt.
func (s stamper) check(stamp []byte, n persistence.Notice, now time.Time) (persistence.Notice, error) {
	if len(stamp) < stampMACAt || !hmac.Equal(stamp[stampMACAt:], s.mac(stamp[:stampMACAt], n)) {
		return n, errBadStamp
	}
	n.Admin, n.SentAt = stamp[stampAdminAt] == 1, time.UnixMilli(int64(binary.BigEndian.Uint64(stamp[stampSentAt:])))
	if now.Sub(time.Unix(int64(binary.BigEndian.Uint64(stamp)), 0)) > conversation.DeletionNoticeLife {
		return n, errBadStamp
	}
	return n, nil
}

func (s stamper) mac(head []byte, n persistence.Notice) []byte {
	mac := hmac.New(sha256.New, s.key)
	mac.Write(fmt.Appendf(nil, "%x %x %x %x", head, s.convo, n.Sender, n.Data))
	return mac.Sum(nil)[:stampMACSize]
}
