package workload

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// pushKeys are the secrets of a Web Push subscription.
type pushKeys struct {
	private *ecdh.PrivateKey
	auth    [16]byte
}

// pushed is the data of a push.
type pushed struct {
	catbird.Notification
	At         int64    `json:"at"`
	NewSession bool     `json:"newSession"`
	UnreadIn   []string `json:"unreadIn"`
	Log        struct {
		Entries []struct {
			Seq    int64 `json:"seq"`
			Epoch  int64 `json:"epoch"`
			Commit bool  `json:"commit"`
		} `json:"entries"`
	} `json:"log"`
}

// subscribeToPush gives the device of an account a subscription at Config.PushService.
func (e *Engine) subscribeToPush(ctx context.Context, a *account) (err error) {
	k := &a.worker.keys
	if k.private, err = ecdh.P256().GenerateKey(rand.Reader); err != nil {
		return err
	}
	_, _ = rand.Read(k.auth[:]) // never fails
	serverKey, err := a.as.GetPushKey(ctx)
	if err != nil {
		return err
	}
	encode := base64.RawURLEncoding.EncodeToString
	return a.as.PutPushSubscription(ctx, catbird.PushSubscription{
		Endpoint: e.cfg.PushService + "/" + a.as.DID(), P256DH: encode(k.private.PublicKey().Bytes()), Auth: encode(k.auth[:]),
		ServerKey: serverKey, URL: "https://chat.example.org/#/c/{convoId}",
		MaxSize: conversation.MaxPushSize,
	})
}

// Push decrypts the body of a request that Config.PushService has received for an account, whose worker answers it in
// the background. It does nothing outside [Engine.Load], and is safe for concurrent use.
func (e *Engine) Push(did string, body []byte) error {
	if !e.pushes.open.Load() {
		return nil
	}
	a := e.chat.accounts[did]
	if a == nil || a.worker.keys.private == nil {
		return errors.New("a push has arrived for an account without a subscription")
	}
	text, err := a.worker.keys.decrypt(body)
	if err != nil {
		return fmt.Errorf("decrypt a push: %w", err)
	}
	var payload struct {
		Notification struct {
			Data pushed `json:"data"`
		} `json:"notification"`
	}
	if err := json.Unmarshal(text, &payload); err != nil {
		return fmt.Errorf("decode a push: %w", err)
	}
	e.wakeWorker(a, payload.Notification.Data)
	return nil
}

// decrypt reads a body with one record, as RFC 8291 defines it.
func (k *pushKeys) decrypt(body []byte) ([]byte, error) {
	const saltEnd, keyStart, keyEnd = 16, 21, 86
	if len(body) < keyEnd {
		return nil, errors.New("it has no header")
	}
	salt, senderKey := body[:saltEnd], body[keyStart:keyEnd]
	sender, err := ecdh.P256().NewPublicKey(senderKey)
	if err != nil {
		return nil, err
	}
	shared, sharedErr := k.private.ECDH(sender)
	secret, secretErr := hkdf.Key(sha256.New, shared, k.auth[:], "WebPush: info\x00"+string(k.private.PublicKey().Bytes())+string(senderKey), 32)
	key, keyErr := hkdf.Key(sha256.New, secret, salt, "Content-Encoding: aes128gcm\x00", 16)
	nonce, nonceErr := hkdf.Key(sha256.New, secret, salt, "Content-Encoding: nonce\x00", 12)
	block, blockErr := aes.NewCipher(key)
	if err := errors.Join(sharedErr, secretErr, keyErr, nonceErr, blockErr); err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	padded, err := gcm.Open(nil, nonce, body[keyEnd:], nil)
	return bytes.TrimSuffix(bytes.TrimRight(padded, "\x00"), []byte{2}), err
}
