package router

import (
	"catbird/conversation"
	"catbird/router/xrpc"
)

type blockInput struct {
	DID string `json:"did" xrpc:"required"`
}

type blockOutput struct{}

// account returns the account that the input names.
func (in *blockInput) account() (string, error) {
	account := conversation.Account(in.DID)
	if !conversation.IsValidDID(in.DID) || !conversation.IsValidDID(account) {
		return "", conversation.NewError(conversation.InvalidRequest, "did: is not a DID")
	}
	return account, nil
}

// blockAccount keeps an account from inviting the caller's account.
func (rt *Router) blockAccount(r *request, in *blockInput) (blockOutput, error) {
	blocked, err := in.account()
	if err != nil {
		return blockOutput{}, err
	}
	if blocked == conversation.Account(r.caller) {
		return blockOutput{}, conversation.NewError(conversation.InvalidRequest, "did: an account cannot block itself")
	}
	_, err = rt.config.Store.Block(r.ctx, r.caller, blocked, conversation.MaxBlocks)
	return blockOutput{}, err
}

// unblockAccount ends a block.
func (rt *Router) unblockAccount(r *request, in *blockInput) (blockOutput, error) {
	blocked, err := in.account()
	if err == nil {
		_, err = rt.config.Store.Unblock(r.ctx, r.caller, blocked)
	}
	return blockOutput{}, err
}

type getBlocksInput struct {
	Limit  *int64 `json:"limit"`
	Cursor string `json:"cursor"`
}

type blockView struct {
	DID       string    `json:"did"`
	CreatedAt xrpc.Time `json:"createdAt"`
}

type getBlocksOutput struct {
	Blocks []blockView `json:"blocks"`
	Cursor string      `json:"cursor,omitempty"`
}

// getBlocks returns a page of the accounts that the caller's account has blocked.
func (rt *Router) getBlocks(r *request, in *getBlocksInput) (getBlocksOutput, error) {
	limit, err := pageLimit(in.Limit)
	if err != nil {
		return getBlocksOutput{}, err
	}
	if in.Cursor != "" && !conversation.IsValidDID(in.Cursor) {
		return getBlocksOutput{}, conversation.NewError(conversation.InvalidCursor, "cursor: was not returned by this service")
	}
	blocks, err := rt.config.Store.ListBlocks(r.ctx, conversation.Account(r.caller), in.Cursor, limit+1)
	out := getBlocksOutput{Blocks: []blockView{}}
	if len(blocks) > limit {
		blocks, out.Cursor = blocks[:limit], blocks[limit-1].DID
	}
	for _, b := range blocks {
		out.Blocks = append(out.Blocks, blockView{b.DID, viewTime(b.CreatedAt)})
	}
	return out, err
}
