package target

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"roundtable/api/client"
	"roundtable/cluster"
	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/netutil"
	"roundtable/internal/redact"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
	"roundtable/manager"
)

// CAHint explains where the cluster's CA certificate is configured.
const CAHint = "give the cluster's CA certificate with --ca FILE, ROUNDTABLE_CA or a context; " +
	"it is tls/ca.pem in each manager's home"

// Connect returns a client for the profile, with the remaining settings from cfg. It sends no request.
func (p Profile) Connect(cfg client.Config, stdin io.Reader, now func() time.Time) (*client.Client, error) {
	cfg.Servers = p.Servers
	if p.Home != "" {
		home, err := fsutil.Abs(p.Home)
		if err != nil {
			return nil, err
		}
		cfg.Servers = []string{netutil.SocketURL(filepath.Join(home, "api.sock"))}
	}
	token, err := p.token(stdin)
	if err != nil {
		return nil, err
	}
	cfg.Token = textfile.CleanIfPasted(string(token))
	if err := textfile.CheckASCII(cfg.Token); err != nil {
		return nil, exit.Usagef("a token starts with rt1_ and has only letters, digits and _",
			"the token is malformed: %v", err)
	}
	for _, server := range p.Servers {
		if err := textfile.CheckLocation(server); err != nil {
			return nil, exit.Usagef("", "the server's URL: %v", err)
		}
	}
	if cfg.TLS, err = TLSConfig(p.CA); err != nil {
		return nil, err
	}
	cfg.Home = func(dir string) (client.Home, error) { return openHome(dir, now) }
	c, err := client.New(cfg)
	switch {
	case errors.Is(err, client.ErrBadToken):
		return nil, exit.Usagef("a token starts with rt1_ and has no spaces; give exactly one", "the token is malformed")
	case errors.Is(err, client.ErrURLCredentials):
		return nil, exit.Usagef("give a token with --token-file or ROUNDTABLE_TOKEN", "%v", err)
	case errors.Is(err, client.ErrCleartext):
		return nil, exit.Usagef("use https:// and the cluster's CA (--ca FILE)", "%v", err)
	case errors.Is(err, client.ErrBadURL):
		return nil, exit.Usagef("for example: https://m1.example.org:9080, or unix:///var/lib/roundtable/api.sock", "%v", err)
	}
	return c, err
}

// TLSConfig trusts the CA in a file, or the system's CAs if ca is empty. Host names are verified, so that a removed
// member cannot impersonate another.
func TLSConfig(ca string) (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS13}
	if ca == "" {
		return cfg, nil
	}
	text, err := textfile.ReadTidy(ca)
	if err != nil {
		return nil, exit.Usagef(CAHint, "%v", err)
	}
	cfg.RootCAs = x509.NewCertPool()
	if !cfg.RootCAs.AppendCertsFromPEM(text) {
		return nil, exit.Usagef(CAHint, "%v", textfile.Explain(fmt.Errorf("%s contains no certificate", ca), string(text)))
	}
	return cfg, nil
}

// openHome lets the client query other members using a local manager's certificate instead of a token.
func openHome(dir string, now func() time.Time) (client.Home, error) {
	c, err := config.Load(filepath.Join(dir, "config.toml"), os.Environ(), nil)
	if c == nil {
		return client.Home{}, err
	}
	home := client.Home{Member: c.Manager.ID, APIs: cluster.SavedAPIs(filepath.Join(dir, "raft"))}
	if c.Plain() {
		home.Transport = func(map[string]string) http.RoundTripper { return &http.Transport{DisableKeepAlives: true} }
		return home, nil
	}
	certificate, err := security.Open(security.Config{Files: manager.Files(c), Member: c.Manager.ID, Now: now})
	if err != nil {
		return client.Home{}, err
	}
	home.Transport = func(apis map[string]string) http.RoundTripper {
		return certificate.Transport(func(address string) (member string, ok bool) {
			for id, text := range apis {
				if u, err := url.Parse(text); err == nil && u.Host == address {
					return id, true
				}
			}
			return "", false
		})
	}
	return home, nil
}

func (p Profile) token(stdin io.Reader) (Secret, error) {
	if p.Token != "" || p.TokenFile == "" {
		return p.Token, nil
	}
	token, err := ReadToken(p.TokenFile, stdin)
	if open, ok := errors.AsType[*security.OpenError](err); ok {
		return "", exit.New(exit.Failed, err.Error(), open.Hint+
			"; if others could read the token, replace it: roundtable token create, roundtable token revoke")
	}
	if err != nil {
		return "", exit.Usagef("the file must contain the token, on one line", "%v", err)
	}
	return token, nil
}

// ReadToken reads a token from a file that only its owner can read, or from in if file is "-".
func ReadToken(file string, in io.Reader) (Secret, error) {
	if file != "-" {
		if err := redact.CheckPath(file); err != nil {
			return "", fmt.Errorf("token file: %w", err)
		}
		f, err := os.Open(file)
		if err != nil {
			return "", fmt.Errorf("token file: %w", err)
		}
		defer f.Close()
		if err := security.ClosedToReaders(file); err != nil {
			return "", fmt.Errorf("token file: %w", err)
		}
		in = f
	}
	text, err := textfile.ReadAll(in, file)
	token := textfile.CleanValue(string(text))
	switch {
	case err != nil:
		return "", fmt.Errorf("cannot read the token: %w", err)
	case token == "":
		return "", errors.New("token file: " + file + " is empty")
	}
	return Secret(token), nil
}
