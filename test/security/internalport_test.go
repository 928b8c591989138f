package security

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"catbird/cluster/transport"
	"catbird/conversation"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
)

const otherSecret = "dGhlIHNlY3JldCBvZiBhbm90aGVyIGNsdXN0ZXIsIDMyIGJ5dGVzIGFuZCBtb3Jl"

func secretsOf(t *testing.T, secret config.Secret) [][]byte {
	t.Helper()
	secrets, err := config.Cluster{Secret: secret}.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	return secrets
}

func nodeCredentials(t *testing.T, secret config.Secret) *transport.Credentials {
	t.Helper()
	// A node serves only members that use its database, so these name the node under test.
	c, err := transport.NodeCredentials(secretsOf(t, secret), "a")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The internal port requires a certificate of the cluster.
func TestInternalPortRequiresACertificate(t *testing.T) {
	n := harness.Start(t, harness.Postgres(servers.Postgres(t)), harness.Actors(true), harness.InCluster("a", servers.Redis(t)))
	for name, certificates := range map[string][]tls.Certificate{
		"no certificate":            nil,
		"another cluster's":         nodeCredentials(t, otherSecret).ServerConfig().Certificates,
		"of nodes without a secret": nodeCredentials(t, "").ServerConfig().Certificates,
	} {
		c := tls.Client(dial(t, n.InternalAddr()), &tls.Config{
			InsecureSkipVerify: true, Certificates: certificates, NextProtos: []string{transport.Protocol},
		})
		_, _ = io.WriteString(c, "PUT /flags HTTP/1.1\r\nHost: x\r\nContent-Length: 21\r\n\r\n"+`{"actorSystem":false}`) // the connection may be closed
		if response, err := io.ReadAll(c); err == nil || len(response) > 0 {
			t.Errorf("%s: got %q, %v", name, response, err)
		}
	}
	if got := exchange(t, n.InternalAddr(), "GET /flags HTTP/1.1\r\nHost: x\r\n\r\n"); len(got) != 1 || got[0].status != http.StatusBadRequest {
		t.Errorf("plain HTTP: %v", got)
	}
	if f, err := n.Admin(t).Flags(t.Context()); err != nil || !f.ActorSystem {
		t.Errorf("the flags have changed: %+v, %v", f, err)
	}
	if status, _, body := harness.Get(t, n.URL+"/health/ready"); status != 200 {
		t.Errorf("the node is not ready: %d %s", status, body)
	}
}

// queryEpochAsNode queries an epoch as another node would, using the given secret.
func queryEpochAsNode(t *testing.T, n *harness.Node, secret config.Secret, dial func(ctx context.Context, network, address string) (net.Conn, error)) (transport.Response, error) {
	t.Helper()
	c := transport.NewClient(transport.ClientConfig{Credentials: nodeCredentials(t, secret), Logger: slog.New(slog.DiscardHandler), Dial: dial})
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), harness.DefaultTimeout)
	defer cancel()
	defer func() {
		if err := c.Close(ctx); err != nil {
			t.Error(err)
		}
	}()
	return c.Call(ctx, "a", n.InternalAddr(), transport.Request{Convo: "00ff", Caller: alice, MustServe: true})
}

// Nodes of another cluster are refused. A recorded connection between nodes reveals no secrets and
// cannot be replayed.
func TestForgedNodesAreRefused(t *testing.T) {
	n := harness.Start(t, harness.Postgres(servers.Postgres(t)), harness.Actors(true), harness.InCluster("a", servers.Redis(t)))
	if _, err := queryEpochAsNode(t, n, otherSecret, nil); !errors.Is(err, transport.ErrUnreachable) {
		t.Errorf("a node of another cluster: %v", err)
	}
	var recording syncBuffer
	r, err := queryEpochAsNode(t, n, harness.ClusterSecret, func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := (&net.Dialer{}).DialContext(ctx, network, address)
		return recordingConn{c, &recording}, err
	})
	if err != nil || r.Status != transport.Refused || r.Refusal.Code != conversation.ConvoNotFound {
		t.Fatalf("a node of this cluster: %+v, %v", r, err)
	}
	c := dial(t, n.InternalAddr())
	if _, err := io.WriteString(c, recording.String()); err != nil {
		t.Fatal(err)
	}
	before := refusedEpochQueries(t, n)
	_ = readAll(t, c) // until the node closes the connection
	if after := refusedEpochQueries(t, n); after != before || after == "" {
		t.Errorf("a repeated connection was served: %q, then %q", before, after)
	}
	if strings.Contains(recording.String(), harness.ClusterSecret) || strings.Contains(recording.String(), alice) {
		t.Error("the connection contains a secret or a caller in clear text")
	}
}

// refusedEpochQueries returns the metrics line that counts refused epoch queries from other nodes.
func refusedEpochQueries(t *testing.T, n *harness.Node) string {
	t.Helper()
	_, _, body := harness.Get(t, n.URL+"/metrics")
	return regexp.MustCompile(`peer_questions_total{kind="epoch",outcome="refused"} .*`).FindString(body)
}

// recordingConn records all data written to it.
type recordingConn struct {
	net.Conn
	recording *syncBuffer
}

func (c recordingConn) Write(b []byte) (int, error) {
	_, _ = c.recording.Write(b) // never fails
	return c.Conn.Write(b)
}
