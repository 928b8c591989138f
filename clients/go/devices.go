package catbird

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// Device is one MLS client of an account; see Config.DeviceID.
type Device struct {
	DeviceID string `json:"deviceId,omitempty"`
}

func (c *Client) device() Device { return Device{c.cfg.DeviceID} }

func (a *Caller) withDevice(q url.Values) url.Values {
	if id := a.c.cfg.DeviceID; id != "" {
		q.Set("deviceId", id)
	}
	return q
}

// NewKeyPackage is a key package to publish. A last-resort key package is used when no other is
// left, and can be used more than once.
type NewKeyPackage struct {
	KeyPackage  []byte    `json:"keyPackage"`
	CipherSuite string    `json:"cipherSuite"`
	Expires     time.Time `json:"expires,omitzero"`
	LastResort  bool      `json:"lastResort,omitempty"`
}

// Supply counts the unused key packages of a device.
type Supply struct {
	CipherSuite string `json:"cipherSuite"`
	Available   int    `json:"available"` // excluding the last-resort key package
	LastResort  bool   `json:"lastResort"`
}

// PublishKeyPackages registers this device and publishes key packages for it. With replace, its
// other key packages are deleted.
func (a *Caller) PublishKeyPackages(ctx context.Context, packages []NewKeyPackage, replace bool) ([]Supply, error) {
	key := rand.Text()
	in := map[string]any{"deviceId": a.c.cfg.DeviceID, "keyPackages": append([]NewKeyPackage{}, packages...), "replace": replace, "idempotencyKey": key}
	var out struct{ Supply []Supply }
	err := a.change(ctx, "publishKeyPackages", "", in, key, nil, &out)
	return out.Supply, err
}

// ListKeyPackages returns the hashes of this device's unused key packages, oldest first.
func (a *Caller) ListKeyPackages(ctx context.Context) ([]KeyPackage, error) {
	var out KeyPackages
	err := a.query(ctx, "listKeyPackages", a.withDevice(url.Values{}), &out)
	return out.KeyPackages, err
}

// GetDevices returns the caller's devices.
func (a *Caller) GetDevices(ctx context.Context) ([]Device, error) {
	var out struct{ Devices []Device }
	err := a.query(ctx, "getDevices", url.Values{}, &out)
	return out.Devices, err
}

// DeviceDetails describes one of the caller's own devices. Unknown times are zero.
type DeviceDetails struct {
	DeviceID     string    `json:"deviceId"`
	Name         string    `json:"name"` // empty unless the device has published one
	RegisteredAt time.Time `json:"registeredAt"`
	LastSeenAt   time.Time `json:"lastSeenAt"` // when it last created a session or published key packages
}

// GetDeviceDetails returns the caller's devices with their times.
func (a *Caller) GetDeviceDetails(ctx context.Context) ([]DeviceDetails, error) {
	var out struct{ Devices []DeviceDetails }
	err := a.query(ctx, "getDevices", url.Values{}, &out)
	return out.Devices, err
}

// The results of [Caller.GetDeviceStatus].
const (
	DeviceRegistered = "registered"
	DeviceRemoved    = "removed"
	DeviceUnknown    = "unknown" // the service has no record of the device
)

// GetDeviceStatus returns the status of one of the caller's devices. The default device has no
// status, so the result for the id "" is "".
func (a *Caller) GetDeviceStatus(ctx context.Context, deviceID string) (string, error) {
	var out struct{ Status string }
	err := a.query(ctx, "getDevices", url.Values{"deviceId": {deviceID}}, &out)
	return out.Status, err
}

// RemoveDevice deletes a device of the caller, with its key packages, welcomes and sessions.
func (a *Caller) RemoveDevice(ctx context.Context, deviceID string) error {
	return a.c.do(ctx, request{endpoint: "removeDevice", did: a.did, body: map[string]string{"deviceId": deviceID}, idempotent: true}, nil)
}

// RemoveStolenDevice is like RemoveDevice, but also ends the device's invitation links, and returns their conversations.
func (a *Caller) RemoveStolenDevice(ctx context.Context, deviceID string) (convoIDs []string, err error) {
	var out struct {
		EndedLinks []string `json:"endedLinks"`
	}
	err = a.c.do(ctx, request{endpoint: "removeDevice", did: a.did, body: map[string]any{"deviceId": deviceID, "endLinks": true}, idempotent: true}, &out)
	return out.EndedLinks, err
}

// Members are the members of a conversation in an epoch.
type Members struct {
	Members []Member `json:"members"`
	Epoch   int64    `json:"epoch"`
	Cursor  string   `json:"cursor"` // for [Caller.UpdateMembers]
}

// GetMembers returns the members of a conversation with their devices.
func (a *Caller) GetMembers(ctx context.Context, convoID string) (out Members, err error) {
	err = a.query(ctx, "getMembers", url.Values{"convoId": {convoID}}, &out)
	return out, err
}

// UpdateMembers is like GetMembers, but transfers only what has changed since known, which is an
// earlier result of either method. It does not modify known.
func (a *Caller) UpdateMembers(ctx context.Context, convoID string, known Members) (Members, error) {
	var out struct {
		Members []Member `json:"members"`
		Epoch   int64    `json:"epoch"`
		Cursor  string   `json:"cursor"`
		Partial bool     `json:"partial"`
		Removed []string `json:"removed"`
		Admins  []string `json:"admins"`
	}
	if err := a.query(ctx, "getMembers", url.Values{"convoId": {convoID}, "since": {known.Cursor}}, &out); err != nil {
		return Members{}, err
	}
	if out.Partial {
		replaced := map[string]bool{}
		for _, did := range out.Removed {
			replaced[did] = true
		}
		for _, m := range out.Members {
			replaced[m.DID] = true
		}
		for _, m := range known.Members {
			if m.Admin = slices.Contains(out.Admins, m.DID); !replaced[m.DID] {
				out.Members = append(out.Members, m)
			}
		}
		slices.SortFunc(out.Members, func(a, b Member) int { return cmp.Or(a.JoinedAt.Compare(b.JoinedAt), cmp.Compare(a.DID, b.DID)) })
	}
	return Members{Members: out.Members, Epoch: out.Epoch, Cursor: out.Cursor}, nil
}

// GroupInfo is the MLS GroupInfo of an epoch.
type GroupInfo struct {
	GroupInfo   []byte `json:"groupInfo"`
	Epoch       int64  `json:"epoch"`
	RatchetTree []byte `json:"ratchetTree"` // of a protected conversation, if GroupInfo lacks it
}

// GetGroupInfo returns the GroupInfo of the current epoch, with which a device of a member joins
// by an external commit.
func (a *Caller) GetGroupInfo(ctx context.Context, convoID string) (out GroupInfo, err error) {
	err = a.query(ctx, "getGroupInfo", url.Values{"convoId": {convoID}}, &out)
	return out, err
}

// PublicState is an epoch of a protected conversation without its secrets, encoded as in RFC 9420.
type PublicState struct {
	GroupContext    []byte `json:"groupContext"`
	RatchetTree     []byte `json:"ratchetTree"`
	ConfirmationTag []byte `json:"confirmationTag"`
}

// GetPublicState returns an earlier epoch in which the caller was a member, or the error PublicStateNotFound.
func (a *Caller) GetPublicState(ctx context.Context, convoID string, epoch int64) (out PublicState, err error) {
	err = a.query(ctx, "getPublicState", url.Values{"convoId": {convoID}, "epoch": {strconv.FormatInt(epoch, 10)}}, &out)
	return out, err
}

// Welcomes is a page of welcomes. Cursor is "" on the last page.
type Welcomes struct {
	Welcomes []Welcome `json:"welcomes"`
	Cursor   string    `json:"cursor"`
}

// GetWelcomes returns a page of this device's pending welcomes. limit 0 means the server's
// default, and cursor "" the first page.
func (a *Caller) GetWelcomes(ctx context.Context, limit int, cursor string) (out Welcomes, err error) {
	return a.getWelcomes(ctx, url.Values{"cursor": {cursor}}, limit)
}

// GetAllWelcomes is like GetWelcomes, but includes periods of membership that have ended. It
// returns the oldest unconfirmed welcome of each conversation.
func (a *Caller) GetAllWelcomes(ctx context.Context, limit int, cursor string) (out Welcomes, err error) {
	return a.getWelcomes(ctx, url.Values{"cursor": {cursor}, "former": {"true"}}, limit)
}

func (a *Caller) getWelcomes(ctx context.Context, q url.Values, limit int) (out Welcomes, err error) {
	q = a.withDevice(q)
	setInt(q, "limit", limit)
	err = a.query(ctx, "getWelcomes", q, &out)
	return out, err
}
