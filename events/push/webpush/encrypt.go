package webpush

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

const (
	// AuthSize is the size of a subscription's authentication secret.
	AuthSize = 16

	saltSize = 16
	// maxBody is the size that every push service accepts. It is also the record size in the header.
	maxBody = 4096
	// overhead is the header with the sender's key, the delimiter of the padding, and the tag.
	overhead = saltSize + 4 + 1 + 65 + 1 + 16
	// bodyStep is the unit of a body's size. With ids of ordinary length, all bodies have one unit.
	bodyStep = 1024
)

// seal returns the padded and encrypted body of a request. It has size bytes, or a multiple of bodyStep if text needs more.
func seal(text []byte, size int, deviceKey, auth []byte) ([]byte, error) {
	if len(text)+overhead > size {
		size = (len(text) + overhead + bodyStep - 1) / bodyStep * bodyStep
	}
	if size > maxBody {
		return nil, errors.New("the payload is too large")
	}
	own, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate a key: %w", err)
	}
	salt := make([]byte, saltSize)
	_, _ = rand.Read(salt) // never fails
	return encrypt(text, size-overhead-len(text), deviceKey, auth, own, salt)
}

// encrypt implements section 3 of RFC 8291. Neither own nor salt may be used twice.
func encrypt(text []byte, padding int, deviceKey, auth []byte, own *ecdh.PrivateKey, salt []byte) ([]byte, error) {
	device, err := ecdh.P256().NewPublicKey(deviceKey)
	if err != nil {
		return nil, fmt.Errorf("read the device's key: %w", err)
	}
	shared, err := own.ECDH(device)
	if err != nil {
		return nil, fmt.Errorf("agree on a key: %w", err)
	}
	ownKey := own.PublicKey().Bytes()
	secret, secretErr := hkdf.Key(sha256.New, shared, auth, "WebPush: info\x00"+string(deviceKey)+string(ownKey), 32)
	key, keyErr := hkdf.Key(sha256.New, secret, salt, "Content-Encoding: aes128gcm\x00", 16)
	nonce, nonceErr := hkdf.Key(sha256.New, secret, salt, "Content-Encoding: nonce\x00", 12)
	block, blockErr := aes.NewCipher(key)
	if err := errors.Join(secretErr, keyErr, nonceErr, blockErr); err != nil {
		return nil, fmt.Errorf("derive the key: %w", err)
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, fmt.Errorf("create the cipher: %w", err)
	}
	const lastRecord = 2
	header := slices.Concat(salt, binary.BigEndian.AppendUint32(nil, maxBody), []byte{byte(len(ownKey))}, ownKey)
	return gcm.Seal(header, nonce, slices.Concat(text, []byte{lastRecord}, make([]byte, padding)), nil), nil
}
