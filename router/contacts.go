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

type getReachableInput struct {
	DIDs        []string `json:"dids" xrpc:"required"`
	CipherSuite string   `json:"cipherSuite"`
	ConvoID     string   `json:"convoId"`
}

type getReachableOutput struct {
	DIDs   []string `json:"dids"`
	Former []string `json:"former,omitempty"`
}

// getReachable returns the DIDs for which getKeyPackages would return a key package. With a conversation, it also
// returns the DIDs that were its members.
func (rt *Router) getReachable(r *request, in *getReachableInput) (out getReachableOutput, err error) {
	dids, err := (&getKeyPackagesInput{DIDs: in.DIDs, CipherSuite: in.CipherSuite}).uniqueDIDs()
	if err != nil {
		return out, err
	}
	if in.ConvoID != "" {
		if out.Former, err = rt.formerMembers(r, in.ConvoID, dids); err != nil {
			return out, err
		}
	}
	found, err := rt.config.Store.Reachable(r.ctx, persistence.KeyPackagesQuery{Caller: r.caller, DIDs: dids, CipherSuite: in.CipherSuite})
	out.DIDs = append([]string{}, rt.activeOnly(r, found)...)
	return out, err
}

// formerMembers returns those of dids that have left a group, or were removed. Only a caller who may add members gets
// an answer, and only about the accounts that it names.
func (rt *Router) formerMembers(r *request, convoID string, dids []string) ([]string, error) {
	convo, err := r.setConvo(convoID)
	if err != nil {
		return nil, err
	}
	if err := rt.checkMayAdd(r, convo, r.caller); err != nil {
		return nil, err
	}
	return rt.config.Store.FormerMembers(r.ctx, convo, dids)
}
