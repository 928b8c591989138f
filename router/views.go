package router

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/xrpc"
)

// Output types that several endpoints share.

type memberView struct {
	DID      string    `json:"did"`
	JoinedAt xrpc.Time `json:"joinedAt"`
	AddedBy  string    `json:"addedBy,omitempty"`
}

type metadataView struct {
	Name        string `json:"name,omitempty"`
	Description string `json:"description,omitempty"`
}

type convoView struct {
	ID             string        `json:"id"`
	GroupID        string        `json:"groupId"`
	Creator        string        `json:"creator"`
	Members        []memberView  `json:"members,omitempty"` // empty only if the caller needs no members
	MembersTag     string        `json:"membersTag,omitempty"`
	Epoch          int64         `json:"epoch"`
	CipherSuite    string        `json:"cipherSuite"`
	CreatedAt      xrpc.Time     `json:"createdAt"`
	LastMessageAt  *xrpc.Time    `json:"lastMessageAt,omitempty"`
	LastSeq        int64         `json:"lastSeq"`
	LastEntryAt    *xrpc.Time    `json:"lastEntryAt,omitempty"`
	UnreadCount    int64         `json:"unreadCount"`
	WelcomePending bool          `json:"welcomePending"`
	Metadata       *metadataView `json:"metadata,omitempty"`
	Accepted       bool          `json:"accepted"`
	Protected      bool          `json:"protected,omitempty"`
	ReplacedBy     string        `json:"replacedBy,omitempty"`
	Replaces       string        `json:"replaces,omitempty"`
	Direct         bool          `json:"direct,omitempty"`
	DirectWith     string        `json:"directWith,omitempty"`
	TimerAt        *xrpc.Time    `json:"timerAt,omitempty"`
	LateDeletionAt *xrpc.Time    `json:"lateDeletionAt,omitempty"`
	ArchivedAt     *xrpc.Time    `json:"archivedAt,omitempty"`
	Muted          bool          `json:"muted,omitempty"`
	ExceptMentions bool          `json:"exceptMentions,omitempty"`
}

type messageView struct {
	ID          string            `json:"id"`
	ConvoID     string            `json:"convoId"`
	Sender      string            `json:"sender"`
	Ciphertext  xrpc.BytesObject  `json:"ciphertext"`
	Epoch       int64             `json:"epoch"`
	Seq         int64             `json:"seq"`
	MessageType conversation.Kind `json:"messageType"`
	CreatedAt   xrpc.Time         `json:"createdAt"`
	EmbedType   string            `json:"embedType,omitempty"`
	EmbedURI    string            `json:"embedUri,omitempty"`
	Silent      bool              `json:"silent,omitempty"`
}

type commitView struct {
	Epoch      int64            `json:"epoch"`
	Seq        int64            `json:"seq"`
	Sender     string           `json:"sender"`
	CommitData xrpc.BytesObject `json:"commitData"`
	CreatedAt  xrpc.Time        `json:"createdAt"`
}

func viewConvo(v persistence.ConvoView, caller string) convoView {
	out := convoView{
		ID: v.ID, GroupID: v.GroupID, Creator: v.Creator, Members: make([]memberView, len(v.Members)),
		Epoch: v.Epoch, CipherSuite: v.CipherSuite, CreatedAt: viewTime(v.CreatedAt),
		LastSeq: v.LastSeq, UnreadCount: v.Unread, WelcomePending: v.WelcomePending, Metadata: viewMetadata(v.Name, v.Description),
		Accepted: !v.Invited, Protected: v.Protected, Muted: v.Muted, ExceptMentions: v.ExceptMentions, ReplacedBy: v.ReplacedBy, Replaces: v.Replaces,
		Direct: v.Direct != "", DirectWith: v.Direct.Other(caller),
		LastMessageAt: viewKnownTime(v.LastMessageAt), LastEntryAt: viewKnownTime(v.LastEntryAt), ArchivedAt: viewKnownTime(v.ArchivedAt),
		TimerAt: viewKnownTime(v.TimerAt), LateDeletionAt: viewKnownTime(v.LateDeletionAt),
	}
	for i, m := range v.Members {
		out.Members[i] = memberView{DID: m.DID, JoinedAt: viewTime(m.JoinedAt), AddedBy: m.AddedBy}
	}
	out.MembersTag = membersTag(&v)
	return out
}

// membersTag returns a value that changes with the members of a conversation and with each restore, or "" if it is unknown.
func membersTag(v *persistence.ConvoView) string {
	if v.RosterState == "" {
		return ""
	}
	tag := sha256.Sum256([]byte(v.Creator + " " + strconv.FormatBool(v.Protected) + " " + v.RosterState))
	return hex.EncodeToString(tag[:8])
}

func viewMetadata(name, description string) *metadataView {
	if name == "" && description == "" {
		return nil
	}
	return &metadataView{Name: name, Description: description}
}

func viewMessages(convo string, messages []persistence.Message) []messageView {
	out := make([]messageView, len(messages))
	for i, m := range messages {
		out[i] = messageView{
			ID: m.ID, ConvoID: convo, Sender: m.Sender, Ciphertext: xrpc.NewBytesObject(m.Ciphertext), Epoch: m.Epoch, Seq: m.Seq,
			MessageType: cmp.Or(m.Kind, conversation.KindApp), CreatedAt: viewTime(m.CreatedAt), EmbedType: m.EmbedType, EmbedURI: m.EmbedURI,
			Silent: m.Silent,
		}
	}
	return out
}

func viewCommits(commits []persistence.Message) []commitView {
	out := make([]commitView, len(commits))
	for i, m := range commits {
		out[i] = commitView{
			Epoch: m.Epoch, Seq: m.Seq, Sender: m.Sender, CommitData: xrpc.NewBytesObject(m.Ciphertext),
			CreatedAt: viewTime(m.CreatedAt),
		}
	}
	return out
}

// responseCopies is the memory for a payload in a response, as a multiple of its size: the
// payload itself, and its base64 form in the response and in the encoder's buffer, which
// may have grown to twice the necessary size.
const responseCopies = 5

// responseSize returns the approximate memory for messages and a response with them, in bytes.
func responseSize(messages []persistence.Message) (n int64) {
	for i := range messages {
		n += int64(len(messages[i].Ciphertext))*responseCopies + 512
	}
	return n
}

// keyPackageRef identifies a key package.
type keyPackageRef struct {
	DID  string `json:"did" xrpc:"required"`
	Hash string `json:"hash" xrpc:"required"`
}

// keyPackageRefs converts the hashes of an input. A hash that is not hexadecimal becomes
// nil, which the command's Validate rejects because of its length.
func keyPackageRefs(in []keyPackageRef) []conversation.KeyPackageRef {
	var out []conversation.KeyPackageRef
	for _, h := range in {
		hash, err := hex.DecodeString(h.Hash)
		if err != nil {
			hash = nil
		}
		out = append(out, conversation.KeyPackageRef{DID: h.DID, Hash: hash})
	}
	return out
}

// pageLimit returns the requested page size.
func pageLimit(limit *int64) (int, error) {
	switch {
	case limit == nil:
		return conversation.DefaultPage, nil
	case *limit < 1 || *limit > conversation.MaxPage:
		return 0, conversation.NewError(conversation.InvalidRequest, "limit: must be between 1 and %d", conversation.MaxPage)
	default:
		return int(*limit), nil
	}
}

// viewTime converts a time for a response. Rows of the legacy server may have no time,
// which becomes the start of 1970.
func viewTime(t time.Time) xrpc.Time {
	if t.IsZero() {
		t = time.Unix(0, 0)
	}
	return xrpc.Time{Time: t}
}

// viewKnownTime converts a time for an optional field. The zero time is omitted.
func viewKnownTime(t time.Time) *xrpc.Time {
	if t.IsZero() {
		return nil
	}
	return &xrpc.Time{Time: t}
}
