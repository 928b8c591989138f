package catbird

import (
	"context"
	"net/url"
	"slices"
	"strconv"
)

// DeviceState has the results of the queries that a device makes after it has connected. Lists have their first page.
type DeviceState struct {
	GetDevices         struct{ Devices []DeviceDetails }   `json:"getDevices"`
	ListKeyPackages    KeyPackages                         `json:"listKeyPackages"`
	GetKeyPackages     KeyPackages                         `json:"getKeyPackages"` // of the caller, if it has several devices
	GetWelcomes        Welcomes                            `json:"getWelcomes"`    // as from GetAllWelcomes
	GetHistoryRequests struct{ Requests []HistoryRequest } `json:"getHistoryRequests"`
	GetLinks           Links                               `json:"getLinks"`
	GetBlocks          Blocks                              `json:"getBlocks"`
	GetBackups         Backups                             `json:"getBackups"`
	GetPushKey         struct{ ServerKey string }          `json:"getPushKey"`
	// PushDigest identifies the device's push subscription. It is "" unless there is a valid one.
	PushDigest string `json:"pushDigest"`
}

// GetDeviceState replaces the queries of a [DeviceState] with one request.
func (a *Caller) GetDeviceState(ctx context.Context) (out DeviceState, err error) {
	err = a.query(ctx, "getDeviceState", a.withDevice(url.Values{}), &out)
	return out, err
}

// Notification names the message of a notification that a device shows. For an invitation, Seq is 0.
type Notification struct {
	ConvoID string
	Seq     int64
}

func (n Notification) encode() string { return strconv.FormatInt(n.Seq, 10) + ":" + n.ConvoID }

// GetOutdated returns those of 1 to 100 notifications whose conversation was read, muted or left, or whose message is gone.
func (a *Caller) GetOutdated(ctx context.Context, shown []Notification) ([]Notification, error) {
	q := url.Values{}
	for _, n := range shown {
		q.Add("notifications", n.encode())
	}
	var out struct{ Outdated []string }
	err := a.query(ctx, "getOutdated", q, &out)
	return slices.DeleteFunc(slices.Clone(shown), func(n Notification) bool { return !slices.Contains(out.Outdated, n.encode()) }), err
}
