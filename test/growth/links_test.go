package growth

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"

	"catbird/test/harness"
)

// withLink returns a step for a new link of bob, with which alice has asked to join.
func withLink(name string, grows dimension, f func(context.Context, *world, harness.Link) error) step {
	return step{name, grows, func(w *world) {
		l := must(harness.CreateLink(w.Context(), w.caller(bob)))
		must(w.caller(alice).RequestToJoin(w.Context(), l.Request(alice)))
		w.caller(newcomer)
		w.measure(func(ctx context.Context) error { return f(ctx, w, l) })
	}}
}

var linkSteps = []step{
	withLink("putLink", 0, func(ctx context.Context, w *world, l harness.Link) error {
		return w.api.As(bob).PutLink(ctx, harness.NewLink(bob, l.ConvoID).Link)
	}),
	withLink("requestToJoin", 0, func(ctx context.Context, w *world, l harness.Link) error {
		return errorOf(w.api.As(w.did(newcomer)).RequestToJoin(ctx, l.Request(w.did(newcomer))))
	}),
	withLink("_link", 0, func(ctx context.Context, w *world, l harness.Link) error {
		query := url.Values{"creator": {bob}, "linkKey": {base64.StdEncoding.EncodeToString(l.LinkKey)}}
		response, err := http.DefaultClient.Do(must(http.NewRequestWithContext(ctx, http.MethodGet, w.node.URL+"/xrpc/_link?"+query.Encode(), nil)))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return errors.New(response.Status)
		}
		return nil
	}),
	withLink("getLinks", convos, func(ctx context.Context, w *world, _ harness.Link) error {
		if _, err := w.api.As(alice).GetLinks(ctx); err != nil {
			return err
		}
		return errorOf(w.api.As(bob).GetLinks(ctx))
	}),
	withLink("refuseJoinRequest", 0, func(ctx context.Context, w *world, l harness.Link) error {
		return w.api.As(bob).RefuseJoinRequest(ctx, l.LinkKey, alice)
	}),
	withLink("deleteLink", 0, func(ctx context.Context, w *world, l harness.Link) error {
		return w.api.As(bob).DeleteLink(ctx, l.LinkKey)
	}),
}
