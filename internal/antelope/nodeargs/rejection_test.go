package nodeargs

import (
	"os"
	"testing"
)

func TestFindRejectionInRecordedExits(t *testing.T) {
	for name, want := range map[string]string{
		"unknown-config-option": "no-such-option", "unknown-option": "no-such-option", "bad-config-value": "net-threads",
		"unknown-plugin": "plugin", "http-port": "none", "p2p-port": "none", "host-memory": "none", "space": "none",
	} {
		output, err := os.ReadFile("../../../node/testdata/exits/" + name + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		got := "none"
		if r := FindRejection(string(output)); r != nil {
			got = r.Option
		}
		if got != want {
			t.Errorf("%s: got the option %q, want %q", name, got, want)
		}
	}
}
