package target

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/api/client"
	"roundtable/internal/durable"
)

// TestResolve: flags override the environment, which overrides a context, which overrides the default. A context's
// token goes only to its own servers.
func TestResolve(t *testing.T) {
	configHome, dir := t.TempDir(), t.TempDir()
	write := func(file, text string) string {
		t.Helper()
		if err := durable.Write(file, []byte(text)); err != nil {
			t.Fatal(err)
		}
		return file
	}
	tokenFile := write(filepath.Join(dir, "token"), "rt1_file_x\n")
	type flags struct {
		servers                  []string
		home, context, tokenFile string
		token                    Secret
	}
	write(filepath.Join(configHome, "roundtable", "contexts.toml"), `current = "prod"
[contexts.prod]
servers = ["http://127.0.0.1:1", "http://127.0.0.1:2"]
token = "rt1_prod_x"
[contexts.filed]
servers = ["http://127.0.0.1:3"]
token_file = "`+tokenFile+`"
[contexts.home]
home = "/srv/rt"
`)
	socket := write(filepath.Join(dir, "api.sock"), "")
	for _, tc := range []struct {
		name        string
		flags       flags
		environment map[string]string
		socket      string
		want        string // TOKEN@SERVER; the client sends no token to a socket
	}{
		{"current context", flags{}, nil, "", "rt1_prod_x@http://127.0.0.1:1 rt1_prod_x@http://127.0.0.1:2"},
		{"current context, token of the environment", flags{}, map[string]string{"ROUNDTABLE_TOKEN": "rt1_env_x"}, "",
			"rt1_env_x@http://127.0.0.1:1 rt1_env_x@http://127.0.0.1:2"},
		{
			"token of a flag over one of the environment", flags{token: "rt1_flag_x"},
			map[string]string{"ROUNDTABLE_TOKEN": "rt1_env_x", "ROUNDTABLE_SERVER": "localhost:5"}, "",
			"rt1_flag_x@http://localhost:5",
		},
		{
			"token file over the environment's", flags{tokenFile: tokenFile}, map[string]string{
				"ROUNDTABLE_TOKEN": "rt1_env_x", "ROUNDTABLE_SERVER": "localhost:5",
			}, "", "rt1_file_x@http://localhost:5",
		},
		{"a named server gets no token from the current context", flags{servers: []string{"localhost:4"}}, nil, "",
			"@http://localhost:4"},
		{"nor does one from the environment", flags{}, map[string]string{"ROUNDTABLE_SERVER": "localhost:4, localhost:5"}, "",
			"@http://localhost:4 @http://localhost:5"},
		{"but it does from a named context", flags{servers: []string{"localhost:4"}, context: "prod"}, nil, "",
			"rt1_prod_x@http://localhost:4"},
		{"another context", flags{context: "filed"}, nil, "", "rt1_file_x@http://127.0.0.1:3"},
		{"another context of the environment", flags{}, map[string]string{"ROUNDTABLE_CONTEXT": "filed"}, "",
			"rt1_file_x@http://127.0.0.1:3"},
		{"the flag's context over the environment's", flags{context: "home"},
			map[string]string{"ROUNDTABLE_CONTEXT": "filed"}, "", "@unix:///srv/rt/api.sock"},
		{"home", flags{home: "/h"}, map[string]string{"ROUNDTABLE_SERVER": "localhost:4", "ROUNDTABLE_TOKEN": "rt1_env_x"},
			"", "rt1_env_x@unix:///h/api.sock"},
		{"home of the environment", flags{}, map[string]string{"ROUNDTABLE_HOME": "/h"}, "", "@unix:///h/api.sock"},
		{"server over home in the environment", flags{},
			map[string]string{"ROUNDTABLE_HOME": "/h", "ROUNDTABLE_SERVER": "unix:///x/y"}, "", "@unix:///x/y"},
		{"each server once", flags{servers: []string{"localhost:1", "http://localhost:1/", "[::1]:2", "localhost:1"}}, nil,
			"", "@http://localhost:1 @http://[::1]:2"},
		{"nothing", flags{}, map[string]string{"XDG_CONFIG_HOME": dir}, "", "@http://127.0.0.1:9080"},
		{"nothing but a token", flags{}, map[string]string{"XDG_CONFIG_HOME": dir, "ROUNDTABLE_TOKEN": "rt1_env_x"}, "",
			"rt1_env_x@http://127.0.0.1:9080"},
		{"nothing and a home", flags{}, map[string]string{"XDG_CONFIG_HOME": dir}, socket, "@unix://" + socket},
		{"an invalid configuration directory", flags{}, map[string]string{"XDG_CONFIG_HOME": "/dev/null"}, socket,
			"@unix://" + socket},
		{"no folder for contexts", flags{}, map[string]string{"XDG_CONFIG_HOME": "-"}, "", "@http://127.0.0.1:9080"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			environ := func(name string) string {
				if v, ok := tc.environment[name]; ok {
					return strings.TrimPrefix(v, "-")
				}
				if name == "XDG_CONFIG_HOME" {
					return configHome
				}
				return ""
			}
			given := Profile{
				Servers: tc.flags.servers, Home: tc.flags.home, Token: tc.flags.token, TokenFile: tc.flags.tokenFile,
			}
			p, err := Resolve(given, tc.flags.context, environ, tc.socket)
			if err != nil {
				t.Fatal(err)
			}
			cl, connectErr := p.Connect(client.Config{}, nil, time.Now)
			token, tokenErr := p.token(nil)
			if err := errors.Join(connectErr, tokenErr); err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, s := range cl.Servers() {
				got = append(got, string(token)+"@"+s.URL)
			}
			if d := cmp.Diff(tc.want, strings.Join(got, " ")); d != "" {
				t.Error(d)
			}
		})
	}
}

// TestNoTokenInAnyForm: no format verb reveals the token of a profile.
func TestNoTokenInAnyForm(t *testing.T) {
	p := Profile{Token: "rt1_abc_S3cret"}
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q"} {
		if got := fmt.Sprintf(verb, p); strings.Contains(got, "S3cret") {
			t.Errorf("%s: %s", verb, got)
		}
	}
}
