package versions

import (
	"context"
	"errors"
	"os"
	"strings"

	"roundtable/internal/download"
	"roundtable/internal/netutil"
	"roundtable/internal/redact"
	"roundtable/internal/textfile"
)

// client creates a download client, which the caller must close. The token is sent only to the source's origin.
func (h *Home) client(req Request) (*download.Client, error) {
	cfg := download.Config{Transport: h.cfg.Transport, Retries: max(req.ConnectionRetries, 0), Stall: h.cfg.Stall, Pause: h.pause}
	if req.TokenFile != "" && req.Source != "" {
		p, err := h.locate(req.Source, req.Tag)
		if err != nil {
			return nil, err
		}
		if cfg.Token, err = readToken(req.TokenFile); err != nil {
			return nil, err
		}
		if p.how != HowFile {
			cfg.Origin = download.Origin(p.url)
			if p.url.Scheme != "https" && !netutil.IsLoopback(p.url.Hostname()) {
				return nil, problem(ErrSource, "use https://, or remove the token",
					"refusing to send the token to %s unencrypted: anyone could read it", cfg.Origin)
			}
		}
	}
	return download.New(cfg), nil
}

func readToken(name string) (string, error) {
	if err := redact.CheckPath(name); err != nil {
		return "", problem(ErrSource, "specify a file that holds the token", "upgrade.token_file").Because(err)
	}
	b, err := readSmall(name)
	if err == nil {
		b, err = textfile.Decode(b)
	}
	if err != nil {
		return "", problem(ErrSource, "the file must contain only the token, and be readable by the user that runs roundtable", "the token").Because(err)
	}
	token := textfile.CleanValue(string(b))
	if err := textfile.CheckASCII(token); err != nil {
		return "", problem(ErrSource, "the file must contain only the token, on one line", "%s holds no token", name).Because(err)
	}
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", problem(ErrSource, "the file must contain only the token, on one line", "%s holds no token", name)
	}
	return token, nil
}

func (a Asset) request() download.Request {
	r := download.Request{URL: a.url}
	if a.raw {
		r.Accept = "application/octet-stream"
	}
	return r
}

// fetchSmall reads a small document from a file or a server.
func fetchSmall(ctx context.Context, c *download.Client, r download.Request) ([]byte, error) {
	switch r.URL.Scheme {
	case "http", "https":
		return c.Small(ctx, r)
	case "file":
		text, err := readSmall(r.URL.Path)
		if errors.Is(err, os.ErrNotExist) {
			return nil, problem(ErrMissing, "put the file there", "the file set in upgrade.checksums is missing")
		}
		if err != nil {
			return nil, problem(ErrSource, "the user that runs roundtable must be able to read it", "%s", r.URL.Path).Because(err)
		}
		return text, nil
	}
	return nil, problem(ErrSource, sourceHint, "upgrade.checksums has an unsupported scheme")
}
