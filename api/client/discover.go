package client

import (
	"context"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
)

// Home holds the addresses and credentials in a manager's home. They allow querying other members without a token.
type Home struct {
	Member string            // the local member's id
	APIs   map[string]string // API URLs by member id, as the manager last saved them
	// Transport returns a transport that presents the member's certificate to the given APIs.
	Transport func(apis map[string]string) http.RoundTripper
}

// Discover gets the member list from the preferred server and adds the members to Servers, so that later calls survive
// the loss of the configured servers. It skips members to which the token would be sent unencrypted. Wait and Follow
// call it automatically. On a direct client it does nothing.
func (c *Client) Discover(ctx context.Context) error { return c.discover(ctx, c.snapshot()[0]) }

func (c *Client) discover(ctx context.Context, source *endpoint) error {
	if c.cfg.Direct || (source.Local() && c.cfg.Home == nil) {
		return nil
	}
	members, err := c.direct(source).Members(ctx)
	if err != nil {
		return err
	}
	apis := map[string]string{}
	for _, m := range members {
		apis[m.ID] = m.API
	}
	if !source.Local() {
		c.merge(peersAt(apis, *source))
		return nil
	}
	home, err := c.cfg.Home(filepath.Dir(source.socket()))
	if err != nil {
		return err
	}
	self := &endpoint{Server: Server{URL: source.URL, Member: home.Member}}
	c.merge(append(home.peers(apis), self))
	return nil
}

// savedPeers returns the other members saved in the home directory, if the only server is a socket.
func (c *Client) savedPeers() (local Server, peers []*endpoint) {
	if c.cfg.Direct || c.cfg.Home == nil || !c.first.Local() || len(c.snapshot()) > 1 {
		return Server{}, nil
	}
	home, err := c.cfg.Home(filepath.Dir(c.first.socket()))
	if err != nil {
		return Server{}, nil // the socket's error is the more useful one
	}
	return Server{URL: c.first.URL, Member: home.Member}, home.peers(home.APIs)
}

func (h Home) peers(apis map[string]string) []*endpoint {
	if h.Transport == nil {
		return nil
	}
	peers := peersAt(apis, endpoint{transport: h.Transport(apis), readOnly: true})
	return slices.DeleteFunc(peers, func(e *endpoint) bool { return e.Member == h.Member })
}

// peersAt returns an endpoint for each usable URL, with the credentials of template.
func peersAt(apis map[string]string, template endpoint) []*endpoint {
	var peers []*endpoint
	for _, id := range slices.Sorted(maps.Keys(apis)) {
		parsed, err := parseEndpoint(apis[id], false)
		if err != nil || parsed.Local() || (template.token != "" && !parsed.confidential()) {
			continue
		}
		peer := template
		peer.Server = Server{URL: parsed.URL, Member: id}
		peers = append(peers, &peer)
	}
	return peers
}

// merge appends the new servers and records the member ids of the known ones.
func (c *Client) merge(found []*endpoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := slices.Clone(c.endpoints)
	for _, e := range found {
		if i := indexOf(list, e.URL); i >= 0 {
			named := *list[i]
			named.Member = e.Member
			list[i] = &named
		} else {
			list = append(list, e)
		}
	}
	c.endpoints = list
}
