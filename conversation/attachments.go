package conversation

import (
	"slices"
	"time"
)

// checkAttachments validates the attachments of a message. Whether they exist is up to the store.
func (c Send) checkAttachments() error {
	switch {
	case len(c.Attachments) == 0:
		return nil
	case len(c.Attachments) > MaxAttachments:
		return NewError(InvalidRequest, "attachments: must have at most %d ids", MaxAttachments)
	case IsProposal(c.Ciphertext):
		return NewError(InvalidRequest, "ciphertext: is an MLS proposal, which cannot have attachments")
	case slices.ContainsFunc(c.Attachments, func(id string) bool { return !IsUploadID(id) }):
		return ErrUploadNotFound
	default:
		return nil
	}
}

// attach gives a row the attachments of its message.
func (c Send) attach(row *Row, r *Request) {
	if len(c.Attachments) == 0 {
		return
	}
	row.Attachments = slices.Compact(slices.Sorted(slices.Values(c.Attachments)))
	if r.Keyed() {
		row.Digest = r.BodyDigest()
	}
}

// AttachmentsExpire returns when the row stops keeping its attachments.
func (r *Row) AttachmentsExpire() time.Time {
	if r.Expires.IsZero() {
		return KeptForever
	}
	return r.Expires
}

// RowWithAttachments returns the batch's row if it has attachments, and otherwise nil. Such a row is
// refusable, so the batch has no other.
func (b *WriteBatch) RowWithAttachments() *Row {
	if len(b.Rows) == 1 && len(b.Rows[0].Attachments) > 0 {
		return &b.Rows[0]
	}
	return nil
}
