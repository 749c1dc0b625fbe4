package manager

import (
	"testing"
	"time"

	"roundtable/fsm"
)

func TestWhenATokenWarns(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Unix(1_800_000_000, 0)
	for _, c := range []struct {
		life, left time.Duration
		want       string
	}{
		{90 * day, 15 * day, " "}, {90 * day, 13 * day, "warning expires"}, {90 * day, -day, "warning expired"},
		{6 * day, 3 * day, " "}, {time.Hour, time.Minute, "info expires"}, {time.Hour, -time.Minute, " "},
	} {
		token := fsm.Token{Created: now.Add(c.left - c.life).UnixMilli(), Expires: now.Add(c.left).UnixMilli()}
		if severity, verb := tokenSeverity(token, now); severity+" "+verb != c.want {
			t.Errorf("%s left of %s: got %q, want %q", c.left, c.life, severity+" "+verb, c.want)
		}
	}
}
