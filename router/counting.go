package router

import (
	"catbird/conversation"
	"catbird/router/traffic"
)

func (r *request) source() traffic.Source {
	return traffic.Source{Convo: r.convo, Account: conversation.Account(r.caller)}
}

// countTraffic reports a request or a call that has ended to the samples of catbirdctl top.
func (rt *Router) countTraffic(r *request, err error) {
	rt.config.Traffic.Count(traffic.Request{Source: r.source(), Write: r.isChange, Failed: err != nil})
}
