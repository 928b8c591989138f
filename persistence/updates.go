package persistence

import (
	"context"
	"slices"
)

// Updates reads the data for getUpdates, the request that an app makes when it opens.
type Updates interface {
	// ReadUpdates returns a range of the caller's active conversations, with the new entries of their logs.
	ReadUpdates(ctx context.Context, q UpdatesQuery) (UpdatesPage, error)
}

// The limits of an [UpdatesPage].
const (
	// MaxUpdatedBytes is the total size of entries at which a page ends. An entry's size is the length of its ciphertext
	// plus UpdatedEntrySize.
	MaxUpdatedBytes  = 1 << 20
	UpdatedEntrySize = 256
	// MaxUpdatedCiphertext is the size of the largest ciphertext in a page. A log's entries end before a larger one.
	MaxUpdatedCiphertext = 16 << 10
)

// UpdatesQuery selects the conversations whose ids are after After and up to Until, in the order of their bytes.
type UpdatesQuery struct {
	Caller       string
	After, Until string // an empty Until sets no end
	Limit        int    // the maximum number of conversations
	// Positions has the device's last entry of each log. The positions must be in the range, ordered by conversation id.
	Positions []LogPosition
	// Device is the device whose records are read, or nil.
	Device *string
}

// LogPosition is an entry of a conversation's log.
type LogPosition struct {
	Convo string
	Seq   int64
}

// DeviceRecords has the results of DeviceSummary, DeviceDetails and ListKeyPackages.
type DeviceRecords struct {
	Summary     DeviceSummary
	Devices     []DeviceDetails
	KeyPackages []KeyPackage
}

// DeviceReader is the part of a store that has the [DeviceRecords].
type DeviceReader interface {
	Summaries
	Devices
}

// ReadDeviceRecords reads the records of a device one after another.
func ReadDeviceRecords(ctx context.Context, s DeviceReader, did, device string) (d DeviceRecords, err error) {
	if d.Summary, err = s.DeviceSummary(ctx, did, device); err != nil {
		return d, err
	}
	if d.Devices, err = s.DeviceDetails(ctx, did); err != nil {
		return d, err
	}
	d.KeyPackages, err = s.ListKeyPackages(ctx, did, device)
	return d, err
}

// UpdatesPage is the result of an [UpdatesQuery].
type UpdatesPage struct {
	// Convos are ordered by id, and have no Members. If a view has no RosterState, only its ID is valid, and the
	// conversation may be hidden from the caller. Read such a conversation with the store's method Convos.
	Convos []ConvoView
	// Logs has a page, including tombstones, for each log with entries after the device's position. The page starts with
	// the entry at that position, and has no Unread. A store omits the page unless the caller has accepted the
	// conversation, and has been a member since that entry.
	Logs map[string]MessagesPage
	// Cursor is the id at which the page ends, or "" if the page covers the whole range.
	Cursor string
	Device DeviceRecords

	size int
	cut  string // the last conversation whose page was ended by an oversized entry
}

// AddEntry adds the next entry of a log. period is the part of the log that the caller may read. AddEntry reports
// whether the page accepts more entries of this log. For an entry that is too large to read, pass a nil Ciphertext.
func (p *UpdatesPage) AddEntry(convo string, period Period, m *Message) bool {
	if p.size += len(m.Ciphertext) + UpdatedEntrySize; p.IsFull() {
		p.EndAt(convo)
	}
	if !m.Deleted && (m.Ciphertext == nil || len(m.Ciphertext) > MaxUpdatedCiphertext) {
		p.cut = convo
	}
	if p.cut == convo {
		return false
	}
	if p.Logs == nil {
		p.Logs = map[string]MessagesPage{}
	}
	page := p.Logs[convo]
	if page.Periods == nil {
		page = MessagesPage{LastSeq: period.To, Periods: []Period{period}}
	}
	page.Messages, page.More = append(page.Messages, *m), m.Seq < period.To
	p.Logs[convo] = page
	return !p.IsFull()
}

// IsFull reports whether the page has room for no further entry.
func (p *UpdatesPage) IsFull() bool { return p.size >= MaxUpdatedBytes }

// EndAt leaves the conversations after convo to the next page.
func (p *UpdatesPage) EndAt(convo string) {
	if p.Cursor == "" || convo < p.Cursor {
		p.Cursor = convo
		p.Convos = slices.DeleteFunc(p.Convos, func(v ConvoView) bool { return v.ID > convo })
	}
}
