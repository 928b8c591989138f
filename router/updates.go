package router

import (
	"maps"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// MaxKnown limits the conversations that one getUpdates request may list, and those that the server examines for it.
	MaxKnown = 1000
	// Once a response of getUpdates has maxUpdatedMembers members, no further lists of members are added to it.
	maxUpdatedMembers = 10_000
)

// knownConvo has the fields of a convoView that can change, as a device has stored them.
type knownConvo struct {
	ConvoID        string `json:"convoId" xrpc:"required"`
	LastSeq        int64  `json:"lastSeq" xrpc:"required"`
	LastEntryAt    string `json:"lastEntryAt"`
	MembersTag     string `json:"membersTag"`
	UnreadCount    int64  `json:"unreadCount"`
	Replaces       string `json:"replaces"`
	TimerAt        string `json:"timerAt"`
	LateDeletionAt string `json:"lateDeletionAt"`
	ArchivedAt     string `json:"archivedAt"`
	Muted          bool   `json:"muted"`
	ExceptMentions bool   `json:"exceptMentions"`
}

// hasMembersOf reports whether the device has the members of v, so that the response can omit them. It is always false
// for an invitation or a replaced conversation, because a knownConvo has no field that shows these states.
func (k *knownConvo) hasMembersOf(v *persistence.ConvoView) bool {
	return k.MembersTag != "" && k.MembersTag == membersTag(v) && !v.Invited && v.ReplacedBy == ""
}

// matches compares the fields other than the members.
func (k *knownConvo) matches(v *persistence.ConvoView) bool {
	return k.LastSeq == v.LastSeq && k.UnreadCount == v.Unread && k.Replaces == v.Replaces && k.Muted == v.Muted &&
		k.ExceptMentions == v.ExceptMentions && namesTime(k.LastEntryAt, v.LastEntryAt) && namesTime(k.TimerAt, v.TimerAt) &&
		namesTime(k.LateDeletionAt, v.LateDeletionAt) && namesTime(k.ArchivedAt, v.ArchivedAt)
}

// namesTime reports whether text represents t. The empty text represents the zero time, which responses omit.
func namesTime(text string, t time.Time) bool {
	if text == "" {
		return t.IsZero()
	}
	named, err := time.Parse(time.RFC3339, text)
	return err == nil && named.Equal(t.Truncate(time.Millisecond))
}

type getUpdatesInput struct {
	DeviceID    string       `json:"deviceId"`
	CipherSuite string       `json:"cipherSuite"`
	Known       []knownConvo `json:"known"`
	Cursor      string       `json:"cursor"`
	Until       string       `json:"until"`
}

type logView struct {
	ConvoID string            `json:"convoId"`
	Page    getMessagesOutput `json:"page"`
}

type getUpdatesOutput struct {
	Conversations []convoView           `json:"conversations"`
	Logs          []logView             `json:"logs"`
	Unlisted      []string              `json:"unlisted"`
	Cursor        string                `json:"cursor,omitempty"`
	DeviceState   *getDeviceStateOutput `json:"deviceState,omitempty"`
}

// query returns the query, and the known conversations of its range by id.
func (in *getUpdatesInput) query(caller string) (q persistence.UpdatesQuery, known map[string]knownConvo, err error) {
	if err := conversation.CheckDeviceID(in.DeviceID); err != nil {
		return q, nil, err
	}
	if len(in.Known) > MaxKnown {
		return q, nil, conversation.NewError(conversation.InvalidRequest, "known: must have at most %d entries", MaxKnown)
	}
	if _, err := conversation.ParseConvoID(in.Cursor); err != nil && in.Cursor != "" {
		return q, nil, conversation.NewError(conversation.InvalidCursor, "cursor: was not returned by this service")
	}
	if _, err := conversation.ParseConvoID(in.Until); in.Until != "" && (err != nil || in.Until <= in.Cursor) {
		return q, nil, conversation.NewError(conversation.InvalidRequest, "until: must be a convoId that comes after cursor")
	}
	known = make(map[string]knownConvo, len(in.Known))
	for i := range in.Known {
		id, err := conversation.ParseConvoID(in.Known[i].ConvoID)
		if err != nil || in.Known[i].LastSeq < 0 {
			return q, nil, conversation.NewError(conversation.InvalidRequest, "known: each needs a convoId, and a lastSeq that is not negative")
		}
		if id > in.Cursor && (in.Until == "" || id <= in.Until) {
			known[id] = in.Known[i]
		}
	}
	q = persistence.UpdatesQuery{Caller: caller, After: in.Cursor, Until: in.Until, Limit: MaxKnown}
	for _, id := range slices.Sorted(maps.Keys(known)) {
		q.Positions = append(q.Positions, persistence.LogPosition{Convo: id, Seq: known[id].LastSeq})
	}
	if in.Cursor == "" {
		q.Device = &in.DeviceID
	}
	return q, known, nil
}

// getUpdates returns the conversations that differ from what a device has, with their new entries. The first page also
// has the state of the device. The server keeps nothing between two calls, so a lost response loses nothing.
func (rt *Router) getUpdates(r *request, in *getUpdatesInput) (out getUpdatesOutput, err error) {
	q, known, err := in.query(r.caller)
	if err != nil {
		return out, err
	}
	page, err := rt.config.Store.ReadUpdates(r.ctx, q)
	if err != nil {
		return out, err
	}
	full, err := rt.readWithMembers(r, &page, known)
	if err != nil {
		return out, err
	}
	out = getUpdatesOutput{Conversations: []convoView{}, Logs: []logView{}, Unlisted: []string{}, Cursor: page.Cursor}
	if page.Cursor == "" {
		out.Cursor = in.Until
	}
	var size int64
	for i := range page.Convos {
		v := &page.Convos[i]
		k := known[v.ID]
		isUsual := k.hasMembersOf(v)
		if !isUsual {
			v = full[v.ID]
		}
		if v == nil { // the conversation is hidden, or the caller has just left it
			continue
		}
		delete(known, v.ID)
		log, hasLog := page.Logs[v.ID]
		if isUsual && !hasLog && k.matches(v) {
			continue
		}
		size += int64(1024+len(v.Members)*memberSize) + responseSize(log.Messages)
		out.Conversations = append(out.Conversations, viewConvo(*v, r.caller))
		if hasLog {
			out.Logs = append(out.Logs, logView{v.ID, viewPage(v.ID, log)})
		}
	}
	for _, p := range q.Positions {
		if _, ok := known[p.Convo]; ok && (out.Cursor == "" || p.Convo <= out.Cursor) {
			out.Unlisted = append(out.Unlisted, p.Convo)
		}
	}
	if err := rt.inFlight.reserve(r, size); err != nil || q.Device == nil {
		return out, err
	}
	state, err := rt.deviceState(r, &getDeviceStateInput{in.DeviceID, in.CipherSuite}, &page.Device)
	out.DeviceState = &state
	return out, err
}

// readWithMembers reads the page's conversations whose members the device lacks, and returns them by id. It ends the
// page early if they have too many members.
func (rt *Router) readWithMembers(r *request, page *persistence.UpdatesPage, known map[string]knownConvo) (map[string]*persistence.ConvoView, error) {
	var ids []string
	for i := range page.Convos {
		if k := known[page.Convos[i].ID]; !k.hasMembersOf(&page.Convos[i]) {
			ids = append(ids, page.Convos[i].ID)
		}
	}
	full, members := map[string]*persistence.ConvoView{}, 0
	for chunk := range slices.Chunk(ids, conversation.MaxPage) {
		found, err := rt.config.Store.Convos(r.ctx, persistence.ConvosQuery{Caller: r.caller, IDs: chunk})
		if err != nil {
			return nil, err
		}
		for i := range found.Convos {
			full[found.Convos[i].ID] = &found.Convos[i]
			members += len(found.Convos[i].Members)
		}
		if last := chunk[len(chunk)-1]; members >= maxUpdatedMembers && last != ids[len(ids)-1] {
			page.EndAt(last)
			break
		}
	}
	return full, nil
}
