package main

import "catbird/router"

// permissionSetName names the lexicon that an OAuth client requests with an include: scope.
const permissionSetName = "authChat"

// permission is one entry of a permission set: https://atproto.com/specs/permission.
type permission struct {
	Type       string   `json:"type"`
	Resource   string   `json:"resource"`
	Collection []string `json:"collection,omitzero"`
	InheritAud bool     `json:"inheritAud,omitzero"`
	LXM        []string `json:"lxm,omitzero"`
}

// permissionSet grants the device records, and all methods at the service that the scope names.
// createSession alone grants as much, but the proxy of a PDS needs each method. The consent page
// shows the title and the detail.
func (a *api) permissionSet() *lexicon {
	methods := make([]string, len(a.methods))
	for i, m := range a.methods {
		methods[i] = router.Prefix + m.name
	}
	return &lexicon{
		Type:  "permission-set",
		Title: "Encrypted chat",
		Detail: "Read and send encrypted messages as you, manage your conversations, add and remove your chat devices, " +
			"and export or delete your chat data. The list of your chat devices is public.",
		Permissions: []permission{
			{Type: "permission", Resource: "repo", Collection: []string{router.Prefix + "device"}},
			{Type: "permission", Resource: "rpc", InheritAud: true, LXM: methods},
		},
	}
}
