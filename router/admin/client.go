package admin

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"catbird/persistence"
)

// Maximum response sizes in bytes. maxStatus applies to GET /node.
const (
	maxResponse = 64 << 20
	maxStatus   = 64 << 10
)

// dialTimeout limits the time to connect to a node.
const dialTimeout = 5 * time.Second

// Credentials authenticate a client and a node to each other; *transport.Credentials implements it.
type Credentials interface {
	// Handshake starts TLS on conn. It fails if the server is not the named node; with node "" it
	// accepts every node of the cluster. protocol is the ALPN protocol.
	Handshake(ctx context.Context, conn net.Conn, node, protocol string) (*tls.Conn, error)
}

// ClientConfig configures clients of the admin API. Credentials are required.
type ClientConfig struct {
	Credentials Credentials
	Timeout     time.Duration // per request; 0 means no timeout
	// KeepAlive is how long an idle connection stays open. Zero closes it immediately. A node that
	// is stopping waits up to a second for open connections.
	KeepAlive time.Duration
	// Dial connects to host:port; nil uses TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Client calls the admin API of one node. Its methods may be called from any goroutine.
type Client struct {
	cfg  ClientConfig
	base string
	http *http.Client
}

// NewClient returns a client of the node at base, such as
// https://127.0.0.1:8081. Requests fail if the server there is not the
// named node; with node "" every node of the cluster is accepted.
func NewClient(cfg ClientConfig, node, base string) (*Client, error) {
	u, err := url.Parse(base)
	if err != nil || u.Scheme != "https" || u.Host == "" {
		return nil, errors.New("the node's address must look like https://host:8081")
	}
	dial := cfg.Dial
	if dial == nil {
		dial = (&net.Dialer{}).DialContext
	}
	h := &http.Client{
		Timeout: cfg.Timeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DisableKeepAlives: cfg.KeepAlive == 0, IdleConnTimeout: cfg.KeepAlive,
			DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
				ctx, cancel := context.WithTimeout(ctx, dialTimeout)
				defer cancel()
				conn, err := dial(ctx, network, address)
				if err != nil {
					return nil, err
				}
				return cfg.Credentials.Handshake(ctx, conn, node, "http/1.1")
			},
		},
	}
	return &Client{cfg: cfg, base: strings.TrimRight(base, "/"), http: h}, nil
}

// BaseURL returns the address that the client was created with.
func (c *Client) BaseURL() string { return c.base }

// ForNode returns a client of the named node, whose internal port is at address,
// host:port.
func (c *Client) ForNode(node, address string) (*Client, error) {
	return NewClient(c.cfg, node, "https://"+address)
}

// Flags returns the node's flags.
func (c *Client) Flags(ctx context.Context) (f Flags, err error) {
	return f, c.do(ctx, http.MethodGet, "/flags", nil, &f)
}

// SetFlags changes the flags that are not nil, and returns all of them.
func (c *Client) SetFlags(ctx context.Context, actorSystem *bool, rolloutPercent *int) (f Flags, err error) {
	return c.ChangeFlags(ctx, FlagChange{ActorSystem: actorSystem, RolloutPercent: rolloutPercent})
}

// ChangeFlags is SetFlags for a change that may be sent to all nodes.
func (c *Client) ChangeFlags(ctx context.Context, change FlagChange) (f Flags, err error) {
	path := "/flags"
	if !change.All.IsZero() {
		path += "?" + url.Values{"all": {change.All.UTC().Format(time.RFC3339Nano)}}.Encode()
	}
	return f, c.do(ctx, http.MethodPut, path, change, &f)
}

// Actors returns a page of the node's actors.
func (c *Client) Actors(ctx context.Context, limit int, cursor string) (p ActorsPage, err error) {
	q := url.Values{"limit": {strconv.Itoa(limit)}}
	if cursor != "" {
		q.Set("cursor", cursor)
	}
	return p, c.do(ctx, http.MethodGet, "/actors?"+q.Encode(), nil, &p)
}

// Conversation returns an overview of one conversation.
func (c *Client) Conversation(ctx context.Context, id string) (o persistence.Overview, err error) {
	return o, c.do(ctx, http.MethodGet, "/conversations/"+url.PathEscape(id), nil, &o)
}

// Integrity makes the node check the stored data. since is parsed by [ParseSince].
func (c *Client) Integrity(ctx context.Context, since string) (i persistence.Integrity, err error) {
	path := "/integrity"
	if since != "" {
		path += "?" + url.Values{"since": {since}}.Encode()
	}
	return i, c.do(ctx, http.MethodGet, path, nil, &i)
}

// Node returns the status of the node.
func (c *Client) Node(ctx context.Context) (s Status, err error) {
	return s, c.do(ctx, http.MethodGet, "/node", nil, &s)
}

// Cluster returns the cluster as the node sees it.
func (c *Client) Cluster(ctx context.Context) (v ClusterView, err error) {
	return v, c.do(ctx, http.MethodGet, "/cluster", nil, &v)
}

// Owner returns which node should own a conversation, and which one does.
func (c *Client) Owner(ctx context.Context, convo string) (o Ownership, err error) {
	return o, c.do(ctx, http.MethodGet, "/cluster/owner?"+url.Values{"convoId": {convo}}.Encode(), nil, &o)
}

// Drain makes the node leave the cluster without stopping it. The last ready node refuses.
func (c *Client) Drain(ctx context.Context) (d DrainResponse, err error) {
	return d, c.do(ctx, http.MethodPost, "/drain", nil, &d)
}

// ForceDrain is Drain, also for the last ready node.
func (c *Client) ForceDrain(ctx context.Context) (d DrainResponse, err error) {
	return d, c.do(ctx, http.MethodPost, "/drain?force=true", nil, &d)
}

// Undrain makes a drained node join the cluster again.
func (c *Client) Undrain(ctx context.Context) (d DrainResponse, err error) {
	return d, c.do(ctx, http.MethodDelete, "/drain", nil, &d)
}

func (c *Client) do(ctx context.Context, method, path string, request, response any) error {
	var body io.Reader
	if request != nil {
		data, err := json.Marshal(request)
		if err != nil {
			return fmt.Errorf("encoding the request: %w", err)
		}
		body = bytes.NewReader(data)
	}
	data, err := c.Request(ctx, method, path, body)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, response); err != nil {
		return fmt.Errorf("the server at %s is not a Catbird node: %w", c.base, err)
	}
	return nil
}

// Request sends a request of any method to any path of the admin API and returns
// the response's body. It returns an *[Error] if the status is not 2xx.
func (c *Client) Request(ctx context.Context, method, path string, body io.Reader) ([]byte, error) {
	limit := int64(maxResponse)
	if path == "/node" {
		limit = maxStatus
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, body)
	if err != nil {
		return nil, fmt.Errorf("building the request: %w", err)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, c.unreachable(ctx, err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, limit))
	if err != nil {
		return nil, c.unreachable(ctx, err)
	}
	if resp.StatusCode/100 != 2 {
		e := &Error{Status: resp.StatusCode}
		_ = json.Unmarshal(data, e) // fails if the server is not a Catbird node
		return nil, e
	}
	return data, nil
}
