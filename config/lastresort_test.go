package config

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestLastResort(t *testing.T) {
	const secret = "s3cr3t"
	if Default().LastResort.MissedRounds != 0 {
		t.Error("it is on by default")
	}
	base, err := Load(filepath.Join(home(t, good), "config.toml"), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	producer := base.Cluster.Producers[0]
	section := `[last_resort]
missed_rounds = 3
apis = ["https://api.example.com"]
chain_id = "` + strings.Repeat("ab", 32) + `"
permission = "` + producer + `@unreg"
key_file = "unreg.key"
`
	for _, test := range []struct{ from, to, want string }{
		{"", "", ""},
		{"https://api.example.com", "http://10.0.0.1:8888/eos/", ""},
		{"= 3", "= 1", "must be 2 to 100"},
		{"= 3", "= 101", "must be 2 to 100"},
		{`"https://api.example.com"`, "", "must have 1 to 8 URLs"},
		{"https://", "", "entry 1 is not an https:// URL"},
		{"https://", "http://", "on the network path"},
		{"https://", "https://me:" + secret + "@", "has a user"},
		{".com", ".com/?key=" + secret, "a query"},
		{`"abab`, `"`, "64 hex digits"},
		{"@unreg", "", "PRODUCER@PERMISSION"},
		{"@unreg", "@active", "owner or active"},
		{producer + "@", "somebody@", "somebody is not in cluster.producers"},
		{"unreg.key", "", "is required"},
	} {
		dir := home(t, good+strings.Replace(section, test.from, test.to, 1))
		c, err := Load(filepath.Join(dir, "config.toml"), nil, nil)
		switch {
		case test.want == "":
			if err != nil || c.LastResort.KeyFile != filepath.Join(dir, "unreg.key") {
				t.Errorf("%s: %v", test.to, err)
			}
		case len(Problems(err)) != 1 || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), secret):
			t.Errorf("%s: %v, want %s", test.to, err, test.want)
		}
	}
}
