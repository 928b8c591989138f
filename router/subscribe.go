package router

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"catbird/conversation"
	"catbird/events"
	"catbird/router/auth"
	"catbird/router/xrpc"
)

const (
	// eventProtocol is the WebSocket subprotocol: text frames with JSON, as in proposal 0015
	// of the AT Protocol.
	eventProtocol = "xrpc.v1.json"
	// bearerProtocol is the prefix of a second subprotocol that browsers send, because they
	// cannot set the Authorization header of a WebSocket.
	bearerProtocol = "bearer."

	// pingInterval is shorter than the idle timeouts of common proxies, 30 to 60 s.
	pingInterval = 25 * time.Second
	pongTimeout  = 2*pingInterval + 10*time.Second
	// heartbeatInterval is the time between heartbeat events, for browsers, which cannot see pings.
	heartbeatInterval = 10 * time.Second
	// eventTimeout is how long a client may take to receive queued events.
	eventTimeout = 10 * time.Second
	closeTimeout = time.Second
	// maxConnectionAge is how long a connection lasts. The client then reconnects, with a
	// new token and perhaps to another node.
	maxConnectionAge = time.Hour
	// maxClientFrame limits what clients send. The largest call fits.
	maxClientFrame = 8 << 10
)

type subscribeEventsInput struct {
	Heartbeat   bool `json:"heartbeat"`
	Devices     bool `json:"devices"`
	Bookmarks   bool `json:"bookmarks"`
	Preferences bool `json:"preferences"`
	Links       bool `json:"links"`
	Calls       bool `json:"calls"`
}

var upgrader = websocket.Upgrader{
	Subprotocols:    []string{eventProtocol},
	ReadBufferSize:  512,
	WriteBufferPool: &sync.Pool{}, // events are written without this buffer
	// Browsers do not send tokens automatically, so any website may connect.
	CheckOrigin: func(*http.Request) bool { return true },
	Error:       func(http.ResponseWriter, *http.Request, int, error) {}, // respondError writes the response
}

// subscribeEvents turns the request into a WebSocket that receives the events of the caller.
// The connection continues after the request has ended.
func (rt *Router) subscribeEvents(r *request, in *subscribeEventsInput) error {
	if !websocket.IsWebSocketUpgrade(r.http) {
		return conversation.NewError(conversation.InvalidRequest, "subscribeEvents needs a WebSocket")
	}
	s, err := rt.config.Events.Subscribe(r.ctx, r.caller, sessionOf(r.token))
	if err != nil {
		return err
	}
	check, err := rt.watchSession(r)   // from here on, the hub notices when the session ends
	err = cmp.Or(err, rt.checkGate(r)) // or the account is banned
	if err != nil {
		s.Close()
		return err
	}
	if in.Devices {
		s.Watch(events.Devices)
	}
	if in.Bookmarks {
		s.Watch(events.Bookmark)
	}
	if in.Links {
		s.Watch(events.Links)
	}
	if in.Preferences {
		s.Watch(events.Preferences)
	}
	var caller auth.Caller                       // zero if the connection takes no calls
	if in.Calls && auth.IsAccessToken(r.token) { // a service token is valid for only one method
		caller = auth.Caller{DID: r.caller, Device: r.device}
		s.AcceptCalls()
	}
	ws, err := upgrader.Upgrade(r.writer, r.http, http.Header{headerRequestID: {r.tracing.id}})
	if err != nil {
		s.Close()
		return conversation.NewError(conversation.InvalidRequest, "%s", err.Error())
	}
	r.status, r.written = http.StatusSwitchingProtocols, true
	go rt.serveSubscription(ws, s, rt.watchStatus(r, check), in.Heartbeat, caller) // return, so that net/http frees the request's buffers
	return nil
}

// serveSubscription serves a connection until it ends. It executes the client's calls for
// caller, or ignores them if caller is zero.
func (rt *Router) serveSubscription(ws *websocket.Conn, s *events.Subscription, checkSession func(context.Context) error, heartbeat bool, caller auth.Caller) {
	defer s.Close()
	var calls sync.WaitGroup
	defer calls.Wait() // a node that stops waits for its subscriptions before it closes the store
	defer ws.Close()
	ws.SetReadLimit(maxClientFrame)
	alive := func(string) error { return ws.SetReadDeadline(time.Now().Add(pongTimeout)) }
	ws.SetPongHandler(alive)
	_ = alive("") // a closed connection fails below
	var ping *time.Timer
	opened := time.Now()
	ping = time.AfterFunc(maxConnectionAge, func() {
		ctx, cancel := context.WithTimeout(context.Background(), eventTimeout)
		defer cancel()
		switch {
		case conversation.CodeOf(checkSession(ctx)) == conversation.ExpiredToken:
			s.Reconnect(0)
		case time.Since(opened) > maxConnectionAge:
			s.Reconnect(pingInterval)
		case ws.WriteControl(websocket.PingMessage, nil, time.Now().Add(eventTimeout)) == nil:
			ping.Reset(rt.config.Events.Align(pingInterval))
		}
	})
	ping.Reset(rt.config.Events.Align(pingInterval)) // armed after the assignment, because the callback uses ping
	defer ping.Stop()
	if heartbeat {
		s.StartWithHeartbeat(eventConn{ws}, heartbeatInterval)
	} else {
		s.Start(eventConn{ws})
	}
	for {
		_, frame, err := ws.NextReader()
		if err != nil || caller.DID != "" && rt.startCall(s, caller, frame, &calls) != nil {
			return
		}
	}
}

// sessionOf returns the name under which the hub ends the subscriptions of a token.
func sessionOf(token string) []byte {
	if !auth.IsAccessToken(token) {
		return []byte(events.ServiceTokens)
	}
	hash := sha256.Sum256([]byte(token))
	return hash[:]
}

// watchSession checks the request's token against the store. It returns a function that repeats the
// check, in case a notification is lost. Both return ExpiredToken for an access token that has
// expired or was deleted, and for a revoked service token.
func (rt *Router) watchSession(r *request) (check func(context.Context) error, err error) {
	verifier, token, caller := rt.config.Verifier, r.token, r.caller
	origin, err := verifier.Origin(r.ctx, token)
	if err != nil {
		return nil, err
	}
	if auth.IsAccessToken(token) {
		return func(ctx context.Context) error {
			_, err := verifier.Verify(ctx, token, Prefix+"subscribeEvents", nil)
			return err
		}, nil
	}
	check = func(ctx context.Context) error { return verifier.CheckRevocation(ctx, caller, origin) }
	return check, check(r.ctx)
}

// eventConn is the [events.Conn] of a WebSocket. It writes frames that are encoded once for
// all subscribers directly to the network connection. This is safe alongside the control frames
// of package websocket, because both write whole frames with one call.
type eventConn struct{ ws *websocket.Conn }

// Write implements [events.Conn].
func (c eventConn) Write(frames [][]byte) error {
	data := frames[0]
	if len(frames) > 1 {
		b := buffers.Get().(*bytes.Buffer)
		defer putBuffer(b)
		for _, f := range frames {
			b.Write(f)
		}
		data = b.Bytes()
	}
	conn := c.ws.NetConn()
	if err := conn.SetWriteDeadline(time.Now().Add(eventTimeout)); err != nil {
		return fmt.Errorf("writing events: %w", err)
	}
	if _, err := conn.Write(data); err != nil {
		return fmt.Errorf("writing events: %w", err)
	}
	return nil
}

// Close implements [events.Conn]. It asks the client to reconnect to another node.
func (c eventConn) Close() {
	_ = c.ws.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseServiceRestart, ""), time.Now().Add(closeTimeout))
	_ = c.ws.Close() // the client may have closed it
}

type sendEphemeralInput struct {
	ConvoID string     `json:"convoId" xrpc:"required"`
	Payload xrpc.Bytes `json:"payload" xrpc:"required"`
}

type sendEphemeralOutput struct{}

const (
	// MaxEphemeral is the maximum size of a payload of sendEphemeral, in bytes.
	MaxEphemeral = 4 << 10
	// An account may send ephemeralRate payloads per second, in bursts of ephemeralBurst.
	ephemeralRate  = 5
	ephemeralBurst = 20
)

// sendEphemeral sends a payload to connected members, such as a typing indicator.
// It is not stored.
func (rt *Router) sendEphemeral(r *request, in *sendEphemeralInput) (sendEphemeralOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return sendEphemeralOutput{}, err
	}
	if len(in.Payload) > MaxEphemeral {
		return sendEphemeralOutput{}, conversation.NewError(conversation.MessageTooLarge, "payload: more than %d bytes", MaxEphemeral)
	}
	if quota := rt.ephemeralLimiter.Take(conversation.Account(r.caller)); !quota.OK {
		return sendEphemeralOutput{}, rateLimitError(quota)
	}
	hub := rt.config.Events
	if r.isCall && hub.RelayEphemeral(r.ctx, convo, r.caller, 0, in.Payload) {
		return sendEphemeralOutput{}, nil
	}
	epoch, err := rt.config.Dispatcher.Epoch(r.ctx, convo, r.caller) // checks membership
	if err != nil || hub.RelayEphemeral(r.ctx, convo, r.caller, epoch, in.Payload) {
		return sendEphemeralOutput{}, err
	}
	return sendEphemeralOutput{}, hub.SendEphemeral(r.ctx, convo, r.caller, in.Payload)
}

// protocolToken returns the token that a browser sends as a subprotocol, "" if there is none.
func protocolToken(h http.Header) string {
	for _, header := range h["Sec-Websocket-Protocol"] {
		for protocol := range strings.SplitSeq(header, ",") {
			if token, ok := strings.CutPrefix(strings.TrimSpace(protocol), bearerProtocol); ok {
				return token
			}
		}
	}
	return ""
}

// frame is the envelope of an event.
type frame struct {
	Type    string `json:"$type"` // "message" for every kind of event
	Payload any    `json:"payload"`
}

// The payloads of events. Their $type is the name of the event after a #.
type (
	eventType  string
	readyEvent struct {
		Type        eventType  `json:"$type"`
		HeartbeatMs int64      `json:"heartbeatMs,omitempty"`
		Calls       bool       `json:"calls,omitempty"`
		SpreadMs    int64      `json:"spreadMs,omitempty"`
		ServerTime  *xrpc.Time `json:"serverTime,omitempty"`
	}
	heartbeatEvent struct { // also for devices and links
		Type eventType `json:"$type"`
	}
	messageEvent struct {
		Type    eventType    `json:"$type"`
		ConvoID string       `json:"convoId"`
		Message eventMessage `json:"message"`
	}
	changedEvent struct {
		Type    eventType `json:"$type"`
		ConvoID string    `json:"convoId"`
		LastSeq int64     `json:"lastSeq"`
		Epoch   int64     `json:"epoch"`
	}
	convoEvent struct {
		Type        eventType `json:"$type"`
		ConvoID     string    `json:"convoId"`
		MembersOnly bool      `json:"membersOnly,omitempty"`
	}
	accountEvent struct { // for welcomes, bookmarks and preferences
		Type    eventType `json:"$type"`
		ConvoID string    `json:"convoId"`
	}
	readEvent struct {
		Type    eventType `json:"$type"`
		ConvoID string    `json:"convoId"`
		Seq     int64     `json:"seq"`
	}
	ephemeralEvent struct {
		Type    eventType        `json:"$type"`
		ConvoID string           `json:"convoId"`
		Sender  string           `json:"sender"`
		Payload xrpc.BytesObject `json:"payload"`
	}
	resultEvent struct {
		Type   eventType `json:"$type"`
		ID     int64     `json:"id"`
		Status int64     `json:"status"`
		Error  string    `json:"error,omitempty"`
		Detail string    `json:"detail,omitempty"`
	}
	reconnectEvent struct {
		Type    eventType `json:"$type"`
		AfterMs int64     `json:"afterMs"`
	}
)

// eventMessage is a messageView whose ciphertext is missing if it is large.
type eventMessage struct {
	ID          string            `json:"id"`
	ConvoID     string            `json:"convoId"`
	Sender      string            `json:"sender"`
	Ciphertext  *xrpc.BytesObject `json:"ciphertext,omitempty"`
	Epoch       int64             `json:"epoch"`
	Seq         int64             `json:"seq"`
	MessageType conversation.Kind `json:"messageType"`
	CreatedAt   xrpc.Time         `json:"createdAt"`
	EmbedType   string            `json:"embedType,omitempty"`
	EmbedURI    string            `json:"embedUri,omitempty"`
	Silent      bool              `json:"silent,omitempty"`
}

// EncodeEvent returns the WebSocket frame of an event.
func EncodeEvent(e events.Event) []byte {
	b := buffers.Get().(*bytes.Buffer)
	defer putBuffer(b)
	if err := encode(b, frame{"message", eventPayload(e)}); err != nil {
		panic("router: cannot encode an event: " + err.Error()) // impossible: the structs have only plain fields
	}
	return textFrame(b.Bytes())
}

func eventPayload(e events.Event) any {
	name := eventType(Prefix + "subscribeEvents#" + string(e.Kind))
	switch e.Kind {
	case events.Message:
		return messageEvent{name, e.Convo, viewEventMessage(e)}
	case events.Changed:
		return changedEvent{name, e.Convo, e.Seq, e.Epoch}
	case events.Convo:
		return convoEvent{name, e.Convo, e.MembersOnly}
	case events.Welcome, events.Bookmark, events.Preferences:
		return accountEvent{name, e.Convo}
	case events.Read:
		return readEvent{name, e.Convo, e.Seq}
	case events.Ephemeral:
		return ephemeralEvent{name, e.Convo, e.Sender, xrpc.NewBytesObject(e.Payload)}
	case events.Result:
		return viewResult(name, e.Outcome)
	case events.Reconnect:
		return reconnectEvent{name, e.After.Milliseconds()}
	case events.Heartbeat, events.Devices, events.Links:
		return heartbeatEvent{name}
	default:
		return readyEvent{name, e.After.Milliseconds(), e.Calls, e.Spread.Milliseconds(), viewKnownTime(e.Now)}
	}
}

func viewEventMessage(e events.Event) eventMessage {
	r := e.Row
	m := eventMessage{
		ID: r.ID, ConvoID: e.Convo, Sender: r.Sender, Epoch: r.Epoch, Seq: r.Seq,
		MessageType: cmp.Or(r.Kind, conversation.KindApp), CreatedAt: viewTime(r.At), EmbedType: r.EmbedType, EmbedURI: r.EmbedURI,
		Silent: r.Silent,
	}
	if !e.Large {
		ciphertext := xrpc.NewBytesObject(r.Ciphertext)
		m.Ciphertext = &ciphertext
	}
	return m
}

// textFrame returns the frame of a server's text message (RFC 6455 section 5.2).
func textFrame(text []byte) []byte {
	const finalText = 0x81
	f := append(make([]byte, 0, len(text)+10), finalText)
	switch n := len(text); {
	case n < 126:
		f = append(f, byte(n))
	case n < 1<<16:
		f = binary.BigEndian.AppendUint16(append(f, 126), uint16(n))
	default:
		f = binary.BigEndian.AppendUint64(append(f, 127), uint64(n))
	}
	return append(f, text...)
}
