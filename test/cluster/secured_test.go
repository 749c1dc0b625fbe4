package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/manager"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// secured is a cluster like an operator's: TLS, certificates of one CA, tokens. It only uses a sandbox to create the files.
type secured struct {
	*sandbox
	roots  *x509.CertPool
	tokens map[wire.Role]string
	ended  string // an expired token
}

// layOutSecured creates its homes; start starts it.
func layOutSecured(t *testing.T, o drill.Options) *secured {
	t.Helper()
	o.Secure = true
	s := &secured{sandbox: layOut(t, o), roots: x509.NewCertPool(), tokens: map[wire.Role]string{}}
	s.roots.AppendCertsFromPEM(s.CA().Cert())
	var seeds []fsm.Token
	seed := func(name, text string, expires int64) {
		id, err := security.ParseToken(text)
		box.Must(t, err)
		seeds = append(seeds, fsm.Token{ID: id, Name: name, Role: name, Hash: security.HashToken(text), Expires: expires})
	}
	for _, role := range []wire.Role{wire.Read, wire.Operate, wire.Admin} {
		s.tokens[role] = s.Token(string(role))
		seed(string(role), s.tokens[role], 0)
	}
	s.ended, _, _ = security.NewToken()
	seed(fsm.RoleAdmin, s.ended, time.Now().Add(-time.Hour).UnixMilli())
	box.Must(t, manager.KeepTokens(s.Members[0].Home, seeds))
	t.Cleanup(func() {
		for name, text := range map[string]string{"read": s.tokens[wire.Read], "operate": s.tokens[wire.Operate], "admin": s.tokens[wire.Admin], "ended": s.ended} {
			if found := box.Grep(t, s.Dir, text); len(found) > 0 {
				t.Errorf("the token %q stands in %v", name, found)
			}
		}
	})
	return s
}

// start starts it and waits until it produces and every member knows the tokens.
func (s *secured) start() {
	s.T.Helper()
	s.Up()
	s.Eventually(time.Minute, "all members know the tokens and the votes", func(ctx context.Context) error {
		for _, m := range s.Members {
			if tokens, err := s.local(m).Tokens(ctx); err != nil || len(tokens) != len(s.tokens)+1 {
				return fmt.Errorf("%s knows the tokens %v: %w", m.ID, tokens, err)
			}
			members, err := s.local(m).Members(ctx)
			if err != nil || slices.ContainsFunc(members, func(v wire.Member) bool { return v.Suffrage != "voter" }) {
				return errors.Join(err, fmt.Errorf("%s has the members %+v", m.ID, members))
			}
		}
		return nil
	})
}

// local returns a client for a member's own socket, which needs no token.
func (s *secured) local(m *drill.Member) *client.Client {
	return s.Direct(client.Config{Servers: []string{"unix://" + filepath.Join(m.Home, "api.sock")}})
}

// dial opens a TLS connection to a member's API from a given loopback address, so that each counts as another client.
func (s *secured) dial(m *drill.Member, from net.IP) (*tls.Conn, error) {
	d := &net.Dialer{Timeout: 5 * time.Second, LocalAddr: &net.TCPAddr{IP: from}}
	return tls.DialWithDialer(d, "tcp", strings.TrimPrefix(m.API, "https://"), &tls.Config{RootCAs: s.roots, MinVersion: tls.VersionTLS13})
}

// secrets are texts that must not appear in any response or log, by name.
func (s *secured) secrets() map[string]string {
	s.T.Helper()
	found := map[string]string{"read token": s.tokens[wire.Read], "operate token": s.tokens[wire.Operate], "admin token": s.tokens[wire.Admin], "ended token": s.ended}
	paths := map[string]string{"producer's key": s.KeyFile()}
	for _, m := range s.Members {
		f := security.InHome(m.Home)
		paths[m.ID+"'s key"], paths["gossip key"] = f.Key, f.GossipKey
	}
	paths["CA's key"] = security.InHome(s.Members[0].Home).CAKey
	for name, file := range paths {
		for line := range strings.Lines(kit.ReadFile(s.T, file)) {
			if line = strings.TrimSpace(line); len(line) > 20 && !strings.HasPrefix(line, "-----") {
				found[name+" "+line[:4]] = line
			}
		}
	}
	return found
}
