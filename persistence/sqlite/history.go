package sqlite

const (
	deleteExpiredHistoryRequests = `DELETE FROM catbird_history_requests WHERE (account, did, requester) IN (
		SELECT account, did, requester FROM catbird_history_requests WHERE expires_at <= @now ORDER BY expires_at LIMIT @limit)`
)
