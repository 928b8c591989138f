package conversation

import "time"

// NoticeKind says what a notice is about. A notice is a member's signed copy of a change that devices must
// learn of even if they cannot read its message.
type NoticeKind string

// The kinds of notices.
const (
	NoticeDeletion NoticeKind = "deletion"
	NoticeTimer    NoticeKind = "timer"
)

// The limits of notices.
const (
	MaxNotice      = 512 // bytes
	MaxNoticesPage = 1000
	// MaxTimerNotices is the number of timers that a conversation keeps of each member. They do not expire.
	MaxTimerNotices = 20
	// MaxLateNotices is the number of deletions that an account can store once it can no longer send a message.
	// Each makes all devices of the conversation read its notices.
	MaxLateNotices = 100
	// DeletionNoticeLife is a year, also a leap year.
	DeletionNoticeLife = 366 * 24 * time.Hour
)

// ErrTimerReplaced keeps those who were left out of a successor from changing the timer that it inherits.
var ErrTimerReplaced = NewError(ConvoReplaced, "the timer of a replaced conversation cannot change")

// ErrDeletionReplaced refuses a deletion above [MaxLateNotices].
var ErrDeletionReplaced = NewError(ConvoReplaced, "the conversation was replaced: delete in its successor")

// Validate returns an error unless the kind is known.
func (k NoticeKind) Validate() error {
	if k != NoticeDeletion && k != NoticeTimer {
		return NewError(InvalidRequest, "kind: must be %s or %s", NoticeDeletion, NoticeTimer)
	}
	return nil
}
