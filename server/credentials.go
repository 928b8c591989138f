package server

import (
	"catbird/cluster/transport"
	"catbird/server/config"
)

// buildCredentials derives the certificates of the internal port from CLUSTER_SECRET, or else from the node's own
// secret. An embedded database must already be locked, so that no other node writes to DATA_DIR.
func (s *Server) buildCredentials() (err error) {
	settings := s.cfg.Cluster
	if settings.Secret == "" {
		if settings.Secret, err = config.EnsureOwnSecret(s.cfg.Database.DataDir); err != nil {
			s.log.Warn("the admin API is closed, because its secret cannot be stored: make DATA_DIR writable or set CLUSTER_SECRET, and restart", "error", err)
			settings.Secret = config.NewSecret() // no client has this secret, so none can use the admin API
		}
	}
	secrets, err := settings.Secrets()
	if err != nil {
		return err
	}
	s.credentials, err = transport.NodeCredentials(secrets, settings.NodeName)
	return err
}
