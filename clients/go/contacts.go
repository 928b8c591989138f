package catbird

import (
	"context"
	"net/url"
)

// GetDirect returns the id of the caller's direct conversation with an account, or "" if there is
// none. To start one, set [CreateConvo.Direct]. If that fails with DirectConvoExists, call
// GetDirect again.
func (a *Caller) GetDirect(ctx context.Context, did string) (string, error) {
	var out struct {
		ConvoID string `json:"convoId"`
	}
	err := a.query(ctx, "getDirect", url.Values{"did": {did}}, &out)
	return out.ConvoID, err
}

// GetReachable returns those of up to 100 DIDs that have a device with a key package. suite ""
// means any cipher suite.
func (a *Caller) GetReachable(ctx context.Context, dids []string, suite string) ([]string, error) {
	var out struct {
		DIDs []string `json:"dids"`
	}
	q := url.Values{"dids": dids}
	if suite != "" {
		q.Set("cipherSuite", suite)
	}
	err := a.query(ctx, "getReachable", q, &out)
	return out.DIDs, err
}
