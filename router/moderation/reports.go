package moderation

import (
	"context"
	"fmt"
	"time"

	"catbird/conversation"
	"catbird/internal/mimi"
	"catbird/persistence"
)

// Report is a stored report with its decoded content. The admin API and the webhook use it.
type Report struct {
	persistence.Report
	// Decoded describes the newest version if that is proved, and is empty otherwise.
	Decoded
	// Versions has all versions of the message, newest first.
	Versions []Version `json:"versions"`
}

// AllFiles returns the files of all versions, in the order in which the admin API numbers them.
func (r Report) AllFiles() (files []mimi.File) {
	for _, v := range r.Versions {
		files = append(files, v.Files...)
	}
	return files
}

// FindReport returns a report, or InvalidRequest if there is none with this id.
func FindReport(ctx context.Context, store persistence.Reports, id string) (Report, error) {
	found, err := store.ListReports(ctx, persistence.ReportsQuery{ID: id, Limit: 1})
	if err != nil {
		return Report{}, err
	}
	if len(found) == 0 {
		return Report{}, conversation.NewError(conversation.InvalidRequest, "there is no report %s", id)
	}
	versions, err := versionsOf(found[0])
	return Report{Report: found[0], Decoded: Evidence{Content: found[0].Content}.decode(), Versions: versions}, err
}

// DeleteOldReports deletes the reports whose retention has ended.
func DeleteOldReports(ctx context.Context, store persistence.Reports) error {
	const batch = 100
	for {
		if n, err := store.DeleteReports(ctx, conversation.ReportRetention, batch); err != nil || n < batch {
			return err
		}
	}
}

// Courier sends each report to a webhook at least once. The store records which ones are due, so any
// node continues the work of one that has crashed.
type Courier struct {
	Store persistence.Reports
	// Post sends a value as JSON, with id as its Webhook-Id.
	Post func(ctx context.Context, id string, value any) error
	// Retry is the time between two attempts to send one report.
	Retry time.Duration
}

// Deliver sends the reports that are due, for about one [Interval]. It stops at the first failure.
func (c Courier) Deliver(ctx context.Context) error {
	for start := time.Now(); time.Since(start) < Interval; {
		id, err := c.Store.TakeUndeliveredReport(ctx, c.Retry)
		if err != nil || id == "" {
			return err
		}
		if err := c.deliver(ctx, id); err != nil {
			return fmt.Errorf("report %s: %w", id, err)
		}
	}
	return nil
}

func (c Courier) deliver(ctx context.Context, id string) error {
	report, err := FindReport(ctx, c.Store, id)
	if err != nil {
		return err
	}
	report.Content = nil // the decoded text and files already carry this content
	for i := range report.Versions {
		report.Versions[i].Content = nil
	}
	if err := c.Post(ctx, id, map[string]Report{"report": report}); err != nil {
		return err
	}
	return c.Store.MarkReportDelivered(ctx, id)
}
