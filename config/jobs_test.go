package config

import (
	"path/filepath"
	"testing"
)

func TestJobsDir(t *testing.T) {
	dir := home(t, good)
	for given, want := range map[string]string{ // want "": it is refused
		"": filepath.Join(dir, "jobs.d"), "my/jobs": filepath.Join(dir, "my/jobs"), "/etc/jobs": "/etc/jobs",
		".": "", dir + "/": "",
	} {
		c, err := Load(filepath.Join(dir, "config.toml"), nil, map[string]string{"jobs.dir": given})
		if problems := Problems(err); want == "" && (len(problems) != 1 || problems[0].Key != "jobs.dir") ||
			want != "" && (err != nil || c.Jobs.Dir != want) {
			t.Errorf("%q: %v, want %q", given, err, want)
		}
	}
}
