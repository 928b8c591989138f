package router

import (
	"catbird/conversation"
	"catbird/persistence"
)

type getDirectInput struct {
	DID string `json:"did" xrpc:"required"`
}

type getDirectOutput struct {
	ConvoID string `json:"convoId,omitempty"`
}

// getDirect returns the live direct conversation of the caller and another account, if there is one.
func (rt *Router) getDirect(r *request, in *getDirectInput) (getDirectOutput, error) {
	if err := conversation.CheckPair("did", r.caller, in.DID); err != nil {
		return getDirectOutput{}, err
	}
	id, err := rt.config.Store.DirectConvo(r.ctx, r.caller, in.DID)
	return getDirectOutput{ConvoID: id}, err
}

type getReachableOutput struct {
	DIDs []string `json:"dids"`
}

// getReachable returns the DIDs for which getKeyPackages would return a key package.
func (rt *Router) getReachable(r *request, in *getKeyPackagesInput) (getReachableOutput, error) {
	dids, err := in.uniqueDIDs()
	if err != nil {
		return getReachableOutput{}, err
	}
	found, err := rt.config.Store.Reachable(r.ctx, persistence.KeyPackagesQuery{Caller: r.caller, DIDs: dids, CipherSuite: in.CipherSuite})
	return getReachableOutput{DIDs: append([]string{}, rt.activeOnly(r, found)...)}, err
}
