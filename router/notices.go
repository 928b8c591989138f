package router

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/xrpc"
)

type putNoticeInput struct {
	ConvoID string     `json:"convoId" xrpc:"required"`
	Kind    string     `json:"kind" xrpc:"required"`
	Notice  xrpc.Bytes `json:"notice" xrpc:"required"`
	SentAt  *xrpc.Time `json:"sentAt"`
	Late    bool       `json:"late"`
	Sender  string     `json:"sender"`
	Stamp   xrpc.Bytes `json:"stamp"`
}

type putNoticeOutput struct {
	Stamp []byte `json:"stamp"` // never nil
}

// putNotice stores a notice: a signed statement that a message was deleted, or that the timer for disappearing messages
// has changed.
func (rt *Router) putNotice(r *request, in *putNoticeInput) (out putNoticeOutput, err error) {
	convo, err := r.setConvo(in.ConvoID)
	kind := conversation.NoticeKind(in.Kind)
	switch {
	case err != nil:
		return out, err
	case kind.Validate() != nil:
		return out, kind.Validate()
	case len(in.Notice) == 0:
		return out, conversation.NewError(conversation.InvalidRequest, "notice: must not be empty")
	case len(in.Notice) > conversation.MaxNotice:
		return out, conversation.NewError(conversation.MessageTooLarge, "notice: more than %d bytes", conversation.MaxNotice)
	case in.Sender != "" || len(in.Stamp) > 0:
		return putNoticeOutput{Stamp: in.Stamp}, rt.passOnNotice(r, convo, in)
	}
	return rt.putOwnNotice(r, convo, kind, in)
}

// putOwnNotice stores a notice that the caller has signed. Like a commit, a notice may use the reserve of the account's
// storage quota.
func (rt *Router) putOwnNotice(r *request, convo string, kind conversation.NoticeKind, in *putNoticeInput) (out putNoticeOutput, err error) {
	if err := rt.config.Quotas.CheckBytes(r.caller, true); err != nil {
		return out, err
	}
	admin, err := rt.moderates(r, convo)
	if err != nil && conversation.CodeOf(err) != conversation.NotMember { // a former member may still delete
		return out, err
	}
	if kind == conversation.NoticeTimer && !admin {
		if err := rt.checkMaySetTimer(r, convo); err != nil {
			return out, err
		}
	}
	n := persistence.Notice{Sender: r.caller, Admin: admin, Data: in.Notice, CreatedAt: rt.now(), Late: in.Late}
	out.Stamp = []byte{}
	if kind == conversation.NoticeDeletion {
		if in.SentAt != nil {
			n.SentAt = in.SentAt.Time
		}
		stamper, err := rt.stamperOf(r, convo)
		if err != nil {
			return out, err
		}
		out.Stamp = stamper.stamp(n)
	}
	_, err = rt.config.Store.PutNotice(r.ctx, convo, kind, n)
	rt.countWrite(r, len(in.Notice), err)
	return out, err
}

// checkMaySetTimer refuses the timer of a caller who is no admin, if only admins may edit the group. A device that
// joins later cannot know the roles of the past, so it relies on this check.
func (rt *Router) checkMaySetTimer(r *request, convo string) error {
	roster, err := rt.config.Store.Roles(r.ctx, convo, r.caller)
	if err != nil || !roster.Protected || roster.Direct {
		return err
	}
	group, err := rt.config.Store.LoadGroup(r.ctx, convo)
	if err == nil && group.Roles().Profile != conversation.AllMembers {
		return conversation.NewError(conversation.NotAuthorized, "only an admin can set the timer of this group")
	}
	return err
}

// passOnNotice handles a deletion notice that the server has stamped before, and that a member sends again. It
// announces the notice, and stores it again if a restore has lost it. It checks no quota, because the notice passed its
// sender's quota when it was first stored.
func (rt *Router) passOnNotice(r *request, convo string, in *putNoticeInput) error {
	if conversation.NoticeKind(in.Kind) != conversation.NoticeDeletion {
		return errBadStamp
	}
	stamper, err := rt.stamperOf(r, convo)
	if err != nil {
		return err
	}
	n := persistence.Notice{Sender: in.Sender, Data: in.Notice, PassedOnBy: r.caller}
	if n, err = stamper.check(in.Stamp, n, rt.now()); err != nil {
		return err
	}
	_, err = rt.config.Store.PutNotice(r.ctx, convo, conversation.NoticeDeletion, n)
	return err
}

type getNoticesInput struct {
	ConvoID string `json:"convoId" xrpc:"required"`
	Kind    string `json:"kind" xrpc:"required"`
	Cursor  string `json:"cursor"`
}

type getNoticesOutput struct {
	Notices []noticeView `json:"notices"`
	Cursor  string       `json:"cursor,omitempty"`
}

type noticeView struct {
	Sender    string    `json:"sender"`
	Admin     bool      `json:"admin,omitempty"`
	Notice    []byte    `json:"notice"`
	Stamp     []byte    `json:"stamp,omitempty"`
	CreatedAt xrpc.Time `json:"createdAt"`
}

// getNotices returns a page of a conversation's deletions or timers.
func (rt *Router) getNotices(r *request, in *getNoticesInput) (out getNoticesOutput, err error) {
	convo, err := r.setConvo(in.ConvoID)
	kind := conversation.NoticeKind(in.Kind)
	switch {
	case err != nil:
		return out, err
	case kind.Validate() != nil:
		return out, kind.Validate()
	case strings.Trim(in.Cursor, "0123456789abcdef") != "":
		return out, conversation.NewError(conversation.InvalidCursor, "cursor: is not from getNotices")
	}
	q := persistence.NoticesQuery{Convo: convo, Caller: r.caller, Kind: kind, After: in.Cursor, Limit: conversation.MaxNoticesPage}
	notices, err := rt.config.Store.Notices(r.ctx, q)
	if err != nil {
		return out, err
	}
	out.Notices = make([]noticeView, len(notices))
	for i, n := range notices {
		out.Notices[i] = noticeView{Sender: n.Sender, Admin: n.Admin, Notice: n.Data, CreatedAt: viewTime(n.CreatedAt)}
	}
	if kind == conversation.NoticeDeletion && len(notices) > 0 {
		stamper, err := rt.stamperOf(r, convo)
		if err != nil {
			return out, err
		}
		for i, n := range notices {
			out.Notices[i].Stamp = stamper.stamp(n)
		}
	}
	if len(notices) == q.Limit {
		out.Cursor = notices[q.Limit-1].ID()
	}
	return out, rt.inFlight.reserve(r, int64(len(notices))*conversation.MaxNotice*responseCopies)
}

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
