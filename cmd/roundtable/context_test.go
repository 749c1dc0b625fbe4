package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/test/kit"
)

// TestContexts: adds, shows, uses and removes contexts. The token is never printed.
func TestContexts(t *testing.T) {
	file := configHome(t)
	token := writeFile(t, filepath.Join(t.TempDir(), "token"), secretToken)
	var log strings.Builder
	do := func(stdin string, args ...string) {
		t.Helper()
		code, out, errs := commandWithInput(stdin, args...)
		log.WriteString("$ roundtable " + strings.Join(args, " ") + "\n" + out + errs)
		if code != exit.OK {
			log.WriteString("exit " + string(rune('0'+code)) + "\n")
		}
	}
	do("", "context", "list")
	do("", "context", "show")
	do("", "context", "add", "prod", "--server", "https://m1:9080,https://m2:9080", "--token-file", token)
	do(secretToken+"\n", "context", "add", "test", "--server", "http://127.0.0.1:9080", "--token-file", "-")
	do("", "context", "add", "local", "--home", "/srv/rt", "--use")
	do("", "context", "add", "prod", "--home", "/srv/rt")
	do("", "context", "add", "nowhere")
	do("", "context", "add", "a/b", "--home", "/srv/rt")
	do("", "context", "add", "open", "--server", "http://10.0.0.1:9080", "--token", secretToken)
	do("", "context", "list")
	do("", "context", "use", "test")
	do("", "context", "show")
	do("", "context", "show", "prod", "--output", "yaml")
	do("", "context", "use", "tset")
	do("", "context", "list", "--output", "json")
	do("", "context", "remove", "test")
	do("", "context", "show")
	do("", "context", "remove", "test")
	text := strings.ReplaceAll(log.String(), token, "TOKENFILE")
	if found := strings.Count(text, "S3cret"); found != 1 { // in the echoed command line
		t.Errorf("the token shows %d times", found)
	}
	golden(t, "context", strings.ReplaceAll(text, secretToken, "TOKEN"))
	info, err := os.Stat(file)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v %v", info.Mode(), err)
	}
}

func TestATokenInPlaceOfItsFileIsHiddenInEveryFormat(t *testing.T) {
	kit.WriteFile(t, configHome(t), "[contexts.prod]\nservers = ['https://m1:9080']\ntoken_file = '"+secretToken+"'\n")
	for _, format := range []string{"table", "json", "yaml"} {
		code, out, errs := command("context", "show", "prod", "--output", format)
		if code != exit.OK || strings.Contains(out, "S3cret") {
			t.Errorf("%s: got exit code %d and %s%s, want the context without its token", format, code, out, errs)
		}
	}
}

// TestContextDiscoversMembers: a context with one server also stores the other members, each once.
func TestContextDiscoversMembers(t *testing.T) {
	noLeaks(t)
	file := configHome(t)
	f := newFakeAPI(t)
	f.on("GET /cluster/members",
		[]wire.Member{{ID: "a", API: f.URL}, {ID: "b", API: "http://127.0.0.1:2"}, {ID: "c", API: "http://127.0.0.1:3"}})
	code, out, errs := command("context", "add", "prod", "--server", f.URL)
	if code != exit.OK || out != "context prod added, with http://127.0.0.1:2 and http://127.0.0.1:3\n" || errs != "" {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	if text, err := os.ReadFile(file); err != nil ||
		!strings.Contains(string(text), "servers = ['"+f.URL+"', 'http://127.0.0.1:2', 'http://127.0.0.1:3']") {
		t.Errorf("%v: %s", err, text)
	}
}
