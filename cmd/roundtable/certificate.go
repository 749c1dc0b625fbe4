package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/config"
	"roundtable/internal/durable"
	"roundtable/internal/hint"
	"roundtable/internal/netutil"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
	"roundtable/manager"
)

// certificateView is the machine-readable output of `roundtable certificate show`.
type certificateView struct {
	Member    string   `json:"member"`
	Hosts     []string `json:"hosts"`
	Serial    string   `json:"serial"`
	NotBefore string   `json:"not_before"`
	NotAfter  string   `json:"not_after"`
	RenewAt   string   `json:"renew_at"`
	Issuer    string   `json:"issuer"` // fingerprint; "" if that CA is not trusted
	CAs       []caView `json:"cas"`
	CAKey     bool     `json:"ca_key"`            // this home has the CA's key
	Problem   string   `json:"problem,omitempty"` // why other members reject the certificate
}

type caView struct {
	Name        string `json:"name"`
	Fingerprint string `json:"fingerprint"`
	NotAfter    string `json:"not_after"`
}

func certificateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "certificate", Aliases: []string{"cert"}, Short: "Show or renew a manager's certificate", Args: onlyArgs(),
		Example: "roundtable certificate show",
		RunE:    showHelp,
	}
	cmd.AddCommand(certificateShowCommand(), certificateRenewCommand(), certificateCACommand())
	return cmd
}

// homeConfig reads a home's configuration even if it is invalid, since the certificate can be inspected either way.
func homeConfig(home string) (*config.Config, error) {
	c, err := loadConfig(home)
	switch {
	case c == nil:
		return nil, err
	case c.Plain():
		return nil, exit.New(exit.Failed, home+" belongs to a cluster without TLS: there is no certificate", "")
	}
	return c, nil
}

func certificateShowCommand() *cobra.Command {
	return atHome(&cobra.Command{
		Use: "show", Short: "Show the certificate's expiration, hosts and CA", Args: cobra.NoArgs,
		Example: "roundtable certificate show --home /var/lib/roundtable",
	}, func(cmd *cobra.Command, _ []string, con *console) error {
		c, err := homeConfig(homeOf(cmd))
		if err != nil {
			return err
		}
		info, problem, err := security.Inspect(manager.Files(c), c.Manager.ID, con.now())
		if err != nil {
			return err
		}
		v := certificateView{
			Member: info.Member, Hosts: info.Hosts, Serial: info.Serial, NotBefore: view.Stamp(info.NotBefore),
			NotAfter: view.Stamp(info.NotAfter),
			RenewAt:  view.Stamp(info.RenewAt()), Issuer: info.Issuer, CAKey: hasCAKey(manager.Files(c)),
		}
		for _, ca := range info.CAs {
			v.CAs = append(v.CAs, caView{ca.Name, ca.Fingerprint, view.Stamp(ca.NotAfter)})
		}
		if problem != nil {
			v.Problem = problem.Error()
		}
		return con.showValue(v, func(w *term.Printer) { printCertificate(w, v, con.now()) })
	})
}

// hasCAKey reports whether a home has a CA key, other than one that a rotation has left behind. On error it returns
// false, since that key could not sign either.
func hasCAKey(f security.Files) bool {
	_, err := os.Stat(f.CAKey)
	return err == nil && f.LastCA() != f.CAKey
}

func printCertificate(w *term.Printer, v certificateView, now time.Time) {
	if v.Problem != "" {
		w.Line("%s", term.Red.Paint("other members reject it: "+v.Problem))
	}
	w.Line("member    %s", v.Member)
	w.Para("", "hosts     ", strings.Join(v.Hosts, ", "))
	w.Line("until     %s (%s)", view.DateTime(v.NotAfter), view.Relative(v.NotAfter, now))
	w.Line("renews    %s (%s), by the running manager", view.DateTime(v.RenewAt), view.Relative(v.RenewAt, now))
	w.Line("serial    %s", v.Serial)
	for _, ca := range v.CAs {
		role := "trusted"
		if ca.Fingerprint == v.Issuer {
			role = "issuer"
			if v.CAKey {
				role = "issuer, key on this host"
			}
		}
		w.Line("CA        %s, %s, until %s", ca.Name, role, view.DateTime(ca.NotAfter))
		w.Line("          sha256 %s", ca.Fingerprint)
	}
}

const renewTimeout = 30 * time.Second

func certificateRenewCommand() *cobra.Command {
	var servers []string
	cmd := atHome(&cobra.Command{
		Use: "renew", Short: "Renew the certificate now, even if the manager is stopped", Args: cobra.NoArgs,
		Long: `Gets a new certificate now. With --server, that member signs it. Otherwise this host must have the
CA key (tls.ca_key). A running manager uses the new certificate immediately, and connections stay
open.

Running managers renew their certificates automatically. Use this command for a manager that was off
for a long time, or to change to a new CA. If the old certificate has already expired, the CA key
must be on this host.`,
		Example: "roundtable certificate renew --home /var/lib/roundtable\n" +
			"roundtable certificate renew --home /var/lib/roundtable --server https://bp1.example.org:9080",
	}, func(cmd *cobra.Command, _ []string, con *console) error {
		c, err := homeConfig(homeOf(cmd))
		if err != nil {
			return err
		}
		files := manager.Files(c)
		asksServer := cmd.Flags().Changed("server")
		if asksServer {
			if err := checkSigners(servers); err != nil {
				return err
			}
			files.CAKey = "" // only the server can tell this member of a new CA
		}
		if err := reissueUntrusted(files, c.Manager.ID, c.Hosts(), con.now()); err != nil {
			return err
		}
		var certs *security.CertManager
		sign := func(ctx context.Context, request []byte) (security.Issued, error) {
			if !asksServer {
				return security.Issued{}, noCAKeyError(files)
			}
			return requestCertificate(ctx, memberClient(certs.Client("")), servers, request)
		}
		certs, err = security.Open(security.Config{
			Files: files, Member: c.Manager.ID, Hosts: c.Hosts(), Ask: sign, Now: con.now,
		})
		if err != nil {
			return err
		}
		if asksServer && con.now().After(certs.Status().NotAfter) {
			return exit.New(exit.Failed, "the certificate has expired, so no member accepts its request",
				"put the CA key into "+c.TLS.CAKey+", and repeat the command without --server")
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), renewTimeout)
		defer cancel()
		err = certs.Renew(ctx)
		if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
			return hint.With(err, missedCAHint)
		}
		if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
			return hint.With(err, "check the clocks of this host and of the member that has the CA key")
		}
		if err != nil {
			return err
		}
		con.out.Line("the certificate of %s is valid until %s", c.Manager.ID, view.DateTime(view.Stamp(certs.Status().NotAfter)))
		return nil
	})
	cmd.Flags().StringSliceVar(&servers, "server", nil, "API `URL`s of members that have the CA key")
	return withClusterName(cmd)
}

// reissueUntrusted replaces a certificate whose CA is no longer in ca.pem, as on a member that was left out when the CA
// was replaced. No member accepts a request with it, so that takes the CA key. Any other certificate is left alone.
func reissueUntrusted(f security.Files, member string, hosts []string, now time.Time) error {
	info, _, err := security.Inspect(f, member, now)
	if err != nil || info.Issuer != "" || info.Member != member {
		return err
	}
	untrusted := exit.New(exit.Failed, "this member's certificate is from a CA that "+f.CA+" no longer has",
		"install the current CA's key here with roundtable home put ca.key tls/, and repeat the command without --server")
	caKey, err := textfile.ReadTidy(f.CAKey)
	if f.CAKey == "" || errors.Is(err, os.ErrNotExist) {
		return untrusted
	} else if err != nil {
		return err
	}
	bundle, err := textfile.ReadTidy(f.CA)
	if err != nil {
		return err
	}
	ca, err := security.LoadCA(bundle, caKey)
	if err != nil { // the key of the replaced CA, for example
		return untrusted
	}
	key, err := f.MemberKey()
	if err != nil {
		return err
	}
	request, err := security.RequestFor(key, member, hosts)
	if err != nil {
		return err
	}
	cert, err := ca.Sign(request, member, security.MemberLife, now)
	if err != nil {
		return err
	}
	return durable.Write(f.Cert, cert)
}

const missedCAHint = "if that member has a new CA, which this one has missed, copy its tls/ca.pem to this host and repeat the command"

// checkSigners checks the values of --server.
func checkSigners(servers []string) error {
	isInvalid := func(server string) bool {
		u, err := url.Parse(server)
		return err != nil || u.Scheme != "https" || u.Host == ""
	}
	if len(servers) == 0 || slices.ContainsFunc(servers, isInvalid) {
		return exit.Usagef("for example: --server https://HOST:9080", "--server must be the https URL of a member's API")
	}
	return nil
}

func noCAKeyError(f security.Files) error {
	message := "this home does not have the cluster's CA key"
	if f.LastCA() == f.CAKey {
		message += ": " + f.CAKey + " belongs to a replaced CA, or to another cluster"
	}
	return exit.New(exit.Failed, message, "specify a member that has the key: --server https://HOST:9080")
}

// requestCertificate asks each server in turn to sign a certificate request.
func requestCertificate(ctx context.Context, client *http.Client, servers []string, request []byte) (security.Issued, error) {
	var all []error
	for ctx, server := range netutil.AskInTurn(ctx, servers, netutil.AskLimits{Each: renewTimeout}) {
		var c wire.Certificate
		err := api.AskMember(ctx, client, server, "/cluster/certificate", wire.CertificateRequest{CSR: string(request)}, &c)
		if err == nil {
			return security.Issued{Cert: []byte(c.Certificate), CA: []byte(c.CA)}, nil
		}
		all = append(all, fmt.Errorf("%s: %w", server, err))
	}
	failures := errors.Join(all...)
	advice := "use the member that has tls/ca.key"
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](failures); unknown {
		advice = missedCAHint
	}
	return security.Issued{}, exit.New(exit.Failed, fmt.Sprintf("no member signed the certificate:\n%v", failures), advice)
}

// memberClient returns an HTTP client for api.AskMember. It follows no redirects, so that secrets reach only the
// intended server.
func memberClient(cfg *tls.Config) *http.Client {
	return &http.Client{
		Transport:     &http.Transport{TLSClientConfig: cfg, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}
