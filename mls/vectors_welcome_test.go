package mls

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hpke"
	"encoding/binary"
	"slices"
	"testing"

	"golang.org/x/crypto/chacha20poly1305"
)

// welcomeVector contains a Welcome and the secrets of its recipient.
type welcomeVector struct {
	Welcome    hexBytes
	KeyPackage hexBytes `json:"key_package"`
	InitKey    hexBytes `json:"init_priv"`
	PSKs       []struct {
		ID  hexBytes `json:"psk_id"`
		PSK hexBytes
	} `json:"external_psks"`
}

// open decrypts the GroupInfo as the recipient does (RFC 9420, section 12.4.3.1).
func (v welcomeVector) open(t *testing.T) *GroupInfo {
	k, err := ParseKeyPackage(v.KeyPackage)
	noError(t, err)
	w, err := ParseWelcome(v.Welcome)
	noError(t, err)
	recipient := slices.IndexFunc(w.Recipients, func(ref []byte) bool { return bytes.Equal(ref, k.Ref()) })
	if recipient < 0 || w.Suite != k.Suite {
		t.Fatal("the Welcome is not for the key package")
	}
	r := &reader{rest: []byte(v.Welcome[6:])}
	ciphertexts := readList(r, "secrets", MaxProposals, func(r *reader) []byte {
		r.opaque()
		return slices.Concat(r.opaque(), r.opaque())
	})
	encryptedInfo := r.opaque()

	s := keySchedule{t, k.Suite, suites[k.Suite]}
	r = &reader{rest: s.decrypt(v.InitKey, encryptedInfo, ciphertexts[recipient])}
	joinerSecret := r.opaque()
	if r.present() {
		r.opaque() // the path secret
	}
	pskSecret := v.pskSecret(s, readList(r, "keys", MaxProposals, readPSK))
	noError(t, r.err)
	secret := s.expand(s.extract(joinerSecret, pskSecret), "welcome", nil, s.hashSize)
	plaintext, err := s.aead(secret).Open(nil, s.expand(secret, "nonce", nil, 12), encryptedInfo, nil)
	noError(t, err)
	info, err := ParseGroupInfo(plaintext)
	noError(t, err)
	return info
}

func (v welcomeVector) pskSecret(s keySchedule, ids []*PSK) []byte {
	secret := make([]byte, s.hashSize)
	for i, id := range ids {
		for _, known := range v.PSKs {
			if bytes.Equal(known.ID, id.ID) {
				label := binary.BigEndian.AppendUint32(bytes.Clone(id.raw), uint32(i<<16|len(ids)))
				secret = s.extract(s.expand(s.extract(nil, known.PSK), "derived psk", label, s.hashSize), secret)
			}
		}
	}
	return secret
}

type keySchedule struct {
	t     *testing.T
	suite Suite
	*algorithms
}

func (s keySchedule) extract(salt, secret []byte) []byte {
	out, err := hkdf.Extract(s.newHash, secret, salt)
	noError(s.t, err)
	return out
}

func labeled(label string, context []byte) []byte {
	return appendOpaque(appendOpaque(nil, []byte("MLS 1.0 "+label)), context)
}

func (s keySchedule) expand(secret []byte, label string, context []byte, size int) []byte {
	out, err := hkdf.Expand(s.newHash, secret, string(append([]byte{0, byte(size)}, labeled(label, context)...)), size)
	noError(s.t, err)
	return out
}

func (s keySchedule) decrypt(privateKey, context, ciphertext []byte) []byte {
	kdf, aead := hpke.HKDFSHA256(), hpke.AES128GCM()
	switch s.suite {
	case SuiteX25519ChaCha:
		aead = hpke.ChaCha20Poly1305()
	case SuiteP384:
		kdf, aead = hpke.HKDFSHA384(), hpke.AES256GCM()
	case SuiteP521:
		kdf, aead = hpke.HKDFSHA512(), hpke.AES256GCM()
		privateKey = append(make([]byte, 66-len(privateKey)), privateKey...) // the vectors omit leading zeros
	}
	key, err := hpke.DHKEM(s.kem).NewPrivateKey(privateKey)
	noError(s.t, err)
	plaintext, err := hpke.Open(key, kdf, aead, labeled("Welcome", context), ciphertext)
	noError(s.t, err)
	return plaintext
}

func (s keySchedule) aead(secret []byte) cipher.AEAD {
	if s.suite == SuiteX25519ChaCha {
		aead, err := chacha20poly1305.New(s.expand(secret, "key", nil, 32))
		noError(s.t, err)
		return aead
	}
	size := 16
	if s.hashSize > 32 {
		size = 32
	}
	block, err := aes.NewCipher(s.expand(secret, "key", nil, size))
	noError(s.t, err)
	aead, err := cipher.NewGCM(block)
	noError(s.t, err)
	return aead
}
