package server

import (
	"context"
	"fmt"
	"strings"
	"time"

	"catbird/cluster/ring"
	"catbird/persistence"
	"catbird/router/admin"
)

// statusTimeout bounds a request for the status of another node.
const statusTimeout = time.Second

// adminNode gives the admin API access to this node and its cluster.
type adminNode struct{ *Server }

func (s *Server) adminAccounts() admin.Accounts {
	m, files := s.cfg.Moderation, s.cfg.Attachments
	return admin.Accounts{
		Store: s.store, Sessions: s.events.SessionsOf, Pushes: s.push.health.Answers,
		Limits: persistence.Quotas{Convos: m.MaxConvos, MessageBytes: m.MaxBytes, FileBytes: files.QuotaBytes, BackupBytes: files.HistoryQuotaBytes},
	}
}

// List implements [admin.Actors].
func (n adminNode) List(limit int, cursor string) (page []admin.Actor, next string) {
	infos, next := n.cluster.Actors.List(limit, cursor)
	for _, i := range infos {
		page = append(page, admin.Actor{
			Convo: i.Convo, Epoch: i.Epoch, Seq: i.Seq, Fence: i.Fence, Mailbox: i.Mailbox,
			IdleSeconds: i.Idle.Seconds(), Trusted: i.Trusted,
		})
	}
	return page, next
}

// Status implements [admin.Cluster].
func (n adminNode) Status(ctx context.Context) admin.Status {
	flags, checks := n.share.Flags(), n.checks(ctx)
	return admin.Status{
		Name: n.cfg.Cluster.NodeName, State: n.announcedState().String(), Version: n.version,
		ActorsEnabled: flags.ActorSystem, RolloutPercent: flags.RolloutPercent, ActiveActors: n.cluster.Actors.Active(),
		Rollback:     flags.Rollback,
		RingVersion:  n.cluster.Ring.Table().Version(),
		Clients:      admin.Clients{Subscriptions: n.events.Subscriptions(), MaxSubscriptions: n.events.MaxSubscriptions()},
		InDrainDelay: n.drain.active.Load() && time.Since(*n.drain.since.Load()) < n.cfg.Drain.Delay,
		Private:      n.moderator.gate.Private(),
		Checks: admin.Checks{
			Database: checks.Database, Redis: checks.Redis, Cluster: checks.Cluster, Files: checks.Files, Problems: strings.Join(checks.problems, "\n"),
		},
	}
}

// View implements [admin.Cluster].
func (n adminNode) View() admin.ClusterView {
	table := n.cluster.Ring.Table()
	v := admin.ClusterView{Node: n.cfg.Cluster.NodeName, Ring: admin.Ring{Partitions: ring.Partitions, Version: table.Version()}}
	for _, m := range n.cluster.Members.View().Members() {
		v.Members = append(v.Members, admin.Member{
			Name: m.Name, Address: m.InternalAddress, GossipAddress: m.GossipAddress, State: m.State.String(),
			ActorsEnabled: m.ActorsEnabled, RolloutPercent: m.RolloutPercent, Version: m.Version,
			Partitions: table.Partitions(m.Name),
		})
	}
	return v
}

// Assignment implements [admin.Cluster].
func (n adminNode) Assignment(convo string) (partition int, node string) {
	table := n.cluster.Ring.Table()
	node, _ = table.Owner(convo) // "" if the ring is empty
	return table.Partition(convo), node
}

// Lease implements [admin.Cluster].
func (n adminNode) Lease(ctx context.Context, convo string) (*persistence.Owner, error) {
	owner, live, err := n.cluster.FindLease(ctx, convo)
	if err != nil || !live {
		return nil, err
	}
	return &owner, nil
}

// RequestStatus implements [admin.Cluster].
func (n adminNode) RequestStatus(ctx context.Context, node, address string) (admin.Status, error) {
	c, err := admin.NewClient(admin.ClientConfig{Credentials: n.credentials, Timeout: statusTimeout}, node, "https://"+address)
	if err != nil {
		return admin.Status{}, fmt.Errorf("the address of node %s: %w", node, err)
	}
	return c.Node(ctx)
}
