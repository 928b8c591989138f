package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"catbird/events/push"
	"catbird/persistence"
	"catbird/router/admin"
	"catbird/server/backups"
	"catbird/server/status"
)

type accountCmd struct {
	Account string `arg:"" help:"The account's DID, handle or profile URL."`
	Convo   string `arg:"" optional:"" help:"A conversation's id. Without it, the account's latest conversations are listed."`
}

// accountView is what the database and each node have about an account.
type accountView struct {
	admin.AccountReport
	Nodes []nodeResult[admin.Activity] `json:"nodes"`
}

// Run shows an account. A node that does not respond is named, and is no failure.
func (c *accountCmd) Run(ctx context.Context, t *tool) error {
	return queryWithHandles(ctx, t, func(entry *admin.Client) (v accountView, err error) {
		if v.AccountReport, err = entry.Account(ctx, c.Account, c.Convo); isTooOld(err) {
			return v, errors.New("this node is too old for this command: name an upgraded one with --node")
		} else if err != nil {
			return v, err
		}
		v.Nodes, err = onNodes(ctx, t, nodeChoice{}, t.timeoutOr(watchTimeout), func(_ admin.Member, node *admin.Client) (admin.Activity, error) {
			return node.Activity(ctx, v.DID)
		})
		return v, err
	}, c.write)
}

func (c *accountCmd) write(w io.Writer, v accountView, lookUp handleLookup) error {
	dids := []string{v.DID}
	for _, d := range v.Convos {
		if d.With != "" {
			dids = append(dids, d.With)
		}
	}
	t, names, size := newTable(w), lookUp(dids...), backups.FormatSize
	t.row("account", names.beside(v.DID))
	t.row("access", cmp.Or(v.Refused, "admitted"))
	if v.Ban.Account != "" {
		t.row("banned", formatTime(v.Ban.CreatedAt)+" "+v.Ban.Reason)
	}
	t.row("conversations", formatQuota(v.Used.Convos, v.Limits.Convos, fmt.Sprint(v.Limits.Convos)))
	t.row("messages", formatQuota(v.Used.MessageBytes, v.Limits.MessageBytes, size(v.Limits.MessageBytes)))
	t.row("files", formatQuota(v.Used.FileBytes, v.Limits.FileBytes, size(v.Limits.FileBytes)))
	if v.Limits.BackupBytes > 0 {
		t.row("backups", formatQuota(v.Used.BackupBytes, v.Limits.BackupBytes, size(v.Limits.BackupBytes)))
	}
	t.row()
	v.writeDevices(t)
	switch {
	case c.Convo != "":
		t.row()
		t.row(v.explainDelivery())
	case len(v.Convos) > 0:
		t.row()
		t.row("LATEST CONVERSATIONS", "LAST ENTRY", "UNREAD", "WITH")
		for _, d := range v.Convos {
			t.row(d.ID, formatTime(d.LastEntryAt), d.Unread, cmp.Or(names[d.With].Handle, d.With, "a group"))
		}
	}
	return t.Flush()
}

func formatQuota(used, limit int64, limitText string) string {
	if limit == 0 {
		return "no quota"
	}
	return fmt.Sprintf("%d%% of %s", 100*used/limit, limitText)
}

func (v accountView) writeDevices(t table) {
	connected := map[string][]string{} // the nodes of each device
	for _, n := range v.Nodes {
		for _, device := range slices.Compact(slices.Sorted(slices.Values(n.Value.Connected))) {
			connected[device] = append(connected[device], n.Node)
		}
	}
	if len(v.Devices)+len(v.Convos) == 0 && v.Membership.DID == "" {
		t.row("The account has no registered device and no conversation here. Check that it is the right one.")
	} else if len(v.Devices) == 0 {
		t.row("The account has no registered device.")
	} else {
		t.row("DEVICE", "NAME", "LAST SEEN", "CONNECTED TO", "PUSH")
	}
	for _, d := range v.Devices {
		t.row(cmp.Or(d.ID, "-"), cmp.Or(d.Name, "-"), formatOptionalTime(d.LastSeenAt), cmp.Or(strings.Join(connected[d.ID], ", "), "-"), v.describePush(d))
		delete(connected, d.ID)
	}
	for _, nodes := range connected {
		t.row("A client without a registered device is connected to " + strings.Join(nodes, ", ") + ".")
	}
	for _, n := range v.Nodes {
		if n.Problem != "" {
			t.row("Connections and pushes may be missing: " + n.Problem)
		}
	}
}

// describePush returns a device's subscription, and the latest answer that any node has received for it.
func (v accountView) describePush(d persistence.AccountDevice) string {
	var last push.Answer
	for _, n := range v.Nodes {
		for _, a := range n.Value.Pushes {
			if a.DID == d.DID && a.Device == d.ID && a.At.After(last.At) {
				last = a
			}
		}
	}
	subscription := cmp.Or(d.PushHost, "no subscription")
	if d.PushHost == "" && d.PushEnded {
		subscription += " (its push service ended one)"
	}
	if last.At.IsZero() {
		return subscription
	}
	return strings.TrimSuffix(fmt.Sprintf("%s; %s at %s: %s", subscription, last.Outcome, formatTime(last.At), last.Error), ": ")
}

// explainDelivery says where delivery stands in the requested conversation.
func (v accountView) explainDelivery() string {
	m := v.Membership
	switch {
	case m.DID == "":
		return "The account is not a member of this conversation, so it receives nothing."
	case m.LeftAt != nil:
		return fmt.Sprintf("The account left this conversation, or was removed, at %s, and receives nothing newer.", formatTime(*m.LeftAt))
	case m.Hidden || len(v.Convos) == 0:
		return "The account does not see this conversation, because it has blocked its inviter."
	}
	d := v.Convos[0]
	read := "has " + status.Count(int(d.Unread), "unread message")
	if m.ReadSeq != nil && *m.ReadSeq > 0 {
		read = fmt.Sprintf("has read up to entry %d, and %s", *m.ReadSeq, read)
	}
	text := fmt.Sprintf("The conversation is stored up to entry %d (%s); the account %s.", d.LastSeq, formatTime(d.LastEntryAt), read)
	if d.LastSeq == 0 {
		text = "Nothing is stored in the conversation yet."
	}
	add := func(applies bool, sentence string) {
		if applies {
			text += " " + sentence
		}
	}
	add(d.ReplacedBy != "", "The conversation was replaced, and continues in "+d.ReplacedBy+".")
	add(d.Invited, "The account has not accepted the invitation.")
	add(d.Muted, "The account has muted the conversation.")
	add(v.InGroup != nil && len(v.InGroup) == 0, "None of its devices is in the group, so none can decrypt messages until it joins.")
	for _, device := range v.Devices {
		add(len(v.InGroup) > 0 && !slices.Contains(v.InGroup, device.ID), "Its device "+device.ID+" is not in the group, and cannot decrypt messages until it joins.")
	}
	add(v.InGroup == nil, "The conversation is not protected, so the server does not know which devices are in its group.")
	add(d.WelcomePending, "A device has not yet used the welcome with which it joins.")
	return text
}
