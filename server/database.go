package server

import (
	"context"
	"hash/maphash"

	"github.com/cespare/xxhash/v2"

	"catbird/conversation"
)

// replaceableStore is a store whose database can be replaced while the node runs.
type replaceableStore interface {
	WatchIdentity(f func(id uint64)) (stop func())
	RecheckIdentity()
	Schema() string
}

// processSeed gives an embedded database an identity that no other process has.
var processSeed = maphash.MakeSeed()

// watchDatabase passes the identity of the database to the hub and the cluster. When PostgreSQL is replaced or
// restarted, it makes the node discard what it holds in memory, because the database may have lost its latest writes.
// An embedded database cannot be replaced while the node runs.
func (s *Server) watchDatabase() {
	db, ok := s.db.(replaceableStore)
	if !ok {
		id := max(1, maphash.String(processSeed, s.cfg.Database.DataDir))
		s.events.SetDatabase(id)
		s.cluster.SetDatabase(id)
		return
	}
	stop := db.WatchIdentity(func(id uint64) {
		if s.events.SetDatabase(id) { // the hub's id omits the schema, as in the notifications of release 0.3
			s.cluster.Session.Replace()
			s.log.Warn("the database was restarted or replaced: reconnecting subscribers and reloading conversations")
		}
		s.cluster.SetDatabase(max(1, id^xxhash.Sum64String(db.Schema())))
	})
	s.hooks.Add("database identity", 0, func(context.Context) error {
		stop()
		return nil
	})
}

// recheckDatabase asks the store to read the identity of the database again. watchDatabase receives the result.
func (s *Server) recheckDatabase() {
	if db, ok := s.db.(replaceableStore); ok {
		db.RecheckIdentity()
	}
}

// checkDatabase returns an error for operators if the cluster uses another database than this node.
func (s *Server) checkDatabase() error {
	if problem := s.cluster.DatabaseProblem(); problem != "" {
		return conversation.NewError(conversation.Unavailable, "%s", problem)
	}
	return nil
}
