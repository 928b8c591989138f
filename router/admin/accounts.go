package admin

import (
	"cmp"
	"context"
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"catbird/conversation"
	"catbird/events/push"
	"catbird/persistence"
)

const (
	latestConvos = 10
	maxSessions  = 1000
)

// Accounts contains what the routes that follow one account need.
type Accounts struct {
	Store  persistence.Store
	Limits persistence.Quotas
	// Sessions returns the hash of the access token of each subscription that an account has on this node.
	Sessions func(account string) [][]byte
	// Pushes returns the last answers that this node has received from the push services of an account.
	Pushes func(account string) []push.Answer
}

// AccountReport describes an account. It has no content, no name of a conversation and no secret.
type AccountReport struct {
	DID string `json:"did"`
	// Refused is the error that all requests of the account get, or "".
	Refused string             `json:"refused,omitempty"`
	Limits  persistence.Quotas `json:"limits"`
	persistence.AccountOverview
	Convos []Delivery `json:"conversations"`
	// InGroup has the account's devices in the MLS group of the requested conversation, or is nil if they are unknown.
	InGroup []string `json:"devicesInGroup"`
}

// Delivery is where delivery to a member stands in a conversation. [persistence.ConvoView] describes its fields.
type Delivery struct {
	ID             string    `json:"convoId"`
	With           string    `json:"with,omitempty"` // the other account of a direct conversation
	LastSeq        int64     `json:"lastSeq"`
	LastEntryAt    time.Time `json:"lastEntryAt,omitzero"`
	Unread         int64     `json:"unread"`
	Invited        bool      `json:"invited"`
	Muted          bool      `json:"muted"`
	WelcomePending bool      `json:"welcomePending"`
	ReplacedBy     string    `json:"replacedBy,omitempty"`
}

// Activity is what only one node has about an account.
type Activity struct {
	// Connected has the device of each subscription, or "" if the client has named none.
	Connected []string      `json:"connected"`
	Pushes    []push.Answer `json:"pushes"`
}

func (a *API) getAccount(ctx context.Context, account string, query url.Values) (_ any, err error) {
	r, store, convo := AccountReport{DID: account, Limits: a.cfg.Accounts.Limits}, a.cfg.Accounts.Store, strings.TrimSpace(query.Get("convoId"))
	if convo != "" {
		if convo, err = conversation.ParseConvoID(convo); err != nil {
			return nil, err
		}
	}
	if r.AccountOverview, err = store.AccountOverview(ctx, account, convo); err != nil {
		return nil, err
	}
	for i, d := range r.Devices {
		if endpoint, err := url.Parse(d.PushEndpoint); err == nil {
			r.Devices[i].PushHost = endpoint.Hostname()
		}
	}
	if refusal := a.cfg.Moderation.Gate.Admit(ctx, account); refusal != nil {
		r.Refused = refusal.Error()
	}
	page, err := store.Convos(ctx, persistence.ConvosQuery{Caller: cmp.Or(r.Membership.DID, account), Convo: convo, Limit: latestConvos, NoMembers: true})
	for i := range page.Convos {
		c := &page.Convos[i]
		r.Convos = append(r.Convos, Delivery{
			ID: c.ID, With: c.Direct.Other(account), LastSeq: c.LastSeq, LastEntryAt: c.LastEntryAt, Unread: c.Unread,
			Invited: c.Invited, Muted: c.Muted, WelcomePending: c.WelcomePending, ReplacedBy: c.ReplacedBy,
		})
		if convo != "" && c.Protected {
			source, err := store.LoadGroup(ctx, convo)
			if err != nil {
				return nil, err
			}
			r.InGroup = source.Restore().DevicesOf(account)
		}
	}
	return r, err
}

func (a *API) getActivity(ctx context.Context, account string, _ url.Values) (any, error) {
	activity := Activity{Pushes: a.cfg.Accounts.Pushes(account)}
	sessions, err := a.cfg.Accounts.Store.AccountRecords(ctx, account, persistence.RecordSession, "", maxSessions)
	for _, hash := range a.cfg.Accounts.Sessions(account) {
		device := ""
		if i := slices.IndexFunc(sessions, func(s persistence.Record) bool { return s.Key == hex.EncodeToString(hash) }); i >= 0 {
			device = sessions[i].Device
		}
		activity.Connected = append(activity.Connected, device)
	}
	return activity, err
}

// Account describes an account, and its membership in convo unless that is "".
func (c *Client) Account(ctx context.Context, account, convo string) (r AccountReport, err error) {
	return r, c.do(ctx, http.MethodGet, "/accounts/"+segment(account)+"?"+url.Values{"convoId": {convo}}.Encode(), nil, &r)
}

// Activity returns what only this node has about an account.
func (c *Client) Activity(ctx context.Context, account string) (a Activity, err error) {
	return a, c.do(ctx, http.MethodGet, "/accounts/"+segment(account)+"/activity", nil, &a)
}
