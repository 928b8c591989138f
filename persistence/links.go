package persistence

import (
	"context"
	"time"

	"catbird/conversation"
)

// Links stores invitation links, and the requests of the accounts that have used them.
//
// A link is live until it expires, its conversation is replaced, or the membership ends in which its creator has made
// it. A request is open until its account is added to the conversation. Both are computed from the members, and neither
// comes back. A link that has ended is deleted when it expires, or when its creator stores another.
//
// A link is shared with the other admins of its conversation, while its creator is an admin.
//
// The methods do not check signatures, or the creator's role.
type Links interface {
	// PutLink stores a link, unless [LinkState.Admit] refuses it.
	PutLink(ctx context.Context, l Link) error
	// DeleteLink deletes a link with its requests, if it exists.
	DeleteLink(ctx context.Context, creator string, key []byte) error
	// ListLinks returns an account's live links, ordered by expiry and key.
	ListLinks(ctx context.Context, creator string) ([]Link, error)
	// SharedLinks returns up to [conversation.MaxLinks] live links that are shared with an account, newest first.
	SharedLinks(ctx context.Context, account string) ([]Link, error)
	// LinkAdmins returns the accounts that a link is shared with.
	LinkAdmins(ctx context.Context, creator string, key []byte) ([]string, error)
	// FindLink returns a live link, or [conversation.ErrLinkNotFound].
	FindLink(ctx context.Context, creator string, key []byte) (Link, error)
	// RequestToJoin stores a request, unless [JoinState.Admit] refuses it. It replaces one that is no longer open.
	RequestToJoin(ctx context.Context, r JoinRequest) (JoinState, error)
	// RefuseJoinRequest hides a request from the creator, if it exists. It stays open.
	RefuseJoinRequest(ctx context.Context, creator string, key []byte, account string) error
	// WithdrawJoinRequest deletes the signature of a request, which hides it from everybody. It stays open, so asking
	// again neither undoes a refusal nor causes another notification.
	WithdrawJoinRequest(ctx context.Context, creator string, key []byte, account string) error
	// WaitingRequests returns the open requests of an account's own and shared links, oldest first. It leaves out the
	// refused ones, and those of accounts that are banned, being erased, or blocked by the creator or this account.
	WaitingRequests(ctx context.Context, account string) ([]JoinRequest, error)
	// FormerMembers returns those of the accounts for which a request to join convo would have WasMember, in any order.
	FormerMembers(ctx context.Context, convo string, accounts []string) ([]string, error)
	// OwnRequests returns the newest [conversation.MaxAsked] open requests that an account has made with live links.
	OwnRequests(ctx context.Context, account string) ([]JoinRequest, error)
}

// Link is an invitation link. Creator is an account, and Key the public key that signs requests.
type Link struct {
	Creator   string
	Key       []byte
	Convo     string
	Record    []byte
	ExpiresAt time.Time
	Used      int64 // the requests that count towards [conversation.MaxJoinRequests]; PutLink ignores it
}

// JoinRequest is the request of Account to join the conversation of a link.
type JoinRequest struct {
	Creator    string
	Key        []byte
	Account    string
	Signature  []byte
	CreatedAt  time.Time
	WasMember  bool // Account has left the conversation, or was removed; only WaitingRequests sets it
	WasRemoved bool // like WasMember, but only after a removal by another account
}

// LinkState is what a store has when it receives a link.
type LinkState struct {
	Member, Replaced bool
	Links            int64 // live links of the account
	Exists, Same     bool  // one of them has the key; it differs at most in its record's list of admins
}

// Admit reports whether the link must be stored. A retry stores it again.
func (s LinkState) Admit() (bool, error) {
	switch {
	case !s.Member:
		return false, conversation.NewError(conversation.NotMember, "you are not a member of this conversation")
	case s.Replaced:
		return false, conversation.NewError(conversation.ConvoReplaced, "the conversation was replaced; make a link to its successor")
	case s.Same:
		return true, nil
	case s.Exists:
		return false, conversation.NewError(conversation.IdempotencyConflict, "linkKey: belongs to another link")
	case s.Links >= conversation.MaxLinks:
		return false, conversation.NewError(conversation.QuotaExceeded, "an account can have at most %d links; turn one off first", conversation.MaxLinks)
	default:
		return true, nil
	}
}

// JoinState is what a store has when it receives a request.
type JoinState struct {
	Convo         string // "" unless the link is live
	Seq           int64  // of the conversation
	Member        bool   // the account is a member or an invitee
	BlocksCreator bool
	Open          bool  // the account has an open request
	Withdrawn     bool  // the account has withdrawn its request
	Requests      int64 // open ones, and those of erased accounts
}

// Admit reports whether the request must be stored. For a member or a retry, it returns false without an error.
func (s JoinState) Admit() (bool, error) {
	switch {
	case s.Convo == "":
		return false, conversation.ErrLinkNotFound
	case s.Member:
		return false, nil
	case s.BlocksCreator:
		return false, conversation.ErrCreatorBlocked
	case s.Open:
		return s.Withdrawn, nil
	case s.Requests >= conversation.MaxJoinRequests:
		return false, conversation.ErrLinkFull
	default:
		return true, nil
	}
}
