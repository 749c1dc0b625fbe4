package netfault

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// ProxyError is a proxy's refusal to carry a request. It never contains the proxy's user or password.
type ProxyError struct {
	Proxy    string // host and port
	Variable string // the environment variable that names the proxy
	Status   int
	Hint     string
}

// Error names the proxy and its answer.
func (e *ProxyError) Error() string {
	answer := fmt.Sprintf("%d %s", e.Status, http.StatusText(e.Status))
	return fmt.Sprintf("the proxy %s (%s) answered %s", e.Proxy, e.Variable, strings.TrimSpace(answer))
}

func (e *ProxyError) kind() Kind {
	if kind := OfStatus(e.Status); kind.Passes() {
		return kind
	}
	return Barred
}

func newProxyError(proxy *url.URL, variable string, status int) *ProxyError {
	e := &ProxyError{Proxy: proxy.Host, Variable: variable, Status: status}
	switch {
	case status == http.StatusProxyAuthRequired:
		e.Hint = fmt.Sprintf("the proxy %s wants a login: check the user and password in %s", e.Proxy, variable)
	case e.kind() == Barred:
		e.Hint = fmt.Sprintf("allow the server's host and port on the proxy %s, or list the host in no_proxy", e.Proxy)
	default:
		e.Hint = fmt.Sprintf("check the log of the proxy %s, and that it can reach the server", e.Proxy)
	}
	return e
}

// UseProxy sends t's requests through the environment's proxy, unless t already has one, and returns t. A refused
// tunnel then fails with a *ProxyError, where net/http would report only the status text.
//
// It is for services outside the cluster. Managers reach each other, their nodeos and keosd directly.
func UseProxy(t *http.Transport) *http.Transport {
	if t.Proxy == nil {
		t.Proxy = proxyFromEnvironment
	}
	t.OnProxyConnectResponse = checkTunnel
	return t
}

func proxyFromEnvironment(r *http.Request) (*url.URL, error) {
	proxy, err := http.ProxyFromEnvironment(r)
	if err != nil {
		return nil, errors.New("the proxy in the environment is not a valid URL") // the error would quote it
	}
	return proxy, nil
}

func checkTunnel(_ context.Context, proxy *url.URL, _ *http.Request, answer *http.Response) error {
	if answer.StatusCode == http.StatusOK {
		return nil
	}
	return newProxyError(proxy, "https_proxy", answer.StatusCode)
}

// CheckLogin returns a *ProxyError if resp, which came through t, is the proxy's demand for a login. A request to an
// http:// URL uses no tunnel, so it gets that refusal as its response.
func CheckLogin(t *http.Transport, resp *http.Response) error {
	if resp.StatusCode != http.StatusProxyAuthRequired || t.Proxy == nil {
		return nil
	}
	proxy, err := t.Proxy(resp.Request)
	if err != nil || proxy == nil {
		return err
	}
	return newProxyError(proxy, resp.Request.URL.Scheme+"_proxy", resp.StatusCode)
}
