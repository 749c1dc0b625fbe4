package config

import (
	"testing"
	"time"
)

func TestSnapshotInterval(t *testing.T) {
	for _, c := range []struct {
		setting     string
		takes, want time.Duration
	}{
		{"", 0, 2 * time.Hour},
		{"", 5 * time.Second, 10 * time.Hour},
		{"", 3 * time.Minute, 24 * time.Hour},
		{`snapshot_every = "2h"`, 3 * time.Minute, 2 * time.Hour},
		{`snapshot_every = "0s"`, 3 * time.Minute, 0},
	} {
		conf, err := Parse("config.toml", []byte("[node]\n"+c.setting), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := conf.SnapshotInterval(c.takes); got != c.want {
			t.Errorf("with %q, SnapshotInterval(%s) = %s, want %s", c.setting, c.takes, got, c.want)
		}
	}
}
