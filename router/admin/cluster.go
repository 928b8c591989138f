package admin

import (
	"context"
	"net/http"

	"catbird/persistence"
)

// Checks contains the state of everything that a node depends on.
type Checks struct {
	Database string `json:"database"` // "healthy" or "unhealthy"
	Redis    string `json:"redis"`    // "healthy", "unreachable" or "not configured"
	Cluster  string `json:"cluster"`  // how many members the node sees: "alone" or "3 members"
	// Files is "healthy", "checking", "resuming", "contested", "foreign", "unusable" or "not configured".
	Files string `json:"files,omitempty"`
	// Problems has the problems in the node's /health, one on each line.
	Problems string `json:"problems,omitempty"`
}

// Status is the status of a node, as the node itself reports it.
type Status struct {
	Name           string `json:"name"`
	State          string `json:"state"` // joining, ready, leaving or gone
	Version        string `json:"version"`
	ActorsEnabled  bool   `json:"actorsEnabled"`
	RolloutPercent int    `json:"rolloutPercent"`
	ActiveActors   int    `json:"activeActors"`
	// Rollback is nil if there is none.
	Rollback *Rollback `json:"rollback,omitempty"`
	// RingVersion is the version of the node's hash ring. It is equal on nodes that see
	// the same members.
	RingVersion uint64 `json:"ringVersion"`
	Checks      Checks `json:"checks"`
	// Private is true if the node admits only the accounts of GET /allowed.
	Private bool `json:"private,omitempty"`
	// InDrainDelay is true for DRAIN_DELAY after a drain, while load balancers may still send requests.
	InDrainDelay bool `json:"inDrainDelay,omitempty"`
	Clients
}

// Clients is the number of a node's subscriptions, and their limit. Both are 0 if they are unknown.
type Clients struct {
	Subscriptions    int `json:"subscriptions"`
	MaxSubscriptions int `json:"maxSubscriptions"`
}

// Member is a node as another node sees it. The fields from Rollback on come from the node
// itself, and are unset if it did not respond.
type Member struct {
	Name           string `json:"name"`
	Address        string `json:"address"`                 // host:port of the internal port
	GossipAddress  string `json:"gossipAddress,omitempty"` // host:port; "" without gossip
	State          string `json:"state"`
	ActorsEnabled  bool   `json:"actorsEnabled"`
	RolloutPercent int    `json:"rolloutPercent"`
	Version        string `json:"version"`
	Partitions     int    `json:"partitions"`

	Rollback *Rollback `json:"rollback,omitempty"`

	ActiveActors *int    `json:"activeActors"`
	RingVersion  *uint64 `json:"ringVersion"`
	Checks       *Checks `json:"checks"`
	Private      bool    `json:"private,omitempty"`
	Clients
}

// Ring describes the hash ring that assigns conversations to nodes.
type Ring struct {
	Partitions int `json:"partitions"` // of all members together
	// Version is less than 2^53, so that every JSON parser reads it exactly.
	Version uint64 `json:"version"`
}

// ClusterView is the cluster as one node sees it.
type ClusterView struct {
	Node    string   `json:"node"` // the node that sent the response
	Members []Member `json:"members"`
	Ring    Ring     `json:"ring"`
	Verdict
}

// Ownership contains the node that should own a conversation, and the one that does.
type Ownership struct {
	Convo     string `json:"convoId"`
	Partition int    `json:"partition"`
	// ShouldOwn is the node that the ring assigns the conversation to, "" if the ring is
	// empty.
	ShouldOwn string `json:"shouldOwn"`
	// Lease is the owner according to Redis; nil if there is none or its session has
	// expired.
	Lease *persistence.Owner `json:"lease"`
	// LeaseUnknown reports that Redis did not respond.
	LeaseUnknown bool `json:"leaseUnknown,omitempty"`
	// Claim is the owner according to the database, which is authoritative; nil if there is none.
	Claim *persistence.Owner `json:"claim"`
}

// Cluster gives access to this node and the others. Its methods may be called from any
// goroutine.
type Cluster interface {
	// Status returns the status of this node. It takes up to a second, because it may
	// ping the database.
	Status(ctx context.Context) Status
	// View returns the members, sorted by name, without the fields that only the nodes
	// themselves can provide. It does not block.
	View() ClusterView
	// Assignment returns a conversation's partition, and the node that the ring assigns
	// it to, "" if the ring is empty. It does not block.
	Assignment(convo string) (partition int, node string)
	// Lease returns the owner of a conversation according to Redis; nil if there is none
	// or its session has expired.
	Lease(ctx context.Context, convo string) (*persistence.Owner, error)
	// RequestStatus requests the status of the named node, whose internal port is at
	// address.
	RequestStatus(ctx context.Context, node, address string) (Status, error)
}

func (a *API) getNode(r *http.Request) (int, any, error) {
	return http.StatusOK, a.cfg.Cluster.Status(r.Context()), nil
}

func (a *API) getCluster(r *http.Request) (int, any, error) {
	return http.StatusOK, a.collectStatus(r.Context()), nil
}
