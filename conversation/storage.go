package conversation

// ReasonStorageFull is the reason of a QuotaExceeded that concerns the server's storage, and not the caller's account.
const ReasonStorageFull = "StorageFull"

// NewStorageFullError returns the refusal of new data by a server that has no room for it. Its code is QuotaExceeded,
// because released clients retry every code that they do not know. Apps rely on the start of the message.
func NewStorageFullError(detail string) *Error {
	return &Error{Code: QuotaExceeded, Reason: ReasonStorageFull, Message: "the server's storage is full: " + detail}
}
