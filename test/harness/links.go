package harness

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/mls"
	"catbird/mls/mlstest"
)

// Link is an invitation link with its secret key.
type Link struct {
	catbird.Link
	creator string
	key     *mlstest.Client
}

// NewLink returns a link that expires in a day. The server does not have it yet.
func NewLink(creator, convo string) Link {
	key := mlstest.NewClient(mls.SuiteX25519AES128, "")
	return Link{catbird.Link{ConvoID: convo, LinkKey: key.SignatureKey, Record: []byte("record"), ExpiresAt: time.Now().Add(24 * time.Hour)}, creator, key}
}

// Listing returns the link with an unsigned record that lists these other admins.
func (l Link) Listing(admins ...string) Link {
	vector := func(b []byte) []byte {
		if len(b) < 1<<6 {
			return append([]byte{byte(len(b))}, b...)
		}
		return append([]byte{1<<6 | byte(len(b)>>8), byte(len(b))}, b...)
	}
	var list []byte
	for _, did := range admins {
		list = append(list, vector([]byte(did))...)
	}
	const emptyFields = 14
	l.Record = append(make([]byte, emptyFields), vector(list)...)
	return l
}

// Request returns the request of an account that holds the link.
func (l Link) Request(account string) catbird.JoinRequest {
	return catbird.JoinRequest{Creator: l.creator, LinkKey: l.LinkKey, Signature: l.key.Sign(conversation.JoinRequestLabel, []byte(account))}
}

// CreateLink creates a protected group whose only member is creator, and stores a link to it.
func CreateLink(ctx context.Context, creator *catbird.Caller) (Link, error) {
	id := []byte(rand.Text()[:16])
	device := mlstest.NewClient(mls.SuiteX25519AES128, creator.DID()+"#phone", conversation.ExtensionRoles)
	c := mlstest.NewGroup(id, device).Commit(device, mlstest.Change{Extensions: conversation.Roles{Admins: []string{creator.DID()}}.Extensions()})
	l := NewLink(creator.DID(), hex.EncodeToString(id))
	_, err := creator.CreateConvo(ctx, catbird.CreateConvo{
		GroupID: l.ConvoID, CipherSuite: "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519", Commit: c.Message, GroupInfo: c.Next.GroupInfo(true),
	})
	if err != nil {
		return l, err
	}
	return l, creator.PutLink(ctx, l.Link)
}
