package catbird

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gorilla/websocket"
)

// The kinds of events.
const (
	EventReady       = "ready"       // everything that is stored from now on is sent
	EventMessage     = "message"     // a new entry of a conversation's log
	EventChanged     = "changed"     // the log has entries up to LastSeq that were not sent
	EventConvo       = "convo"       // members or other properties have changed, see GetConvos
	EventWelcome     = "welcome"     // the caller was added to a conversation, see GetWelcome
	EventRead        = "read"        // another device has read up to Seq
	EventEphemeral   = "ephemeral"   // a Payload from Sender that is not stored
	EventReconnect   = "reconnect"   // the connection closes after AfterMs
	EventHeartbeat   = "heartbeat"   // the connection is alive, see WithHeartbeat
	EventBookmark    = "bookmark"    // a device of the account has stored a bookmark, see WithBookmarks
	EventPreferences = "preferences" // the account has changed a preference such as mute, see WithPreferences
	EventLinks       = "links"       // the account's links or their requests have changed, see WithLinks
)

// Event is an event received from [Events]. Kind determines which fields are set.
type Event struct {
	Kind        string      `json:"-"`
	ConvoID     string      `json:"convoId"`
	Message     *EventEntry `json:"message"`
	LastSeq     int64       `json:"lastSeq"`
	Epoch       int64       `json:"epoch"`
	Seq         int64       `json:"seq"`
	Sender      string      `json:"sender"`
	Payload     Bytes       `json:"payload"`
	AfterMs     int64       `json:"afterMs"`
	HeartbeatMs int64       `json:"heartbeatMs"`
	SpreadMs    int64       `json:"spreadMs"`
	MembersOnly bool        `json:"membersOnly"`
	Calls       bool        `json:"calls"`
}

// EventEntry is a [Message] in an event. Ciphertext is nil if it exceeds 64 KiB; fetch it with
// GetMessages.
type EventEntry struct {
	Message
	Ciphertext *Bytes `json:"ciphertext"`
}

const (
	// After pingAfter without a frame, the client sends a ping. After eventTimeout, it gives up.
	pingAfter    = 7 * time.Second
	eventTimeout = 13 * time.Second
	// maxHeartbeat is the longest interval of heartbeats that replaces pings.
	maxHeartbeat   = 10 * time.Second
	controlTimeout = 5 * time.Second
	maxEvent       = 1 << 20 // bytes
)

// Events is a connection that receives the events of one caller. Only one goroutine may call
// Next.
type Events struct {
	ws   *websocket.Conn
	ping *time.Timer // runs only during Next
	// heartbeats is set if the server sends them often enough to make pings unnecessary.
	heartbeats bool
	calls      calls
}

// EventOption asks [Caller.OpenEvents] for more than the default events.
type EventOption string

// The options of [Caller.OpenEvents], which can be combined.
const (
	// WithHeartbeat adds an [EventHeartbeat] at the interval that HeartbeatMs of [EventReady] gives.
	WithHeartbeat EventOption = "heartbeat"
	// WithCalls enables [Events.UpdateRead] and [Events.SendEphemeral], which cost the server much less
	// than requests. They need a session, so they do not work with Config.ServiceTokens.
	WithCalls       EventOption = "calls"
	WithBookmarks   EventOption = "bookmarks"   // adds [EventBookmark]
	WithPreferences EventOption = "preferences" // adds [EventPreferences]
	WithLinks       EventOption = "links"       // adds [EventLinks]
)

// OpenEvents connects to one node. Everything that is stored after the first event,
// [EventReady], is sent, or announced by [EventChanged]. The caller closes the connection.
func (a *Caller) OpenEvents(ctx context.Context, options ...EventOption) (*Events, error) {
	query := url.Values{}
	for _, option := range options {
		query.Set(string(option), "true")
	}
	const endpoint = "subscribeEvents"
	node := a.c.cfg.BaseURLs[int(a.c.next.Add(1)-1)%len(a.c.cfg.BaseURLs)]
	var sess *session // nil if a service token authenticates the connection
	token := ""
	if !a.c.cfg.ServiceTokens {
		var err error
		if sess, err = a.c.session(ctx, a.did, node, 1); err != nil {
			return nil, err
		}
		token = sess.token
	}
	req, err := a.c.newHTTPRequest(ctx, &request{endpoint: endpoint, did: a.did, query: query}, node, token)
	if err != nil {
		return nil, err
	}
	dialer := websocket.Dialer{Subprotocols: []string{"xrpc.v1.json"}, Proxy: http.ProxyFromEnvironment, HandshakeTimeout: responseTimeout}
	if t, ok := a.c.http.Transport.(*http.Transport); ok {
		dialer.Proxy, dialer.NetDialContext, dialer.TLSClientConfig = t.Proxy, t.DialContext, t.TLSClientConfig
	}
	ws, resp, err := dialer.DialContext(ctx, "ws"+strings.TrimPrefix(req.URL.String(), "http"), req.Header)
	switch {
	case errors.Is(err, websocket.ErrBadHandshake) && resp != nil:
		body, _ := io.ReadAll(resp.Body) // package websocket has read at most 1 KiB
		err := decodeError(endpoint, resp, body)
		if sess != nil && isUnauthorized(err) {
			a.c.forget(a.did, sess)
		}
		return nil, err
	case err != nil:
		return nil, &ConnectionError{Endpoint: endpoint, Node: node, Err: withoutURL(err)}
	}
	return newEvents(ws), nil
}

func newEvents(ws *websocket.Conn) *Events {
	e := &Events{ws: ws, calls: calls{pending: map[int64]chan<- result{}, closed: make(chan struct{})}}
	e.ping = time.AfterFunc(pingAfter, func() {
		_ = ws.WriteControl(websocket.PingMessage, nil, time.Now().Add(controlTimeout)) // without a pong, Next times out
	})
	e.ping.Stop()
	ws.SetReadLimit(maxEvent)
	ws.SetPongHandler(func(string) error { return e.awaitFrame() })
	ws.SetPingHandler(func(data string) error {
		err := ws.WriteControl(websocket.PongMessage, []byte(data), time.Now().Add(controlTimeout))
		return errors.Join(err, e.awaitFrame())
	})
	return e
}

// awaitFrame starts the time in which the server must send something.
func (e *Events) awaitFrame() error {
	if !e.heartbeats {
		e.ping.Reset(pingAfter)
	}
	return e.ws.SetReadDeadline(time.Now().Add(eventTimeout))
}

// Next returns the next event. It notices a dead connection within 13 seconds. After an error, the
// connection is unusable.
func (e *Events) Next() (Event, error) {
	defer e.ping.Stop()
	for {
		event, outcome, err := e.receive()
		switch {
		case err != nil:
			e.calls.close()
			return Event{}, err
		case event.Kind == EventReady:
			e.heartbeats = event.HeartbeatMs > 0 && event.HeartbeatMs <= maxHeartbeat.Milliseconds()
			e.calls.offered.Store(event.Calls)
		case event.Kind == eventResult:
			e.calls.settle(outcome)
			continue
		}
		return event, nil
	}
}

// receive decodes the next frame.
func (e *Events) receive() (Event, result, error) {
	var frame struct {
		Payload struct {
			Type string `json:"$type"`
			Event
			result
		} `json:"payload"`
	}
	if err := e.awaitFrame(); err != nil {
		return Event{}, result{}, fmt.Errorf("receive an event: %w", err)
	}
	_, text, err := e.ws.ReadMessage()
	if err != nil {
		return Event{}, result{}, fmt.Errorf("receive an event: %w", err)
	}
	if err := decodeJSON(text, &frame); err != nil {
		return Event{}, result{}, fmt.Errorf("decode an event: %w", err)
	}
	event := frame.Payload.Event
	_, event.Kind, _ = strings.Cut(frame.Payload.Type, "#")
	return event, frame.Payload.result, nil
}

// Close closes the connection, and unblocks Next and the calls that wait for a result.
func (e *Events) Close() {
	_ = e.ws.Close() // it may already be closed
	e.calls.close()
}
