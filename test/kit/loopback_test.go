package kit

import (
	"net"
	"net/netip"
	"testing"
)

func TestPortsDifferFromEachOtherAndFromEphemeralOnes(t *testing.T) {
	const firstEphemeral, lastEphemeral = 32768, 60999 // the kernel's default
	seen := map[uint16]bool{}
	for range 100 {
		for _, address := range []string{LoopbackAddress(t), Localhost(t)} {
			port := netip.MustParseAddrPort(address).Port()
			isEphemeral := port >= firstEphemeral && port <= lastEphemeral
			if isEphemeral || seen[port] {
				t.Fatalf("got %s, want a new port outside %d-%d", address, firstEphemeral, lastEphemeral)
			}
			seen[port] = true
		}
	}
}

func TestAddressSkipsAPortInUse(t *testing.T) {
	taken := LoopbackAddress(t)
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", taken)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for range portCount {
		if got := LoopbackAddress(t); got == taken {
			t.Fatalf("got %s, want an address on which nothing listens", got)
		}
	}
}
