package security

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

// The node's GOMEMLIMIT is the one that a cgroup of 256 MiB results in.
func TestLargeReadsStayWithinTheMemoryLimit(t *testing.T) {
	tier.Long(t, "builds the server without the race detector")
	program, err := harness.BuildServer(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, database := range map[string]string{"sqlite": "", "postgres": servers.Postgres(t)} {
		t.Run(name, func(t *testing.T) {
			nodes := harness.StartProcesses(t, harness.Config{Env: []string{
				"GOMEMLIMIT=160MiB", "DATABASE_URL=" + database, "DATA_DIR=" + t.TempDir(), "RATE_LIMIT_RPS=0", "MESSAGE_QUOTA_BYTES=0", "CONVERSATION_QUOTA=0",
			}})
			n, err := nodes.Start(t.Context(), harness.NodeConfig{Name: "a", Program: program})
			if err != nil {
				t.Fatal(err)
			}
			alice := harness.Client(t, nil, n.URL).As("did:plc:alice")
			known := createConvos(t, alice)
			largest := catbird.SendMessage{ConvoID: known[0].ConvoID, Ciphertext: make([]byte, conversation.MaxMessage)}
			if _, err := alice.SendMessage(t.Context(), largest); err != nil {
				t.Fatal(err)
			}
			requestAtOnce(t, n, "getUpdates", func() error {
				_, err := alice.GetUpdates(t.Context(), catbird.GetUpdates{Known: known})
				return err
			})
			requestAtOnce(t, n, "getMessages", func() error {
				_, err := alice.GetMessages(t.Context(), catbird.GetMessages{ConvoID: largest.ConvoID})
				return err
			})
			requestAtOnce(t, n, "sendMessage", sender(t, n, alice.DID(), largest))
		})
	}
}

// sender encodes the message only once. Under the race detector, 50 encoders would stall this process.
func sender(t *testing.T, n *harness.Node, did string, m catbird.SendMessage) func() error {
	t.Helper()
	m.SenderDID = did
	body, err := json.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return func() error {
		token, tokenErr := catbird.HS256([]byte(harness.Secret), "")(did, catbird.Prefix+"sendMessage")
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, n.URL+"/xrpc/"+catbird.Prefix+"sendMessage", bytes.NewReader(body))
		if err := errors.Join(tokenErr, err); err != nil {
			return err
		}
		r.Close, r.Header = true, http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return errors.New(response.Status)
		}
		return nil
	}
}

// createConvos creates 1,000 conversations with 10 members and a message.
func createConvos(t *testing.T, creator *catbird.Caller) (known []catbird.KnownConvo) {
	t.Helper()
	var members []string
	for i := range 9 {
		members = append(members, harness.DID("member", i))
	}
	var work errgroup.Group
	work.SetLimit(8)
	for i := range 1000 {
		id := fmt.Sprintf("%032x", i)
		known = append(known, catbird.KnownConvo{ConvoID: id})
		work.Go(func() error {
			_, err := creator.CreateConvo(t.Context(), catbird.CreateConvo{GroupID: id, CipherSuite: suite, InitialMembers: members})
			if err == nil {
				_, err = creator.SendMessage(t.Context(), catbird.SendMessage{ConvoID: id, Ciphertext: bytes.Repeat([]byte{1}, 700)})
			}
			return err
		})
	}
	if err := work.Wait(); err != nil {
		t.Fatal(err)
	}
	return known
}

var residentMemory = regexp.MustCompile(`(?m)^process_resident_memory_bytes (.*)$`)

// requestAtOnce makes 50 requests at once. The node may refuse them, but must then serve a single one.
func requestAtOnce(t *testing.T, n *harness.Node, name string, request func() error) {
	t.Helper()
	var requests sync.WaitGroup
	var served, ended atomic.Int32
	for range 50 {
		requests.Go(func() {
			defer ended.Add(1)
			if request() == nil {
				served.Add(1)
			}
		})
	}
	defer requests.Wait()
	peak := 0.0
	for tick := time.Tick(50 * time.Millisecond); ended.Load() < 50; <-tick {
		_, _, metrics := harness.Get(t, n.URL+"/metrics")
		found := residentMemory.FindStringSubmatch(metrics)
		if found == nil {
			t.Fatalf("%s: the node does not respond: %s", name, metrics)
		}
		resident, _ := strconv.ParseFloat(found[1], 64)
		peak = max(peak, resident/(1<<20))
	}
	t.Logf("%s: %d served, with up to %.0f MiB", name, served.Load(), peak)
	if peak > 256 {
		t.Errorf("%s: the node has used more than 256 MiB", name)
	}
	harness.Await(t, "a single "+name, func() bool { return request() == nil })
}
