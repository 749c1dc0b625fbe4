// Package target decides which cluster a command connects to and with which credentials, from flags, the environment
// and saved contexts. Start with profile.go.
package target

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"roundtable/cmd/roundtable/exit"
	"roundtable/internal/netutil"
)

// Profile locates a cluster and holds the credentials for it. Flags, the environment and a context each provide a
// Profile; an empty field falls through to the next source.
type Profile struct {
	Servers   []string `toml:"servers,omitempty" json:"servers,omitempty"`
	Home      string   `toml:"home,omitempty" json:"home,omitempty"` // local manager; needs no token
	CA        string   `toml:"ca,omitempty" json:"ca,omitempty"`     // CA certificate file
	Token     Secret   `toml:"token,omitempty" json:"-"`
	TokenFile string   `toml:"token_file,omitempty" json:"token_file,omitempty"` // "-" is stdin
}

// Secret is a token that is redacted when formatted.
type Secret string

// String hides the token.
func (Secret) String() string { return "(hidden)" }

// GoString hides the token from %#v.
func (Secret) GoString() string { return "(hidden)" }

func (p Profile) hasServer() bool { return len(p.Servers) > 0 || p.Home != "" }

// withFallback fills the empty fields of p from next. Servers and home count as one setting, as do the token and its
// file.
func (p Profile) withFallback(next Profile) Profile {
	if !p.hasServer() {
		p.Servers = next.Servers
		p.Home = next.Home
	}
	if p.Token == "" && p.TokenFile == "" {
		p.Token = next.Token
		p.TokenFile = next.TokenFile
	}
	if p.CA == "" {
		p.CA = next.CA
	}
	return p
}

// Resolve merges, in order of precedence, the flags, the environment, a context and the local manager at socket. A
// context applies only if it is selected by name or no server is specified elsewhere, so that its token is never sent
// to an unlisted server.
func Resolve(flags Profile, context string, environ func(string) string, socket string) (Profile, error) {
	switch {
	case len(flags.Servers) > 0 && flags.Home != "":
		return flags, exit.Usagef("--home uses the local manager's socket, --server any member's address",
			"--server and --home are both given")
	case flags.Token != "" && flags.TokenFile != "":
		return flags, exit.Usagef("use only one", "--token and --token-file are both given")
	}
	environment := Profile{
		Servers: strings.FieldsFunc(environ("ROUNDTABLE_SERVER"), func(r rune) bool { return r == ',' || r == ' ' }),
		Home:    environ("ROUNDTABLE_HOME"), CA: environ("ROUNDTABLE_CA"),
		Token: Secret(environ("ROUNDTABLE_TOKEN")), TokenFile: environ("ROUNDTABLE_TOKEN_FILE"),
	}
	if len(environment.Servers) > 0 {
		environment.Home = ""
	}
	p := flags.withFallback(environment)
	name := cmp.Or(context, environ("ROUNDTABLE_CONTEXT"))
	if name != "" || !p.hasServer() {
		all, err := LoadContexts(environ)
		if err != nil {
			return p, err
		}
		c, err := all.Get(name)
		if err != nil {
			return p, err
		}
		p = p.withFallback(c)
	}
	if !p.hasServer() {
		p.Servers = []string{"127.0.0.1:9080"}
		// config.toml shows that a manager is installed even while it is stopped. If the home is inaccessible and there is
		// no token, the socket is still used, so that the error explains the permissions.
		for _, file := range []string{socket, filepath.Join(filepath.Dir(socket), "config.toml")} {
			if _, err := os.Stat(file); err == nil || (errors.Is(err, fs.ErrPermission) && p.Token == "" && p.TokenFile == "") {
				p.Servers = []string{netutil.SocketURL(socket)}
			}
		}
	}
	return p, nil
}
