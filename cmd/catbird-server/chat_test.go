package main

import (
	"bytes"
	"io/fs"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/router/admin"
	"catbird/test/harness"
)

// chat is a conversation with files, whose members are banned and erased after a backup.
type chat struct {
	t      *testing.T
	url    string
	client *catbird.Client
	admin  *admin.Client

	id                              string
	owner, banned, erased, forgiven string
	file                            string // the upload of owner
}

const fileContent = "the bytes of an encrypted file"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newChat creates the conversation. forgiven starts out banned.
func newChat(t *testing.T, url string, node *admin.Client) *chat {
	t.Helper()
	c := &chat{t: t}
	c.use(url, node)
	g := harness.NewAcceptedGroup(t, c.client, 4)
	c.id, c.owner, c.banned, c.erased, c.forgiven = g.ID, g.Members[0], g.Members[1], g.Members[2], g.Members[3]
	c.file, _ = c.sendFile(c.owner, fileContent)
	c.sendFile(c.erased, "to be erased")
	_, err := c.admin.Ban(t.Context(), c.forgiven, "")
	check(t, err)
	return c
}

func (c *chat) use(url string, node *admin.Client) {
	c.url, c.admin = url, node
	c.client = harness.Client(c.t, func(cfg *catbird.Config) { cfg.Attempts = 10 }, url)
}

func (c *chat) on(n *harness.Node) *chat {
	c.use(n.URL, n.Admin(c.t))
	return c
}

func (c *chat) sendFile(did, content string) (id string, seq int64) {
	c.t.Helper()
	id, err := c.client.As(did).Upload(c.t.Context(), c.id, strings.NewReader(content), int64(len(content)))
	check(c.t, err)
	epoch, err := c.client.As(did).GetEpoch(c.t.Context(), c.id)
	check(c.t, err)
	sent, err := c.client.As(did).SendMessage(c.t.Context(), catbird.SendMessage{ConvoID: c.id, Epoch: epoch, Ciphertext: []byte(content), Attachments: []string{id}})
	check(c.t, err)
	return id, sent.Seq
}

// moderate bans one member, lifts the ban of another, and erases a third.
func (c *chat) moderate() {
	c.t.Helper()
	_, err := c.admin.Ban(c.t.Context(), c.banned, "spam")
	check(c.t, err)
	_, err = c.admin.Unban(c.t.Context(), c.forgiven)
	check(c.t, err)
	check(c.t, c.client.As(c.erased).DeleteAccount(c.t.Context(), c.erased))
	c.awaitErased()
}

func (c *chat) hasData(did string) bool {
	c.t.Helper()
	page, err := c.admin.Export(c.t.Context(), did, "")
	if err != nil {
		return true
	}
	for _, r := range page.Records {
		if bytes.Contains(r, []byte(`"membership"`)) || bytes.Contains(r, []byte(`"file"`)) {
			return true
		}
	}
	return false
}

func (c *chat) awaitErased() {
	c.t.Helper()
	harness.Await(c.t, "the erasure", func() bool {
		gone := !c.hasData(c.erased)
		status, err := c.admin.Erasure(c.t.Context(), c.erased)
		return gone && err == nil && !status.Erasing
	})
}

func (c *chat) read(did string) error {
	_, err := c.client.As(did).GetMessages(c.t.Context(), catbird.GetMessages{ConvoID: c.id})
	return err
}

// expectBanned does not wait: the ban must apply to the first request.
func (c *chat) expectBanned() {
	c.t.Helper()
	if err := c.read(c.banned); catbird.NameOf(err) != conversation.AccountBanned {
		c.t.Fatalf("the banned account reads: got %v, want AccountBanned", err)
	}
}

func (c *chat) expectModerated() {
	c.t.Helper()
	c.expectBanned()
	c.awaitErased()
	harness.Await(c.t, "the lifted ban to end", func() bool { return c.read(c.forgiven) == nil })
	if page, err := c.admin.Bans(c.t.Context(), ""); err != nil || len(page.Bans) != 1 || page.Bans[0].Account != c.banned {
		c.t.Errorf("the database has the bans %+v, %v; want only %s", page, err, c.banned)
	}
}

func (c *chat) expectFile(id, want string) {
	c.t.Helper()
	var got bytes.Buffer
	if err := c.client.As(c.owner).Download(c.t.Context(), c.id, id, &got); err != nil || got.String() != want {
		c.t.Errorf("download: got %q, %v; want %q", &got, err, want)
	}
}

func (c *chat) awaitHealth(want string) {
	c.t.Helper()
	harness.Await(c.t, "/health to contain "+want, func() bool {
		status, _, body := harness.Get(c.t, c.url+"/health")
		return status == http.StatusOK && strings.Contains(body, want)
	})
}

// pathOfFile returns where a data directory has an upload.
func pathOfFile(t *testing.T, dir, id string) (found string) {
	t.Helper()
	check(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, id) {
			found = path
		}
		return err
	}))
	return found
}
