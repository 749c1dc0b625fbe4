package install

import (
	"fmt"
	"os"
	"testing"

	"roundtable/test/kit"
)

// needLinkFaults skips a test that could not call dropTrafficWith.
func needLinkFaults(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can break a link between containers")
	}
	kit.FindTool(t, "nft", "nftables")
}

// dropTrafficWith gives a machine a firewall rule that drops all packets from and to another, until repair is called.
func (m *machine) dropTrafficWith(other *machine) (repair func()) {
	m.t.Helper()
	pid := must(m.t, "docker", "container", "inspect", "--format", "{{.State.Pid}}", m.name)
	nft := func(script string) { must(m.t, "nsenter", "--target", pid, "--net", "nft", script) } // the image has no nft
	nft(fmt.Sprintf(`table ip link {
		chain input { type filter hook input priority 0; ip saddr %[1]s drop; }
		chain output { type filter hook output priority 0; ip daddr %[1]s drop; }
	}`, other.run("hostname -i")))
	return func() { nft("delete table ip link") }
}
