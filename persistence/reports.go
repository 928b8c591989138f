package persistence

import (
	"context"
	"time"

	"catbird/conversation"
)

// Reports stores the messages that members have reported. A report does not depend on its message or
// its conversation, and expires [conversation.ReportRetention] after it is closed.
type Reports interface {
	// ReportTag returns the report tag of a row of the log or of its tombstone, or nil.
	ReportTag(ctx context.Context, convo, messageID string) ([]byte, error)
	// AddReport stores a report, unless one has its ID. It returns QuotaExceeded if the reporter has too
	// many open ones. The store sets CreatedAt.
	AddReport(ctx context.Context, r Report) error
	// FindKeptUpload returns an upload that an open report keeps, or UploadNotFound.
	FindKeptUpload(ctx context.Context, report, id string) (Upload, error)
	// ListReports returns reports, oldest first.
	ListReports(ctx context.Context, q ReportsQuery) ([]Report, error)
	// CloseReport closes a report, unless it is closed or does not exist.
	CloseReport(ctx context.Context, id, note string) error
	// TakeUndeliveredReport returns the ID of a report that the webhook has not received, or "". No
	// node gets the same report again until retry has passed.
	TakeUndeliveredReport(ctx context.Context, retry time.Duration) (id string, err error)
	// MarkReportDelivered records that the webhook has received a report.
	MarkReportDelivered(ctx context.Context, id string) error
	// DeleteReports deletes up to limit reports that were closed at least age ago, and returns their number.
	DeleteReports(ctx context.Context, age time.Duration, limit int) (int, error)
}

// Report is a message that a member has revealed. The server has verified Content, which may be empty.
type Report struct {
	ID        string     `json:"id"`
	Reporter  string     `json:"reporter"`
	Sender    string     `json:"sender"`
	Convo     string     `json:"convoId"`
	Seq       int64      `json:"seq"`
	SentAt    time.Time  `json:"sentAt"`
	Reason    string     `json:"reason"`
	CreatedAt time.Time  `json:"createdAt"`
	ClosedAt  *time.Time `json:"closedAt,omitempty"`
	Note      string     `json:"note,omitempty"` // by the operator who closed it
	Content   []byte     `json:"content,omitempty"`
	// Unproven means that the server could not verify some version of the message.
	Unproven bool `json:"unproven,omitempty"`
	// Versions encodes the versions of the message other than Content.
	Versions []byte `json:"-"`
	// Uploads are the ids of the message's files, for AddReport. Those that any message still has stay
	// until the report is closed, also if their owner is erased.
	Uploads []string `json:"-" db:"-"`
}

// ReportsQuery selects reports.
type ReportsQuery struct {
	// ID selects one report, open or closed. Only then does the result have its Content and Versions.
	ID string
	// Closed includes closed reports.
	Closed bool
	// AfterTime and AfterID are those of the last report of the previous page.
	AfterTime time.Time
	AfterID   string
	Limit     int
}

// OpenReports describes the open reports by one account.
type OpenReports struct {
	Count, Bytes int64
	Repeated     bool // the new report is already stored
}

// Check returns QuotaExceeded unless r fits or is already stored.
func (o OpenReports) Check(r Report) error {
	if o.Repeated || o.Count < conversation.MaxOpenReports && o.Bytes+int64(len(r.Content)+len(r.Versions)) <= conversation.MaxOpenReportBytes {
		return nil
	}
	return conversation.NewError(conversation.QuotaExceeded, "an account can have %d open reports with %d MiB; try again when the operator has closed some",
		conversation.MaxOpenReports, conversation.MaxOpenReportBytes>>20)
}
