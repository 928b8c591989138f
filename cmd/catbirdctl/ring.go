package main

import (
	"context"
	"fmt"
	"io"

	"catbird/router/admin"
)

type ringCmd struct{}

// Run shows the ring.
func (ringCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(c *admin.Client) (ringView, error) {
		v, err := c.Cluster(ctx)
		return newRingView(v), err
	}, writeRing)
}

// ringView is the assignment of the partitions to the members.
type ringView struct {
	Node       string      `json:"node"` // the node that sent the response
	Partitions int         `json:"partitions"`
	Version    uint64      `json:"version"`
	Agree      int         `json:"agree"` // members known to have this version
	Members    []ringShare `json:"members"`
}

// ringShare is the share of one member.
type ringShare struct {
	Name        string  `json:"name"`
	State       string  `json:"state"`
	Partitions  int     `json:"partitions"`
	Share       float64 `json:"share"`       // of all partitions, 0 to 1
	OfMean      float64 `json:"ofMean"`      // of the mean
	RingVersion *uint64 `json:"ringVersion"` // of the member; nil if unknown
}

// newRingView returns the ring of a cluster.
func newRingView(v admin.ClusterView) ringView {
	r := ringView{Node: v.Node, Partitions: v.Ring.Partitions, Version: v.Ring.Version, Members: []ringShare{}}
	owners := 0
	for _, m := range v.Members {
		if m.Partitions > 0 {
			owners++
		}
	}
	for _, m := range v.Members {
		share := ringShare{Name: m.Name, State: m.State, Partitions: m.Partitions, RingVersion: m.RingVersion}
		if r.Partitions > 0 {
			share.Share = float64(m.Partitions) / float64(r.Partitions)
			share.OfMean = share.Share * float64(owners)
		}
		if m.RingVersion != nil && *m.RingVersion == r.Version {
			r.Agree++
		}
		r.Members = append(r.Members, share)
	}
	return r
}

// writeRing writes the assignment of the partitions.
func writeRing(w io.Writer, r ringView) error {
	t := newTable(w)
	t.row("partitions", r.Partitions)
	t.row("version", ringVersion(r.Version))
	t.row("agreed by", fmt.Sprintf("%d of %d nodes", r.Agree, len(r.Members)))
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(w)
	t = newTable(w)
	t.row("NODE", "STATE", "PARTITIONS", "SHARE", "OF MEAN", "RING")
	for _, m := range r.Members {
		version := "-"
		if m.RingVersion != nil {
			version = ringVersion(*m.RingVersion)
		}
		t.row(m.Name, m.State, m.Partitions, fmt.Sprintf("%.1f%%", 100*m.Share), fmt.Sprintf("%.2f", m.OfMean), version)
	}
	return t.Flush()
}

// ringVersion formats a version as nodes log it.
func ringVersion(v uint64) string { return fmt.Sprintf("%x", v) }

// none stands for a missing owner.
const none = "none"

func formatOwner(o *admin.Owner) string {
	if o == nil {
		return none
	}
	return fmt.Sprintf("%s, fence %d, session %s", o.Node, o.Fence, o.Session)
}

// summarizeOwner describes the ownership in one or two sentences.
func summarizeOwner(o admin.Ownership) string {
	switch {
	case o.Claim == nil && o.ShouldOwn == "":
		return "No node owns the conversation, and the ring is empty."
	case o.Claim == nil:
		return fmt.Sprintf("No node owns the conversation. The next request loads it on %s.", o.ShouldOwn)
	case o.Lease != nil && o.Lease.Session != o.Claim.Session:
		return fmt.Sprintf("%s owns the conversation. The lease is outdated, so other nodes may take a detour.", o.Claim.Node)
	case o.Claim.Node == o.ShouldOwn:
		return fmt.Sprintf("%s owns the conversation, as the ring assigns it.", o.Claim.Node)
	case o.ShouldOwn == "":
		return fmt.Sprintf("%s owns the conversation. The ring is empty.", o.Claim.Node)
	default:
		return fmt.Sprintf("%s owns the conversation, but the ring assigns it to %s. Either it is being handed over, or actors are off on %s.",
			o.Claim.Node, o.ShouldOwn, o.ShouldOwn)
	}
}

// nodeFlags holds the flags of one node.
type nodeFlags struct {
	Node string `json:"node"`
	admin.Flags
}

// writeNodeFlags writes the flags of several nodes.
func writeNodeFlags(w io.Writer, all []nodeFlags) error {
	t := newTable(w)
	t.row("NODE", "ACTOR SYSTEM", "ROLLOUT")
	for _, f := range all {
		t.row(f.Node, onOff(f.ActorSystem), fmt.Sprintf("%d%%", f.RolloutPercent))
	}
	return t.Flush()
}
