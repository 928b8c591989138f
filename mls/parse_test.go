package mls_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"catbird/mls"
	"catbird/mls/mlstest"
)

func verifyKeyPackage(b []byte, at time.Time) error {
	k, err := mls.ParseKeyPackage(b)
	if err != nil {
		return err
	}
	return k.Verify(at)
}

func TestVerifyKeyPackage(t *testing.T) {
	forEachSuite(t, func(t *testing.T, f fixture) {
		key, seconds := freshKey(t, f.suite), uint64(now.Unix())
		hook := func(hooks ...mlstest.Hook) []byte { return f.bob.KeyPackage(hooks...).Message }
		changed := func(modify func(*mlstest.Client)) []byte {
			c := newClient(f.suite, "new")
			modify(c)
			return c.KeyPackage().Message
		}
		lifetime := func(from, to uint64) []byte {
			return changed(func(c *mlstest.Client) { c.Lifetime = mls.Lifetime{NotBefore: from, NotAfter: to} })
		}
		extensions := func(list ...mls.Extension) []byte {
			return changed(func(c *mlstest.Client) { c.LeafExtensions = list })
		}
		wantReason(t, verifyKeyPackage(lifetime(0, 1), time.Time{}), "")
		for name, c := range map[string]struct {
			message []byte
			want    mls.Reason
		}{
			"bare":                 {f.bob.KeyPackage().Bare, ""},
			"valid for one second": {lifetime(seconds, seconds), ""},
			"expired":              {lifetime(0, seconds-1), mls.Expired},
			"not valid yet":        {lifetime(seconds+1, seconds+2), mls.Expired},
			"extra byte":           {append(hook(), 0), mls.Malformed},
			"suite 6":              {hook(set(mlstest.CipherSuite, []byte{0, 6})), mls.UnsupportedSuite},
			"signature":            {hook(flip(mlstest.Signature)), mls.BadSignature},
			"leaf signature":       {hook(flip(mlstest.LeafSignature)), mls.BadSignature},
			"short signature key":  {changed(func(c *mlstest.Client) { c.SignatureKey = key[:5] }), mls.BadSignature},
			"source":               {hook(set(mlstest.LeafSource, []byte{2})), mls.InvalidKeyPackage},
			"short init key":       {hook(set(mlstest.InitKey, key[1:])), mls.InvalidKeyPackage},
			"zero encryption key":  {hook(set(mlstest.EncryptionKey, make([]byte, len(key)))), mls.InvalidKeyPackage},
			"equal keys":           {hook(set(mlstest.InitKey, key), set(mlstest.EncryptionKey, key)), mls.InvalidKeyPackage},
			"listed extension":     {extensions(mls.Extension{Type: supported}, mls.Extension{Type: 1}), ""},
			"unlisted extension":   {extensions(mls.Extension{Type: supported + 1}), mls.MissingCapability},
			"misplaced extension":  {extensions(mls.Extension{Type: mls.ExtensionExternalPub}), mls.InvalidKeyPackage},
			"extension twice":      {extensions(mls.Extension{Type: 1}, mls.Extension{Type: 1}), mls.Malformed},
			"unlisted credential":  {changed(func(c *mlstest.Client) { c.Capabilities.Credentials = nil }), mls.MissingCapability},
			"unlisted suite":       {changed(func(c *mlstest.Client) { c.Capabilities.Suites = nil }), mls.MissingCapability},
			"large leaf":           {extensions(mls.Extension{Type: 1, Data: make([]byte, mls.MaxLeafNodeSize)}), mls.TooLarge},
			"many extensions":      {extensions(make([]mls.Extension, mls.MaxExtensions+1)...), mls.TooLarge},
			"large":                {make([]byte, mls.MaxKeyPackageSize+1), mls.TooLarge},
		} {
			t.Run(name, func(t *testing.T) { wantReason(t, verifyKeyPackage(c.message, now), c.want) })
		}
	})
}

func TestGroupInfo(t *testing.T) {
	f := newFixture(t, 1)
	for name, c := range map[string]struct {
		hook             mlstest.Hook
		verify, newGroup mls.Reason
	}{
		"group ID":        {flip(mlstest.GroupID), mls.GroupInfoMismatch, mls.BadSignature},
		"epoch":           {flip(mlstest.Epoch), mls.GroupInfoMismatch, ""},
		"tree hash":       {flip(mlstest.TreeHash), mls.GroupInfoMismatch, mls.InvalidTree},
		"transcript hash": {flip(mlstest.TranscriptHash), mls.GroupInfoMismatch, ""},
		"tag":             {flip(mlstest.ConfirmationTag), mls.GroupInfoMismatch, ""},
		"tree":            {flip(mlstest.Tree), mls.GroupInfoMismatch, mls.InvalidTree},
		"empty tree":      {set(mlstest.Tree, nil), mls.GroupInfoMismatch, mls.Malformed},
		"signature":       {flip(mlstest.Signature), mls.BadSignature, mls.BadSignature},
		"other signer":    {flip(mlstest.Sender), mls.BadSignature, mls.BadSignature},
		"unknown signer":  {set(mlstest.Sender, []byte{0, 0, 0, 4}), mls.UnknownSender, mls.UnknownSender},
	} {
		t.Run(name, func(t *testing.T) {
			info := parseInfo(t, f.group.GroupInfo(true, c.hook))
			wantReason(t, f.public.VerifyGroupInfo(info), c.verify)
			_, err := mls.NewGroup(info, nil)
			wantReason(t, err, c.newGroup)
		})
	}
	bare := parseInfo(t, f.group.GroupInfo(false)[4:])
	_, err := mls.NewGroup(bare, f.group.Tree())
	wantReason(t, err, "")
	_, err = mls.NewGroup(bare, nil)
	wantReason(t, err, mls.InvalidTree)
	_, err = mls.RestoreGroup(bare, f.byAlice(change{}).Next.Tree())
	wantReason(t, err, mls.InvalidTree)
}

func TestExternalPub(t *testing.T) {
	forEachSuite(t, func(t *testing.T, f fixture) {
		want := freshKey(t, f.suite)
		got, err := parseInfo(t, f.group.GroupInfo(false, set(mlstest.ExternalPub, mlstest.Vector(want)))).ExternalPub()
		if wantReason(t, err, ""); !bytes.Equal(got, want) {
			t.Errorf("got key %x, want %x", got, want)
		}
		for _, invalid := range [][]byte{want, mlstest.Vector(make([]byte, len(want)))} {
			_, err = parseInfo(t, f.group.GroupInfo(false, set(mlstest.ExternalPub, invalid))).ExternalPub()
			wantReason(t, err, mls.Malformed)
		}
	})
}

// A new member refuses the tree that an invalid commit would have produced.
func TestNewGroupRefusesInvalidTrees(t *testing.T) {
	f := newFixture(t, 1)
	for name, c := range map[string]struct {
		change change
		want   mls.Reason
	}{
		"parent hash":    {hooked(flip(mlstest.ParentHash)), mls.BadParentHash},
		"parent key":     {hooked(set(mlstest.PathKey, []byte{1})), mls.InvalidTree},
		"leaf signature": {with(f.add("new", flip(mlstest.LeafSignature))), mls.BadSignature},
		"signature key":  {with(mlstest.Add(f.bob.KeyPackage())), mls.DuplicateKey},
		"encryption key": {hooked(set(mlstest.PathKey, freshKey(t, 1))), mls.DuplicateKey},
		"capability":     {with(mlstest.SetExtensions(mlstest.RequiredCapabilities(supported + 1))), mls.MissingCapability},
		"expired leaf":   {with(f.addChanged(func(c *mlstest.Client) { c.Lifetime.NotAfter = 1 })), ""},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := mls.NewGroup(parseInfo(t, f.byAlice(c.change).Next.GroupInfo(true)), nil)
			wantReason(t, err, c.want)
		})
	}
}

func TestLimits(t *testing.T) {
	f := newFixture(t, 1)
	f.run(t, f.byAlice, []commitCase{
		{"proposals", with(slices.Repeat(proposals{mlstest.Remove(9)}, mls.MaxProposals+1)...), mls.TooLarge},
		{"extensions", with(mlstest.SetExtensions(mls.Extension{Type: supported, Data: make([]byte, mls.MaxExtensionsSize)})), mls.TooLarge},
	})
	huge := make([]byte, mls.MaxGroupInfoSize+1)
	_, _, err := f.public.ApplyCommit(huge[:mls.MaxMessageSize+1], nil, now)
	wantReason(t, err, mls.TooLarge)
	_, err = mls.ParseGroupInfo(huge)
	wantReason(t, err, mls.TooLarge)
	_, err = mls.ParseWelcome(huge)
	wantReason(t, err, mls.TooLarge)
	for _, tree := range [][]byte{huge[:mls.MaxTreeSize+1], mlstest.Vector(huge[:2*mls.MaxLeaves])} {
		_, err = mls.NewGroup(parseInfo(t, f.group.GroupInfo(false)), tree)
		wantReason(t, err, mls.TooLarge)
	}
}

func TestTruncatedInput(t *testing.T) {
	f := newFixture(t, 1)
	k := newClient(1, "new").KeyPackage()
	commit := f.byAlice(with(mlstest.Add(k)))
	for _, c := range []struct {
		message []byte
		parse   func([]byte) error
	}{
		{k.Message, func(b []byte) error { return verifyKeyPackage(b, now) }},
		{commit.Message, func(b []byte) error { _, _, err := f.public.ApplyCommit(b, nil, now); return err }},
		{commit.Welcome, func(b []byte) error { _, err := mls.ParseWelcome(b); return err }},
		{commit.Next.GroupInfo(false), func(b []byte) error { _, err := mls.ParseGroupInfo(b); return err }},
	} {
		for n := range len(c.message) {
			if mls.ReasonOf(c.parse(c.message[:n])) == "" {
				t.Fatalf("%d of %d bytes are accepted", n, len(c.message))
			}
		}
	}
}

func TestInputIsCopied(t *testing.T) {
	f := newFixture(t, 1)
	tree := f.group.Tree()
	g, err := mls.NewGroup(parseInfo(t, f.group.GroupInfo(false)), tree)
	wantReason(t, err, "")
	commit := f.byAlice(change{AuthenticatedData: []byte("data"), Extensions: []mls.Extension{{Type: supported, Data: []byte{1}}}})
	next, report, err := g.ApplyCommit(commit.Message, nil, now)
	wantReason(t, err, "")
	clear(tree)
	clear(commit.Message)
	wantReason(t, next.VerifyGroupInfo(parseInfo(t, commit.Next.GroupInfo(true))), "")
	if string(report.AuthenticatedData) != "data" {
		t.Errorf("got authenticated data %q", report.AuthenticatedData)
	}
}
