package conversation

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"catbird/mls"
)

// The first bytes of an MLSMessage with each kind of content.
var (
	publicPrefix     = []byte{0, 1, 0, 1}
	privatePrefix    = []byte{0, 1, 0, 2}
	groupInfoPrefix  = []byte{0, 1, 0, 4}
	keyPackagePrefix = []byte{0, 1, 0, 5}
)

// roster maps the accounts of a protected group to their number of leaves.
type roster map[string]int

func (r roster) has(account string) bool {
	_, found := r[account]
	return found
}

func (r roster) leaves() (n int) {
	for _, leaves := range r {
		n += leaves
	}
	return n
}

func accountOf(leaf *mls.LeafNode) string { return Account(string(leaf.Credential.Identity)) }

func rosterOf(g *mls.Group, roles Roles) roster {
	r := roster{}
	for _, account := range roles.Deviceless {
		r[account] = 0
	}
	for _, leaf := range g.Leaves() {
		r[accountOf(leaf)]++
	}
	return r
}

// inspect checks the rules that every epoch of a protected group obeys.
func inspect(g *mls.Group) (Roles, roster, error) {
	roles, err := parseRoles(g.Context().Extensions)
	if err != nil {
		return Roles{}, nil, err
	}
	identities := map[string]bool{}
	for i, leaf := range g.Leaves() {
		if err := checkLeaf(leaf); err != nil {
			return Roles{}, nil, err
		}
		if identities[string(leaf.Credential.Identity)] {
			return Roles{}, nil, invalid(ReasonInvalidCredential, "leaf %d has the identity of another leaf", i)
		}
		identities[string(leaf.Credential.Identity)] = true
	}
	r := rosterOf(g, roles)
	for account, leaves := range r {
		if leaves > MaxAccountLeaves {
			return Roles{}, nil, invalid(mls.TooLarge, "%s has more than %d leaves", account, MaxAccountLeaves)
		}
	}
	for _, admin := range roles.Admins {
		if !r.has(admin) {
			return Roles{}, nil, invalid(ReasonInvalidAdmins, "%s is an admin, but not in the group", admin)
		}
	}
	return roles, r, nil
}

func checkLeaf(leaf *mls.LeafNode) error {
	account, device, _ := strings.Cut(string(leaf.Credential.Identity), "#")
	switch {
	case leaf.Size() > MaxLeaf:
		return invalid(mls.TooLarge, "a leaf has more than %d bytes", MaxLeaf)
	case leaf.Credential.Type != mls.CredentialBasic || !IsValidDID(account) || CheckDeviceID(device) != nil:
		return invalid(ReasonInvalidCredential, "a credential is not a basic one with the identity did#deviceId")
	}
	return nil
}

// extensionAnyVersions in its capabilities means that a device can read a leaf that lists other protocol
// versions than MLS 1.0. Clients of release 0.3 cannot, and can then neither follow the group nor join it again.
const extensionAnyVersions uint16 = 0xF0C3

func listsOtherVersions(leaf *mls.LeafNode) bool {
	return leaf != nil && slices.ContainsFunc(leaf.Capabilities.Versions, func(v uint16) bool { return v != mlsVersion10 })
}

// checkReadable refuses new leaves that a member of g cannot read. It ignores those that are nil.
func checkReadable(g *mls.Group, leaves ...*mls.LeafNode) error {
	if !slices.ContainsFunc(leaves, listsOtherVersions) {
		return nil
	}
	for i, leaf := range g.Leaves() {
		if !leaf.Supports(extensionAnyVersions) && !listsOtherVersions(leaf) {
			return invalid(mls.MissingCapability, "a new leaf lists another protocol version than MLS 1.0, which leaf %d cannot read", i)
		}
	}
	return nil
}

// newLeaves returns the leaves that a commit has put into the tree. The first is nil without a path.
func newLeaves(c *mls.Commit) []*mls.LeafNode {
	leaves := []*mls.LeafNode{c.PathLeaf}
	for _, a := range c.Added {
		leaves = append(leaves, a.KeyPackage.Leaf)
	}
	for _, u := range c.Updated {
		leaves = append(leaves, u.New)
	}
	return leaves
}

// checkNotRemoved refuses a leaf of the caller that names a removed device.
func (env Env) checkNotRemoved(leaf *mls.LeafNode) error {
	if _, device, _ := strings.Cut(string(leaf.Credential.Identity), "#"); slices.Contains(env.RemovedDevices, device) {
		return invalid(ReasonRemovedDevice, "the device %q was removed, and has not registered again", device)
	}
	return nil
}

// checkSameIdentity refuses a leaf that replaces one with another identity.
func checkSameIdentity(old, leaf *mls.LeafNode) error {
	if !bytes.Equal(old.Credential.Identity, leaf.Credential.Identity) {
		return invalid(ReasonInvalidCredential, "a leaf is replaced by one with another identity")
	}
	return nil
}

// CheckKeyPackage validates a key package that a device publishes, if it announces support for
// protected conversations. All others are opaque. It returns an *Error with the code
// InvalidKeyPackage.
func CheckKeyPackage(data []byte, suite, caller, device string, now time.Time) error {
	if !listsRoles(data) {
		return nil
	}
	return withCode(InvalidKeyPackage, checkKeyPackage(data, suite, caller, device, now))
}

func checkKeyPackage(data []byte, suite, caller, device string, now time.Time) error {
	k, err := mls.ParseKeyPackage(data)
	if err != nil {
		return err
	}
	account, id, _ := strings.Cut(string(k.Leaf.Credential.Identity), "#")
	switch {
	case !bytes.HasPrefix(data, keyPackagePrefix):
		return invalid(mls.Malformed, "the key package is not wrapped in an MLSMessage")
	case uint16(k.Suite) != CipherSuites[suite]:
		return invalid(mls.InvalidKeyPackage, "the key package has cipher suite %d, which is not cipherSuite", k.Suite)
	case account != caller || id != device:
		return invalid(ReasonInvalidCredential, "the identity must be the caller's did#deviceId")
	}
	if err := checkLeaf(k.Leaf); err != nil {
		return err
	}
	return k.Verify(now)
}

// listsRoles reports whether b starts like a key package with a basic credential whose capabilities
// list [ExtensionRoles].
func listsRoles(b []byte) bool {
	const versionAndSuite, credentialType = 4, 2
	b = bytes.TrimPrefix(b, keyPackagePrefix)
	var list []byte
	for _, skip := range []int{versionAndSuite, 0, 0, credentialType, 0, 0, 0} { // before three keys, the identity and three lists
		if len(b) < skip {
			return false
		}
		list, b, _ = readVector(b[skip:])
	}
	for extension, rest, ok := readUint16(list); ok; extension, rest, ok = readUint16(rest) {
		if extension == ExtensionRoles {
			return true
		}
	}
	return false
}
