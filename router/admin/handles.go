package admin

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"catbird/conversation"
)

type accountList struct {
	Accounts []Account `json:"accounts"`
}

func (a *API) getHandles(ctx context.Context, r *http.Request) (accountList, error) {
	dids := r.URL.Query()["did"]
	if len(dids) > moderationPage || slices.ContainsFunc(dids, func(did string) bool { return !conversation.IsValidDID(did) }) {
		return accountList{}, invalid("did: must be at most %d DIDs", moderationPage)
	}
	return accountList{a.withHandles(ctx, dids)}, nil
}

// Handles returns accounts with their handles, by DID. After an error, it returns those that it has found.
func (c *Client) Handles(ctx context.Context, dids []string) (map[string]Account, error) {
	found := map[string]Account{}
	for some := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(dids))), moderationPage) {
		var page accountList
		if err := c.do(ctx, http.MethodGet, "/handles?"+url.Values{"did": some}.Encode(), nil, &page); err != nil {
			return found, err
		}
		for _, account := range page.Accounts {
			found[account.DID] = account
		}
	}
	return found, nil
}
