package conversation

import "time"

// Limits of reports. A report can be as large as a message, so that padding protects no sender.
const (
	MaxReportReason    = 2000 // characters
	MaxReportVersions  = 100  // of the message in one report
	MaxOpenReports     = 100  // by one account
	MaxOpenReportBytes = 64 << 20
	ReportRetention    = 90 * 24 * time.Hour // from when the report is closed
)
