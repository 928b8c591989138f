package workload

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	catbird "catbird/clients/go"
)

const (
	createSession = catbird.Prefix + "createSession"
	// keptConnections is how many idle connections an app keeps.
	keptConnections = 3
)

// session is the client session of an app or of a service worker. Each session has its own connections.
type session struct {
	as *catbird.Caller
	// hangUp closes the connections. The next request opens a new one.
	hangUp func()
}

// newSession returns a session that connects first to the node with the index node. The server creates the session when
// the first request is sent.
func (e *Engine) newSession(a *account, node int) (session, error) {
	cfg, first, hangUp := e.clientConfig, node%len(e.cfg.BaseURLs), func() {}
	cfg.BaseURLs = slices.Concat(cfg.BaseURLs[first:], cfg.BaseURLs[:first])
	if a.deviceTokens != nil {
		cfg.Token = a.deviceTokens
	}
	if shared, ok := cfg.HTTP.Transport.(*http.Transport); ok {
		own := shared.Clone()
		own.MaxIdleConns = keptConnections
		cfg.HTTP, hangUp = &http.Client{Transport: own}, own.CloseIdleConnections
	}
	client, err := catbird.New(cfg)
	if err != nil {
		return session{hangUp: hangUp}, err
	}
	return session{client.As(a.as.DID()), hangUp}, nil
}

// storeDeviceKey stores the key of an account's device on the server, so that the device can start sessions with that
// key. It builds the request itself, because the Go client does not support device keys.
func (e *Engine) storeDeviceKey(ctx context.Context, a *account) error {
	token, err := e.cfg.Token(a.as.DID(), createSession)
	if err != nil {
		return err
	}
	service, err := parseClaims(token)
	if err != nil {
		return fmt.Errorf("the service token %w", err)
	}
	body, err := json.Marshal(map[string]any{"deviceId": chatDevice, "signatureKey": catbird.Bytes(a.device.SignatureKey)})
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimRight(e.cfg.BaseURLs[0], "/")+"/xrpc/"+createSession, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	resp, err := e.clientConfig.HTTP.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var out struct {
		KeyStored bool   `json:"keyStored"`
		Error     string `json:"error"`
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, 64<<10)).Decode(&out); err != nil || !out.KeyStored {
		return fmt.Errorf("the device's key was not stored: status %d, error %q", resp.StatusCode, out.Error)
	}
	a.deviceTokens = func(string, string) (string, error) { return a.signToken(service.Audience) }
	return nil
}

// signToken returns the token with which a device starts a session. audience is nil if the service has no DID.
func (a *account) signToken(audience any) (string, error) {
	now := time.Now().Unix()
	fields := map[string]any{"iss": a.as.DID(), "lxm": createSession, "iat": now, "exp": now + 60, "jti": rand.Text()}
	if audience != nil {
		fields["aud"] = audience
	}
	text, err := json.Marshal(fields)
	encode := base64.RawURLEncoding.EncodeToString
	signed := encode([]byte(`{"alg":"MLS","kid":"`+chatDevice+`"}`)) + "." + encode(text)
	return signed + "." + encode(a.device.Sign("Catbird session", []byte(signed))), err
}
