package nodeargs

import (
	"testing"
	"testing/fstest"
)

func TestWhichSizesFit(t *testing.T) {
	for _, c := range []struct {
		setup      StateSetup
		overcommit string
		fits       bool
	}{
		{StateSetup{9000, "mapped"}, "0", true},
		{StateSetup{3000, "mapped_private"}, "0", true},
		{StateSetup{3001, "mapped_private"}, "0", false},
		{StateSetup{3001, "mapped_private"}, "1", true},
		{StateSetup{3001, "heap"}, "1", false},
		{StateSetup{2001, "locked"}, "0", false},
	} {
		host := fstest.MapFS{
			"proc/meminfo":                  {Data: []byte("MemTotal: 2048000 kB\nSwapTotal: 1024000 kB\n")},
			"proc/sys/vm/overcommit_memory": {Data: []byte(c.overcommit + "\n")},
		}
		if err := c.setup.Check(host); (err == nil) != c.fits {
			t.Errorf("%+v with overcommit %s: got %v, want it to fit: %t", c.setup, c.overcommit, err, c.fits)
		}
		if err := c.setup.Check(fstest.MapFS{}); err != nil {
			t.Errorf("%+v on an unknown host: got %v, want no refusal", c.setup, err)
		}
	}
}

func TestNext(t *testing.T) {
	for limit, want := range map[uint64]uint64{0: 1250, 2000: 1250, 1300: 1170, 1100: 0} {
		if got := NextStateSize(1000, limit); got != want {
			t.Errorf("limit %d: got %d, want %d", limit, got, want)
		}
	}
}
