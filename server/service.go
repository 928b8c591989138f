package server

import (
	"net/http"
	"strings"

	"catbird/internal/disk"
	"catbird/persistence/blob"
	"catbird/router"
	"catbird/router/admin"
)

// describeService returns the facts that catbirdctl status checks.
func (s *Server) describeService() admin.Service {
	did, _, _ := strings.Cut(s.cfg.Auth.ServiceDID, "#")
	d := admin.Service{
		DID: did, URL: s.cfg.Server.PublicURL, App: s.cfg.Site.Domain != "", Upload: s.largestUpload(), Embedded: s.cfg.Embedded(),
		Push: s.push.health.Services(), Allowed: len(s.moderator.gate.Allowed()),
		RetentionSeconds: int64(s.cfg.Policy.Retention().Seconds()), Evictable: s.cfg.ConversationPolicy().Evictable,
	}
	host, isWeb := strings.CutPrefix(did, "did:web:")
	switch {
	case d.App:
		d.URL = s.cfg.Site.Origin()
	case d.URL != "":
	case isWeb && !strings.Contains(host, ":") && !bool(s.cfg.Auth.DevTokens): // the same URL as in the DID document
		d.URL = "https://" + strings.Replace(strings.ToLower(host), "%3a", ":", 1)
	}
	if s.evictor != nil {
		d.EvictedAt = s.evictor.EvictedAt()
	}
	if d.Embedded || s.blobDir != nil {
		space := disk.Measure(s.cfg.Database.DataDir)
		d.Disk = &admin.Disk{Size: space.Size, Free: space.Free}
	}
	return d
}

// largestUpload returns the largest request that clients send to the node. If files are in a bucket, uploads go there
// directly and do not count.
func (s *Server) largestUpload() admin.Upload {
	if size := router.LargestUpload(s.cfg.Attachments.MaxUploadBytes); s.blobDir != nil && size > router.LargestBody {
		return admin.Upload{Method: http.MethodPut, Path: blob.PathPrefix + "probe", Bytes: size}
	}
	return admin.Upload{Method: http.MethodPost, Path: "/xrpc/" + router.Prefix + "addMembers", Bytes: router.LargestBody}
}
