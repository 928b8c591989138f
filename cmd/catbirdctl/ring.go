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
	OfMean      float64 `json:"ofMean"`      // partitions relative to the mean
	RingVersion *uint64 `json:"ringVersion"` // of the member; nil if unknown
}

// newRingView returns the ring of a cluster.
func newRingView(v admin.ClusterView) ringView {
	r := ringView{Node: v.Node, Partitions: v.Ring.Partitions, Version: v.Ring.Version, Agree: countMembers(v).agree, Members: []ringShare{}}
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
		r.Members = append(r.Members, share)
	}
	return r
}

// writeRing writes the assignment of the partitions.
func writeRing(w io.Writer, r ringView) error {
	t := newTable(w)
	t.row("partitions", r.Partitions)
	t.row("version", formatRingVersion(r.Version))
	t.row("agreed by", fmt.Sprintf("%d of %d nodes", r.Agree, len(r.Members)))
	t.row()
	t.row("NODE", "STATE", "PARTITIONS", "SHARE", "OF MEAN", "RING")
	for _, m := range r.Members {
		version := "-"
		if m.RingVersion != nil {
			version = formatRingVersion(*m.RingVersion)
		}
		t.row(m.Name, m.State, m.Partitions, fmt.Sprintf("%.1f%%", 100*m.Share), fmt.Sprintf("%.2f", m.OfMean), version)
	}
	return t.Flush()
}

// formatRingVersion formats a version as nodes log it.
func formatRingVersion(v uint64) string { return fmt.Sprintf("%x", v) }
