package cluster

import (
	"errors"
	"net"
	"strings"
	"testing"
)

// TestAdvertisedAddress: a machine advertises an address that the others can reach, whatever its own name resolves to
// locally.
func TestAdvertisedAddress(t *testing.T) {
	const wan = "203.0.113.7"
	one := []string{"127.0.0.1", "::1", "10.0.0.5", "fe80::1", "2001:db8::5"}
	for name, c := range map[string]struct {
		bind, advertise, resolved string // "": cannot be resolved
		own                       []string
		want                      string // or part of the error
		noted, refused            bool
		last                      string // known address, "" if none
	}{
		"an address":                       {"0.0.0.0:9060", "10.0.0.9:9060", "", one, "10.0.0.9", false, false, ""},
		"an address of loopback":           {"127.0.0.2:9060", "127.0.0.2:9060", "", one, "127.0.0.2", false, false, ""},
		"a name":                           {"0.0.0.0:9060", "bp1:9060", wan, one, wan, false, false, ""},
		"Debian's own name":                {"0.0.0.0:9060", "bp1:9060", "127.0.1.1", one, "10.0.0.5", true, false, ""},
		"the same on every address":        {":9060", "bp1:9060", "127.0.1.1", one, "10.0.0.5", true, false, ""},
		"the same on one address":          {"10.0.0.6:9060", "bp1:9060", "127.0.1.1", append(one, "10.0.0.6"), "10.0.0.6", true, false, ""},
		"the same by IPv6":                 {"[::]:9060", "bp1:9060", "::1", []string{"::1", "2001:db8::5"}, "2001:db8::5", true, false, ""},
		"the same on two networks":         {"0.0.0.0:9060", "bp1:9060", "127.0.1.1", append(one, "192.168.0.5"), "bp1 resolves to 127.0.1.1 here (probably via /etc/hosts)", false, true, ""},
		"the same without a network":       {"0.0.0.0:9060", "bp1:9060", "127.0.1.1", []string{"127.0.0.1"}, "/etc/hosts", false, true, ""},
		"one machine, members by names":    {"127.0.0.3:9060", "m3:9060", "127.0.0.3", one, "127.0.0.3", false, false, ""},
		"it listens where its name says":   {"m3:9060", "m3:9060", "127.0.0.3", one, "127.0.0.3", false, false, ""},
		"localhost":                        {"0.0.0.0:9060", "localhost:9060", "127.0.0.1", one, "127.0.0.1", false, false, ""},
		"no resolver yet":                  {"0.0.0.0:9060", "bp1:9060", "", one, "10.0.0.5", true, false, ""},
		"no resolver yet, on one address":  {"10.0.0.6:9060", "bp1:9060", "", nil, "10.0.0.6", true, false, ""},
		"no resolver yet, on two networks": {"0.0.0.0:9060", "bp1:9060", "", append(one, wan), "bp1 cannot be resolved", false, true, ""},
		"no resolver, known before":        {"0.0.0.0:9060", "bp1:9060", "", append(one, "192.168.0.5"), wan, true, false, wan},
		"127.0.1.1, known before":          {"0.0.0.0:9060", "bp1:9060", "127.0.1.1", append(one, "192.168.0.5"), wan, true, false, wan},
		"moved":                            {"0.0.0.0:9060", "bp1:9060", wan, one, wan, false, false, "10.0.0.5"},
		"no port":                          {"0.0.0.0:9060", "bp1", wan, one, "missing port", false, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			h := hostResolver{
				lookup: func(host string) (net.IP, error) {
					if c.resolved == "" {
						return nil, errors.New("no such host")
					}
					return net.ParseIP(c.resolved), nil
				},
				last: func(string) string { return c.last },
				own: func() (ips []net.IP, _ error) {
					for _, a := range c.own {
						ips = append(ips, net.ParseIP(a))
					}
					return ips, nil
				},
			}
			ip, port, note, err := h.advertised(c.bind, c.advertise)
			switch {
			case c.refused:
				if err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("%s, %v; want an error with %q", ip, err, c.want)
				}
			case err != nil || ip != c.want || port != 9060 || (note != "") != c.noted:
				t.Errorf("%s port %d, note %q, %v; want %s", ip, port, note, err, c.want)
			}
		})
	}
}
