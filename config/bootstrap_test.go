package config

import (
	"strings"
	"testing"
)

func TestASourceThatWouldBePassedOverIsIneffective(t *testing.T) {
	for _, c := range []struct {
		sources Bootstrap
		want    string
	}{
		{Bootstrap{Snapshot: "/s.bin", Archive: "/a.tar", Latest: true}, ""},
		{Bootstrap{Latest: true, Genesis: "/g.json"}, ""},
		{Bootstrap{Snapshot: "a-backup", Archive: "/a.tar"}, "bootstrap.archive"},
		{Bootstrap{Backup: "a-backup", Archive: "/a.tar"}, "bootstrap.archive"},
		{Bootstrap{Snapshot: "/s.bin", Script: "/fill", Genesis: "/g.json"}, "bootstrap.genesis bootstrap.script"},
		{Bootstrap{Archive: "/a.tar", Script: "/fill"}, "bootstrap.script"},
		{Bootstrap{Script: "/fill", Genesis: "/g.json"}, "bootstrap.genesis"},
	} {
		var keys []string
		for _, problem := range Problems((&Config{Bootstrap: c.sources}).Ineffective()) {
			if strings.HasPrefix(problem.Key, "bootstrap.") {
				keys = append(keys, problem.Key)
			}
		}
		if got := strings.Join(keys, " "); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.sources, got, c.want)
		}
	}
}
