package mlstest

import (
	"crypto"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	cryptorand "crypto/rand"
	"crypto/sha256"
	"math"
	"math/rand/v2"
	"slices"
	"sync"

	"catbird/mls"
)

// Client is a device with a signature key. Changes to its fields affect the leaves that it creates
// afterwards. Its methods are safe for concurrent use.
type Client struct {
	Suite        mls.Suite
	Identity     string
	SignatureKey []byte

	CredentialType uint16           // default: basic
	Capabilities   mls.Capabilities // default: MLS 1.0, Suite and basic credentials
	LeafExtensions []mls.Extension
	Lifetime       mls.Lifetime // default: unlimited

	signer crypto.Signer
	mu     sync.Mutex
	source *rand.ChaCha8
}

// NewClient returns a client with new keys that supports the given extension types.
func NewClient(suite mls.Suite, identity string, extensions ...uint16) *Client {
	return NewSeededClient(cryptorand.Text(), suite, identity, extensions...)
}

// NewSeededClient is like [NewClient], but all keys and messages depend only on the seed.
func NewSeededClient(seed string, suite mls.Suite, identity string, extensions ...uint16) *Client {
	c := &Client{
		Suite:          suite,
		Identity:       identity,
		CredentialType: mls.CredentialBasic,
		Capabilities: mls.Capabilities{
			Versions:    []uint16{1},
			Suites:      []uint16{uint16(suite)},
			Extensions:  extensions,
			Credentials: []uint16{mls.CredentialBasic},
		},
		Lifetime: mls.Lifetime{NotAfter: math.MaxInt64},
		source:   rand.NewChaCha8(sha256.Sum256([]byte(seed))),
	}
	switch suite {
	case mls.SuiteX25519AES128:
		key := ed25519.NewKeyFromSeed(c.random())
		c.signer, c.SignatureKey = key, key[ed25519.SeedSize:]
	case mls.SuiteP256:
		key := must(ecdsa.ParseRawPrivateKey(elliptic.P256(), c.scalar()))
		c.signer, c.SignatureKey = key, must(key.PublicKey.Bytes())
	default:
		panic("mlstest: the cipher suite must be 1 or 2")
	}
	return c
}

// random returns 32 bytes, the size of a hash in both suites.
func (c *Client) random() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := make([]byte, 32)
	must(c.source.Read(b))
	return b
}

// scalar returns a number below the order of P-256.
func (c *Client) scalar() []byte {
	b := c.random()
	b[0] &= 0x7f
	return b
}

func (c *Client) encryptionKey() []byte {
	if c.Suite == mls.SuiteP256 {
		return must(ecdh.P256().NewPrivateKey(c.scalar())).PublicKey().Bytes()
	}
	key := c.random()
	key[31] &= 0x7f
	return key
}

// ciphertext returns an HPKECiphertext with the size of an encrypted path secret.
func (c *Client) ciphertext() []byte {
	kemOutput := c.random()
	if c.Suite == mls.SuiteP256 {
		kemOutput = slices.Concat([]byte{4}, kemOutput, c.random())
	}
	return slices.Concat(Vector(kemOutput), Vector(c.random(), c.random()[:16]))
}

// Sign is SignWithLabel of RFC 9420.
func (c *Client) Sign(label string, content []byte) []byte {
	signed := slices.Concat(Vector([]byte("MLS 1.0 "+label)), Vector(content))
	if c.Suite == mls.SuiteP256 {
		return must(c.signer.Sign(nil, hash(signed), crypto.SHA256))
	}
	return must(c.signer.Sign(nil, signed, crypto.Hash(0)))
}

func hash(parts ...[]byte) []byte {
	sum := sha256.Sum256(slices.Concat(parts...))
	return sum[:]
}

func refHash(label string, value []byte) []byte {
	return hash(Vector([]byte("MLS 1.0 "+label)), Vector(value))
}

func encodeExtensions(extensions []mls.Extension) []byte {
	return list(extensions, func(e mls.Extension) []byte { return slices.Concat(u16(e.Type), Vector(e.Data)) })
}

// RequiredCapabilities returns a group context extension that requires the given extension types.
func RequiredCapabilities(extensions ...uint16) mls.Extension {
	return mls.Extension{Type: mls.ExtensionRequiredCapabilities, Data: append(list(extensions, u16), 0, 0)}
}

// ExternalSenders returns a group context extension that lets the clients send proposals.
func ExternalSenders(clients ...*Client) mls.Extension {
	return mls.Extension{Type: mls.ExtensionExternalSenders, Data: list(clients, (*Client).keyAndCredential)}
}

func (c *Client) keyAndCredential() []byte {
	return slices.Concat(Vector(c.SignatureKey), u16(c.CredentialType), Vector([]byte(c.Identity)))
}

// leaf returns a signed LeafNode. position is the group ID and leaf index, if the source needs them.
func (c *Client) leaf(source, position []byte, hooks hookList) []byte {
	caps := c.Capabilities
	b := slices.Concat(
		Vector(hooks.apply(EncryptionKey, c.encryptionKey())), c.keyAndCredential(),
		list(caps.Versions, u16), list(caps.Suites, u16), list(caps.Extensions, u16),
		list(caps.Proposals, u16), list(caps.Credentials, u16),
		hooks.apply(LeafSource, source), encodeExtensions(c.LeafExtensions))
	return slices.Concat(b, Vector(hooks.apply(LeafSignature, c.Sign("LeafNodeTBS", slices.Concat(b, position)))))
}

// KeyPackage is a signed key package.
type KeyPackage struct {
	Client  *Client
	Message []byte // as an MLSMessage
	Bare    []byte // without the MLSMessage
	Ref     []byte

	leaf []byte
}

// KeyPackage returns a new key package.
func (c *Client) KeyPackage(hooks ...Hook) *KeyPackage {
	h := hookList(hooks)
	leaf := c.leaf(slices.Concat([]byte{1}, u64(c.Lifetime.NotBefore), u64(c.Lifetime.NotAfter)), nil, h)
	b := slices.Concat(u16(1), h.apply(CipherSuite, u16(uint16(c.Suite))), Vector(h.apply(InitKey, c.encryptionKey())), leaf, Vector())
	b = slices.Concat(b, Vector(h.apply(Signature, c.Sign("KeyPackageTBS", b))))
	return &KeyPackage{
		Client:  c,
		Message: slices.Concat(u16(1), u16(5), b),
		Bare:    b,
		Ref:     refHash("KeyPackage Reference", b),
		leaf:    leaf,
	}
}

// Welcome returns an MLSMessage with a Welcome for the key packages, of which there must be at
// least one.
func Welcome(recipients ...*KeyPackage) []byte {
	c := recipients[0].Client
	secrets := list(recipients, func(k *KeyPackage) []byte { return slices.Concat(Vector(k.Ref), c.ciphertext()) })
	return slices.Concat(u16(1), u16(3), u16(uint16(c.Suite)), secrets, Vector(c.random(), c.random()))
}
