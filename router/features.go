package router

// features returns the optional behaviors of this service that clients can rely on.
func (rt *Router) features() []string {
	features := []string{"protectedConversations", "deletions", "directConversations"}
	if rt.config.Files.Store != nil {
		features = append(features, "attachments", "historyTransfer")
	}
	if rt.config.Policy.AnyMemberRemoves {
		features = append(features, "anyMemberRemoves")
	}
	if rt.config.WebPush != nil {
		features = append(features, "webPush")
	}
	return append(features, "bookmarks", "notices", "mutes", "links", "sharedLinks", "addDevices")
}
