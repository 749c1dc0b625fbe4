package config

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"roundtable/test/kit"
)

func TestPublicAPI(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "docs", "reference", "public-api.md"))
	if err != nil {
		t.Fatal(err)
	}
	cases := map[string]string{ // keys -> part of the error; "": they are accepted
		`listen = "127.0.0.1:9999"`:               "",
		`listen = "9999"`:                         "public_api.listen",
		`listen = "127.0.0.1:8888"`:               "uses the same port as",
		`paths = ["/v1/producer/pause"]`:          "stays private",
		`paths = ["/v1/chain/../producer/pause"]`: "is not a path",
		`members = { m2 = "10.0.0.2" }`:           "public_api.members",
		`members = { m2 = "0.0.0.0:9999" }`:       "public_api.members",
		`allow_origin = "chrome-extension://abc"`: "",
		`allow_origin = "*\r\nX: y"`:              "public_api.allow_origin",
		`allow_headers = "a\nb"`:                  "public_api.allow_headers",
		`max_body = "0"`:                          "public_api.max_body",
		`max_connections = 0`:                     "public_api.max_connections",
		`max_requests = -1`:                       "public_api.max_requests",
		`timeout = "0s"`:                          "public_api.timeout",
	}
	examples := regexp.MustCompile("(?s)```toml\n(.*?)```").FindAllSubmatch(page, -1)
	if len(examples) != 3 {
		t.Fatalf("docs/reference/public-api.md has %d examples, not 3", len(examples))
	}
	for _, e := range examples {
		keys := strings.TrimPrefix(string(e[1]), "[public_api]\n")
		cases[strings.ReplaceAll(keys, "0.0.0.0", "127.0.0.1")] = "" // a sandbox stays on loopback
	}
	for keys, want := range cases {
		dir := home(t, good)
		kit.WriteFileMode(t, filepath.Join(dir, "config.toml"), good+"[public_api]\n"+keys+"\n", 0o644)
		_, err := Load(filepath.Join(dir, "config.toml"), nil, nil)
		if want == "" && err != nil || want != "" && (len(Problems(err)) != 1 || !strings.Contains(err.Error(), want) || Problems(err)[0].Hint == "") {
			t.Errorf("%s: %v, want %q", keys, err, want)
		}
	}
}
