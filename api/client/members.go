package client

import (
	"context"
	"net/http"
	"net/url"

	"roundtable/api/wire"
)

// Members lists the members.
func (c *Client) Members(ctx context.Context, opts ...Option) ([]wire.Member, error) {
	return get[[]wire.Member](ctx, c, "/cluster/members", opts)
}

// Member returns one member.
func (c *Client) Member(ctx context.Context, id string, opts ...Option) (wire.Member, error) {
	return get[wire.Member](ctx, c, "/cluster/members/"+url.PathEscape(id), opts)
}

// InviteMember creates an invite for a new member. The invite is a secret, and is returned only once.
func (c *Client) InviteMember(ctx context.Context, req wire.InviteRequest, opts ...Option) (wire.Invited, error) {
	return call[wire.Invited](ctx, c, http.MethodPost, "/cluster/members", req, opts)
}

// UpdateMember changes the fields that are not nil in patch.
func (c *Client) UpdateMember(
	ctx context.Context, id string, patch wire.MemberPatch, opts ...Option,
) (wire.MemberSet, error) {
	return call[wire.MemberSet](ctx, c, http.MethodPatch, "/cluster/members/"+url.PathEscape(id), patch, opts)
}

// RemoveMember removes a member permanently.
func (c *Client) RemoveMember(ctx context.Context, id string, opts ...Option) (wire.Removed, error) {
	return call[wire.Removed](ctx, c, http.MethodDelete, "/cluster/members/"+url.PathEscape(id), nil, opts)
}

// TransferLeadership moves the raft leadership. It does not move production: see Handoff.
func (c *Client) TransferLeadership(
	ctx context.Context, req wire.TransferRequest, opts ...Option,
) (wire.LeaderMoved, error) {
	return call[wire.LeaderMoved](ctx, c, http.MethodPost, "/cluster/leader/transfer", req, opts)
}

// ResetFinalizer lets a node vote again after its record of votes was lost. It applies to the first configured server,
// which must be a socket.
func (c *Client) ResetFinalizer(ctx context.Context, opts ...Option) (wire.FinalizerReset, error) {
	return call[wire.FinalizerReset](ctx, c.direct(c.first), http.MethodPost, "/v1/finalizer/reset", nil, opts)
}

// Session returns the caller's identity and role.
func (c *Client) Session(ctx context.Context, opts ...Option) (wire.Session, error) {
	return get[wire.Session](ctx, c, "/session", opts)
}

// Tokens lists the tokens, without their secrets.
func (c *Client) Tokens(ctx context.Context, opts ...Option) ([]wire.Token, error) {
	return get[[]wire.Token](ctx, c, "/cluster/tokens", opts)
}

// CreateToken creates a token. Its secret is returned only once.
func (c *Client) CreateToken(ctx context.Context, req wire.TokenRequest, opts ...Option) (wire.NewToken, error) {
	return call[wire.NewToken](ctx, c, http.MethodPost, "/cluster/tokens", req, opts)
}

// RevokeToken revokes a token by its id.
func (c *Client) RevokeToken(ctx context.Context, id string, opts ...Option) (wire.Removed, error) {
	return call[wire.Removed](ctx, c, http.MethodDelete, "/cluster/tokens/"+url.PathEscape(id), nil, opts)
}
