package router

import "time"

type archiveInput struct {
	ConvoID string `json:"convoId" xrpc:"required"`
}

type archiveOutput struct{}

// archiveConvo stores the current time as the caller's archivedAt.
func (rt *Router) archiveConvo(r *request, in *archiveInput) (archiveOutput, error) {
	return archiveOutput{}, rt.setArchivedAt(r, in.ConvoID, rt.now())
}

// unarchiveConvo removes it.
func (rt *Router) unarchiveConvo(r *request, in *archiveInput) (archiveOutput, error) {
	return archiveOutput{}, rt.setArchivedAt(r, in.ConvoID, time.Time{})
}

func (rt *Router) setArchivedAt(r *request, id string, at time.Time) error {
	convo, err := r.setConvo(id)
	if err != nil {
		return err
	}
	return rt.config.Store.Archive(r.ctx, convo, r.caller, at)
}
