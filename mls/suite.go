package mls

import (
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"hash"
	"strings"
)

// Suite identifies a cipher suite.
type Suite uint16

// The supported cipher suites.
const (
	SuiteX25519AES128 Suite = 1 // MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519
	SuiteP256         Suite = 2 // MLS_128_DHKEMP256_AES128GCM_SHA256_P256
	SuiteX25519ChaCha Suite = 3 // MLS_128_DHKEMX25519_CHACHA20POLY1305_SHA256_Ed25519
	SuiteP521         Suite = 5 // MLS_256_DHKEMP521_AES256GCM_SHA512_P521
	SuiteP384         Suite = 7 // MLS_256_DHKEMP384_AES256GCM_SHA384_P384
)

// algorithms contains the primitives of a cipher suite.
type algorithms struct {
	newHash  func() hash.Hash
	hashSize int
	kem      ecdh.Curve
	ecdsa    elliptic.Curve // nil for Ed25519
}

var suites = map[Suite]*algorithms{
	SuiteX25519AES128: {sha256.New, sha256.Size, ecdh.X25519(), nil},
	SuiteP256:         {sha256.New, sha256.Size, ecdh.P256(), elliptic.P256()},
	SuiteX25519ChaCha: {sha256.New, sha256.Size, ecdh.X25519(), nil},
	SuiteP521:         {sha512.New, sha512.Size, ecdh.P521(), elliptic.P521()},
	SuiteP384:         {sha512.New384, sha512.Size384, ecdh.P384(), elliptic.P384()},
}

func (s Suite) algorithms() (*algorithms, error) {
	if a := suites[s]; a != nil {
		return a, nil
	}
	return nil, refuse(UnsupportedSuite, "cipher suite %d is not supported", s)
}

func readSuite(r *reader) Suite {
	s := Suite(r.uint16())
	_, err := s.algorithms()
	r.check(err)
	return s
}

func (a *algorithms) hash(parts ...[]byte) []byte {
	h := a.newHash()
	for _, part := range parts {
		h.Write(part)
	}
	return h.Sum(nil)
}

// refHash is RefHash of RFC 9420, section 5.2.
func (a *algorithms) refHash(label string, value []byte) []byte {
	return a.hash(appendLength(appendOpaque(nil, []byte(label)), len(value)), value)
}

// verify is VerifyWithLabel of RFC 9420, section 5.1.2. The content is the concatenation of parts.
func (a *algorithms) verify(key, signature []byte, label string, parts ...[]byte) bool {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	signed := appendLength(appendOpaque(make([]byte, 0, size+64), []byte("MLS 1.0 "+label)), size)
	for _, part := range parts {
		signed = append(signed, part...)
	}
	if a.ecdsa != nil {
		public, err := ecdsa.ParseUncompressedPublicKey(a.ecdsa, key)
		return err == nil && ecdsa.VerifyASN1(public, a.hash(signed), signature)
	}
	return len(signature) == ed25519.SignatureSize && hasLargeOrder(key, smallOrderEd25519) &&
		hasLargeOrder(signature[:32], smallOrderEd25519) && ed25519.Verify(key, signed, signature)
}

// validEncryptionKey reports whether other members can encrypt to key.
func (a *algorithms) validEncryptionKey(key []byte) bool {
	if a.kem == ecdh.X25519() {
		return hasLargeOrder(key, smallOrderX25519)
	}
	_, err := a.kem.NewPublicKey(key)
	return err == nil
}

// HPKE fails with an X25519 key of small order, so one such key in the tree would stop the other
// members from committing. Some libraries refuse Ed25519 points of small order, and could not join
// a group that contains one.
var (
	smallOrderX25519 = smallOrderPoints(
		"e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
		"5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f1157")
	smallOrderEd25519 = smallOrderPoints(
		"26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05",
		"c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a")
)

// smallOrderPoints returns the coordinates 0, 1, p-1, p and p+1, and those of the points of order 8.
func smallOrderPoints(order8 ...string) map[[32]byte]bool {
	points := map[[32]byte]bool{{0}: true, {1}: true}
	high := strings.Repeat("ff", 30) + "7f"
	for _, text := range append(order8, "ec"+high, "ed"+high, "ee"+high) {
		point, err := hex.DecodeString(text)
		if err != nil {
			panic(err)
		}
		points[[32]byte(point)] = true
	}
	return points
}

func hasLargeOrder(point []byte, small map[[32]byte]bool) bool {
	if len(point) != 32 {
		return false
	}
	coordinate := [32]byte(point)
	coordinate[31] &= 0x7f // the top bit is not part of the coordinate
	return !small[coordinate]
}
