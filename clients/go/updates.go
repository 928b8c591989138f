package catbird

import (
	"context"
	"time"
)

// KnownConvo has the fields of a [Convo] that can change, as a device has stored them.
type KnownConvo struct {
	ConvoID        string     `json:"convoId"`
	LastSeq        int64      `json:"lastSeq"`
	LastEntryAt    *time.Time `json:"lastEntryAt,omitempty"`
	MembersTag     string     `json:"membersTag,omitempty"`
	UnreadCount    int64      `json:"unreadCount,omitempty"`
	Replaces       string     `json:"replaces,omitempty"`
	TimerAt        *time.Time `json:"timerAt,omitempty"`
	LateDeletionAt *time.Time `json:"lateDeletionAt,omitempty"`
	ArchivedAt     *time.Time `json:"archivedAt,omitempty"`
	Muted          bool       `json:"muted,omitempty"`
	ExceptMentions bool       `json:"exceptMentions,omitempty"`
}

// GetUpdates asks about the conversations whose ids are after Cursor and up to Until. Both may be empty.
type GetUpdates struct {
	Known  []KnownConvo `json:"known,omitempty"` // at most 1,000
	Cursor string       `json:"cursor,omitempty"`
	Until  string       `json:"until,omitempty"`
}

// Updates is a page of what has changed for a device.
type Updates struct {
	// Conversations are the new and the changed conversations. Members may be omitted if the request had the current
	// MembersTag.
	Conversations []Convo `json:"conversations"`
	Logs          []Log   `json:"logs"`
	// Unlisted are the known conversations that GetConvos no longer lists.
	Unlisted    []string     `json:"unlisted"`
	Cursor      string       `json:"cursor"`      // "" on the last page
	DeviceState *DeviceState `json:"deviceState"` // only on the first page
}

// Log has the new entries of a known conversation. Its page starts with the entry at the known LastSeq.
type Log struct {
	ConvoID string   `json:"convoId"`
	Page    Messages `json:"page"`
}

// GetUpdates returns what a device needs after it has subscribed. It changes nothing.
func (a *Caller) GetUpdates(ctx context.Context, in GetUpdates) (out Updates, err error) {
	body := struct {
		GetUpdates
		DeviceID string `json:"deviceId,omitempty"`
	}{in, a.c.cfg.DeviceID}
	err = a.c.do(ctx, request{endpoint: "getUpdates", did: a.did, body: body, idempotent: true}, &out)
	return out, err
}
