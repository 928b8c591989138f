package router

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"strconv"
	"strings"

	"catbird/conversation"
	"catbird/persistence"
)

type getDeviceStateInput struct {
	DeviceID    string `json:"deviceId"`
	CipherSuite string `json:"cipherSuite"`
}

// getDeviceStateOutput has the outputs of other queries, under their names.
type getDeviceStateOutput struct {
	Devices         getDevicesOutput         `json:"getDevices"`
	OwnKeyPackages  listKeyPackagesOutput    `json:"listKeyPackages"`
	KeyPackages     *getKeyPackagesOutput    `json:"getKeyPackages,omitempty"`
	Welcomes        getWelcomesOutput        `json:"getWelcomes"`
	HistoryRequests getHistoryRequestsOutput `json:"getHistoryRequests"`
	Links           getLinksOutput           `json:"getLinks"`
	Blocks          getBlocksOutput          `json:"getBlocks"`
	Backups         getBackupsOutput         `json:"getBackups"`
	PushKey         *getPushKeyOutput        `json:"getPushKey,omitempty"`
	PushDigest      string                   `json:"pushDigest,omitempty"`
}

// getDeviceState answers the queries that follow a connect.
func (rt *Router) getDeviceState(r *request, in *getDeviceStateInput) (getDeviceStateOutput, error) {
	if err := conversation.CheckDeviceID(in.DeviceID); err != nil {
		return getDeviceStateOutput{}, err
	}
	records, err := persistence.ReadDeviceRecords(r.ctx, rt.config.Store, r.caller, in.DeviceID)
	if err != nil {
		return getDeviceStateOutput{}, err
	}
	return rt.deviceState(r, in, &records)
}

// deviceState completes the records of a device. Most of the other lists are usually empty, and are not read.
func (rt *Router) deviceState(r *request, in *getDeviceStateInput, records *persistence.DeviceRecords) (out getDeviceStateOutput, err error) {
	has := &records.Summary
	out = getDeviceStateOutput{
		OwnKeyPackages:  viewOwnKeyPackages(records.KeyPackages),
		Welcomes:        getWelcomesOutput{Welcomes: []welcomeView{}},
		HistoryRequests: getHistoryRequestsOutput{Requests: []historyRequestView{}},
		Links:           getLinksOutput{Links: []linkView{}, Asked: []askedView{}},
		Blocks:          getBlocksOutput{Blocks: []blockView{}},
		Backups:         getBackupsOutput{Backups: []backupView{}, Quota: rt.backupQuota()},
	}
	readIf := func(needed bool, read func()) {
		if needed && err == nil {
			read()
		}
	}
	page := new(int64(conversation.MaxPage))
	out.Devices, err = rt.viewDevices(r, in.DeviceID, records.Devices)
	readIf(len(out.Devices.Devices) > 1, func() {
		out.KeyPackages = &getKeyPackagesOutput{}
		*out.KeyPackages, err = rt.getKeyPackages(r, &getKeyPackagesInput{[]string{r.caller}, in.CipherSuite})
	})
	readIf(has.Welcomes, func() {
		out.Welcomes, err = rt.getWelcomes(r, &getWelcomesInput{DeviceID: in.DeviceID, Limit: page, Former: true})
	})
	readIf(has.HistoryRequests, func() { out.HistoryRequests, err = rt.getHistoryRequests(r, &getHistoryRequestsInput{}) })
	readIf(has.Links, func() { out.Links, err = rt.getLinks(r, &getLinksInput{}) })
	readIf(has.Blocks, func() { out.Blocks, err = rt.getBlocks(r, &getBlocksInput{Limit: page}) })
	readIf(has.Backups, func() { out.Backups, err = rt.getBackups(r, &getBackupsInput{}) })
	if rt.config.WebPush != nil && has.PushKey != nil {
		out.PushKey, out.PushDigest = &getPushKeyOutput{base64.RawURLEncoding.EncodeToString(has.PushKey)}, pushDigest(has)
	}
	return out, err
}

// pushDigest identifies a device's subscription without revealing its secrets. It is "" if there is none, or if
// putPushSubscription would report that its key or its endpoint is no longer valid.
func pushDigest(d *persistence.DeviceSummary) string {
	p, encode := &d.Push, base64.RawURLEncoding.EncodeToString
	if !bytes.Equal(p.ServerKey, d.PushKey) || bytes.Equal(d.EndedPush, persistence.EndpointHash(p.Endpoint)) {
		return ""
	}
	fields := []string{p.Endpoint, encode(p.P256DH), encode(p.Auth), encode(p.ServerKey), p.URL}
	if p.MaxSize > 0 {
		fields = append(fields, strconv.Itoa(p.MaxSize))
	}
	sum := sha256.Sum256([]byte(strings.Join(fields, "\n")))
	return hex.EncodeToString(sum[:])
}

type getOutdatedInput struct {
	Notifications []string `json:"notifications" xrpc:"required"`
}

type getOutdatedOutput struct {
	Outdated []string `json:"outdated"`
}

// getOutdated returns those of a device's notifications that it should close.
func (rt *Router) getOutdated(r *request, in *getOutdatedInput) (getOutdatedOutput, error) {
	out := getOutdatedOutput{Outdated: []string{}}
	if len(in.Notifications) > conversation.MaxPage {
		return out, conversation.NewError(conversation.InvalidRequest, "notifications: must have at most %d entries", conversation.MaxPage)
	}
	shown := make([]persistence.Shown, len(in.Notifications))
	for i, text := range in.Notifications {
		number, id, _ := strings.Cut(text, ":")
		seq, seqErr := strconv.ParseInt(number, 10, 64)
		convo, err := conversation.ParseConvoID(id)
		if seqErr != nil || seq < 0 || err != nil {
			return out, conversation.NewError(conversation.InvalidRequest, "notifications: each must be a seq, a colon and a convoId")
		}
		shown[i] = persistence.Shown{Convo: convo, Seq: seq}
	}
	outdated, err := rt.config.Store.Outdated(r.ctx, r.caller, shown)
	for i, is := range outdated {
		if is {
			out.Outdated = append(out.Outdated, in.Notifications[i])
		}
	}
	return out, err
}
