package catbird

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"catbird/conversation"
)

const (
	// maxSessions is the maximum number of sessions that a Client keeps.
	maxSessions = 1 << 16
	// A session is replaced renewBefore its expiry, but is used for at least minSessionUse in case
	// the local clock is wrong.
	renewBefore   = 5 * time.Minute
	minSessionUse = time.Minute
	// maxIssuerLag is how far the clock of the tokens' issuer may be behind the server's. After a revocation, its new
	// tokens are refused for that long.
	maxIssuerLag = 5 * time.Second
)

// session is the session of one DID. Its creation may still be in progress.
type session struct {
	created chan struct{} // closed when the fields below are set
	token   string
	renewAt time.Time     // when to replace it
	offset  time.Duration // the server's clock minus the local one
	err     error
}

// usable reports whether requests can use the session or wait for it.
func (s *session) usable() bool {
	select {
	case <-s.created:
		return s.err == nil && time.Now().Before(s.renewAt)
	default:
		return true
	}
}

// session returns the session of did. If there is none, it sends one request to create one,
// and concurrent calls wait for the result.
func (c *Client) session(ctx context.Context, did, node string, attempt int) (*session, error) {
	c.mu.Lock()
	s := c.sessions[did]
	create := s == nil || !s.usable()
	if create {
		s = &session{created: make(chan struct{})}
		if len(c.sessions) >= maxSessions {
			for other := range c.sessions { // evict an arbitrary session; its next request recreates it
				delete(c.sessions, other)
				break
			}
		}
		c.sessions[did] = s
	}
	c.mu.Unlock()
	if create {
		s.err = c.createSession(ctx, s, did, node, attempt)
		close(s.created)
	}
	select {
	case <-s.created:
		return s, s.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (c *Client) createSession(ctx context.Context, s *session, did, node string, attempt int) (err error) {
	var out struct {
		AccessToken string    `json:"accessToken"`
		ExpiresAt   time.Time `json:"expiresAt"`
		ServerTime  time.Time `json:"serverTime"`
	}
	r := request{endpoint: "createSession", did: did, body: c.device(), idempotent: true}
	if r.payload, err = json.Marshal(r.body); err != nil {
		return err
	}
	err = c.attempt(ctx, &r, node, attempt, "", &out)
	for lag := time.Duration(0); lag < maxIssuerLag && c.cfg.Attempts > 1 && NameOf(err) == conversation.ExpiredToken; lag += time.Second {
		if sleep(ctx, time.Second) != nil {
			break
		}
		err = c.attempt(ctx, &r, node, attempt, "", &out)
	}
	if !out.ServerTime.IsZero() {
		s.offset = time.Until(out.ServerTime)
	}
	s.token, s.renewAt = out.AccessToken, time.Now().Add(max(time.Until(out.ExpiresAt)-s.offset-renewBefore, minSessionUse))
	return err
}

// ServerTime estimates the current time on the server from the caller's session. It makes one
// attempt to create the session if there is none.
func (a *Caller) ServerTime(ctx context.Context) (time.Time, error) {
	node := a.c.cfg.BaseURLs[int(a.c.next.Add(1)-1)%len(a.c.cfg.BaseURLs)]
	s, err := a.c.session(ctx, a.did, node, 1)
	if err != nil {
		return time.Time{}, err
	}
	return time.Now().Add(s.offset), nil
}

// forget removes s, unless it was replaced already.
func (c *Client) forget(did string, s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sessions[did] == s {
		delete(c.sessions, did)
	}
}

// AccessToken returns the access token of the caller's session, for requests that other
// programs send. It makes one attempt to create the session if there is none.
func (a *Caller) AccessToken(ctx context.Context) (string, error) {
	node := a.c.cfg.BaseURLs[int(a.c.next.Add(1)-1)%len(a.c.cfg.BaseURLs)]
	s, err := a.c.session(ctx, a.did, node, 1)
	if err != nil {
		return "", err
	}
	return s.token, nil
}

// DeleteSession ends the session that the client has created for the caller, if there is one.
// Nodes may accept its access token for up to another minute. The caller's next request creates
// a new session.
func (a *Caller) DeleteSession(ctx context.Context) error {
	a.c.mu.Lock()
	s := a.c.sessions[a.did]
	delete(a.c.sessions, a.did)
	a.c.mu.Unlock()
	if s == nil {
		return nil
	}
	select {
	case <-s.created:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if s.err != nil {
		return nil // it was not created
	}
	err := a.c.do(ctx, request{endpoint: "deleteSession", did: a.did, body: struct{}{}, idempotent: true, session: s}, nil)
	if isUnauthorized(err) {
		return nil // it has ended already
	}
	return err
}

func isUnauthorized(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Status == http.StatusUnauthorized
}
