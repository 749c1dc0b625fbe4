package baseline

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"
)

var (
	//go:embed keepalived.conf
	confTemplate string
	//go:embed producer.sh
	producerScript []byte
)

// Files in keepalived's folder. keepalived.conf and producer.sh use these names too.
const (
	confFile     = "keepalived.conf"
	scriptFile   = "producer.sh"
	drainFile    = "drain"
	releasedFile = "released"
	lastHeadFile = "last_head"
)

// virtualAddress is the address that the master has. It is of a range for documentation, and nothing is sent to it.
const virtualAddress = "192.0.2.1"

// writeFiles makes keepalived's folder anew, as a boot clears /run. link is the interface for the adverts.
func writeFiles(dir string, cfg Config, link string) error {
	var peers []string
	for _, p := range cfg.Peers {
		peers = append(peers, p.Address)
	}
	var conf bytes.Buffer
	if err := template.Must(template.New(confFile).Parse(confTemplate)).Execute(&conf, struct {
		ID, Interface, Address, Virtual string
		Priority                        int
		Peers                           []string
	}{cfg.ID, link, cfg.Bind, virtualAddress, cfg.Priority, peers}); err != nil {
		return fmt.Errorf("baseline: %w", err)
	}
	err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700))
	files := map[string][]byte{confFile: conf.Bytes(), scriptFile: producerScript, drainFile: []byte("0\n"), lastHeadFile: nil}
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
	if err != nil {
		return fmt.Errorf("baseline: %w", err)
	}
	return nil
}

// scriptEnv is the environment of producer.sh.
func scriptEnv(cfg Config) []string {
	var hosts []string
	for _, address := range cfg.NodePeers {
		host, _, _ := strings.Cut(address, ":")
		hosts = append(hosts, host)
	}
	return append(os.Environ(), "NODE="+cfg.NodeHTTP, "VIRTUAL="+virtualAddress, "UPLINK="+strings.Join(hosts, " "))
}

// drillLink finds the interface with this address, and refuses any that could be the machine's own: only in a drill's
// network namespace does a link other than lo have an address of 127.0.0.0/8.
func drillLink(address string) (*net.Interface, error) {
	links, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("baseline: %w", err)
	}
	if ip, err := netip.ParseAddr(address); err == nil && ip.IsLoopback() {
		for _, link := range links {
			if link.Flags&net.FlagLoopback == 0 && hasAddress(&link, address) {
				return &link, nil
			}
		}
	}
	return nil, fmt.Errorf("baseline: keepalived runs only in a drill's network namespace, and %q is not an address of one", address)
}

func hasAddress(link *net.Interface, address string) bool {
	list, err := link.Addrs()
	return err == nil && slices.ContainsFunc(list, func(a net.Addr) bool { return strings.HasPrefix(a.String(), address+"/") })
}
