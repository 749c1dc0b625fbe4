package nodeapi

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"roundtable/internal/netfault"
)

// maxRemoteResponseSize limits the memory and CPU time that a hostile API can consume.
const maxRemoteResponseSize = 1 << 20

// NewRemote creates a client for a third-party chain API, such as https://api.example.com, without connecting.
// timeout applies to each request. It uses the environment's proxy and follows no redirects.
func NewRemote(api string, timeout time.Duration) (*Client, error) {
	u, err := url.Parse(api)
	if err != nil || (u.Scheme != "https" && u.Scheme != "http") || u.Host == "" {
		return nil, errors.New("node: the address of an API must begin with https:// or http://")
	}
	if strings.ContainsAny(api, "?#") { // each endpoint's path is appended
		return nil, errors.New("node: the address of an API cannot have a query or a fragment")
	}
	return &Client{
		base: strings.TrimRight(api, "/"), host: u.Host, timeout: timeout, limit: maxRemoteResponseSize,
		http: &http.Client{
			Transport:     netfault.UseProxy(&http.Transport{IdleConnTimeout: time.Minute}),
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}, nil
}

// redactURL redacts the path of the API's URL from text, since it may contain an API key.
func (c *Client) redactURL(text string) string {
	spellings := []string{c.base}
	if u, err := url.Parse(c.base); err == nil {
		spellings = append(spellings, u.String()) // as net/http escapes it
	}
	for _, base := range spellings {
		if _, rest, _ := strings.Cut(base, c.host); rest != "" {
			text = strings.ReplaceAll(text, rest, "/...")
		}
	}
	return text
}
