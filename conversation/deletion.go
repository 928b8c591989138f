package conversation

import "time"

// MaxDeletions is the number of messages that one request can delete.
const MaxDeletions = 100

// KeptForever is the end of a retention that has no limit.
var KeptForever = time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC)

// maxExpiresIn keeps the expiry of a message within the range of time.Duration.
const maxExpiresIn = 100 * 365 * 24 * 60 * 60

// Refusals of a deletion.
var (
	ErrNotAuthor    = NewError(NotAuthorized, "only the sender or an admin can delete a message")
	ErrNotDeletable = NewError(NotAuthorized, "commits and proposals cannot be deleted")
)

// checkOptions validates the fields that only application messages have.
func (c Send) checkOptions() error {
	switch {
	case c.ExpiresIn < 0:
		return NewError(InvalidRequest, "expiresIn: must be at least 1")
	case (c.Silent || c.ExpiresIn > 0) && IsProposal(c.Ciphertext):
		return NewError(InvalidRequest, "ciphertext: is an MLS proposal, which cannot be silent or expire")
	}
	return nil
}

// applyOptions makes a row silent or disappearing. The row has the expiry of the normal retention.
func (c Send) applyOptions(row *Row, r *Request) {
	if !c.Silent && c.ExpiresIn == 0 {
		return
	}
	row.Silent = c.Silent
	if r.Keyed() {
		row.Digest = r.BodyDigest()
	}
	keptUntil := row.Expires
	if keptUntil.IsZero() {
		keptUntil = KeptForever
	}
	expires := row.At.Add(time.Duration(min(c.ExpiresIn, maxExpiresIn)) * time.Second)
	if c.ExpiresIn > 0 && expires.Before(keptUntil) {
		row.Expires, row.KeptUntil = expires, keptUntil
	}
}
