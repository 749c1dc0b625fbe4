package drill

import (
	"cmp"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// bridgeHost is the members' address prefix; member i has the suffix 10+i. All sandboxes share it, since it is not
// visible outside their namespaces. It is in the loopback range because managers and nodes run without TLS only there;
// route_localnet makes the kernel accept it on eth0.
const bridgeHost = "127.77.0."

var (
	errNoRoot  = errors.New("drill: network namespaces need root (or omit --netns to use proxies)")
	errNoDelay = errors.New("drill: latency in network namespaces needs netem in the kernel (CONFIG_NET_SCH_NETEM) " +
		"and tc (or omit --netns to use proxies)")
)

// bridge connects the members in the kernel: each has its own namespace, with one link to a bridge in another
// namespace. To cut a link or simulate loss, the bridge's filter drops packets, so the sender gets no reset or
// error, and only TCP's timers detect the fault. The drill enters a member's namespace to talk to it, and never crosses
// the bridge. The kernel needs veth, bridge, nf_tables with the bridge family, and netem for latency.
type bridge struct {
	endpoints []*Member
	namespace *namespace
	mu        sync.Mutex
	cuts      map[link]bool
	loss      float64
	delay     time.Duration
}

// checkBridge returns an error if this machine cannot create a bridge.
func checkBridge() error {
	for tool, from := range map[string]string{"ip": "iproute2", "nft": "nftables"} {
		if _, err := exec.LookPath(tool); err != nil {
			return fmt.Errorf("drill: network namespaces need %s: install %s (or omit --netns to use proxies)",
				tool, from)
		}
	}
	n, err := newNamespace()
	if errors.Is(err, syscall.EPERM) {
		return errNoRoot
	}
	return errors.Join(err, n.close())
}

// checkDelay returns an error if the kernel cannot delay packets.
func checkDelay() error {
	n, err := newNamespace()
	if err != nil {
		return err
	}
	defer func() { _ = n.close() }()
	return setLinkDelay(n, time.Millisecond, "lo")
}

// setLinkDelay delays the packets that leave a namespace through the given links.
func setLinkDelay(n *namespace, d time.Duration, links ...string) error {
	var script strings.Builder
	for _, link := range links {
		if d > 0 {
			fmt.Fprintf(&script, "qdisc replace dev %s root netem delay %dus limit 100000\n", link, d.Microseconds())
		} else {
			fmt.Fprintf(&script, "qdisc del dev %s root\n", link)
		}
	}
	if err := n.runTool(script.String(), "tc", "-batch", "-"); err != nil {
		return fmt.Errorf("%w: %w", errNoDelay, err)
	}
	return nil
}

// openBridge creates the bridge and a namespace for each member.
func openBridge(ends []*Member, latency time.Duration, loss float64) (*bridge, error) {
	b := &bridge{endpoints: ends, cuts: map[link]bool{}}
	if err := b.open(latency, loss); err != nil {
		b.close()
		return nil, err
	}
	return b, nil
}

func (b *bridge) open(latency time.Duration, loss float64) (err error) {
	if b.namespace, err = newNamespace(); err != nil {
		return err
	}
	if err := b.namespace.runTool("link add bridge type bridge\nlink set bridge up\n", "ip", "-batch", "-"); err != nil {
		return err
	}
	for i, m := range b.endpoints {
		n, err := newNamespace()
		if err != nil {
			return err
		}
		m.namespace.Store(n)
		if err := b.connect(bridgePort(i), n, m.host); err != nil {
			return err
		}
	}
	if err := b.applyRules(); err != nil {
		return err
	}
	return errors.Join(b.setLoss(loss), b.setLatency(latency))
}

// bridgePort is the name of a member's link at the bridge. The member's end is eth0.
func bridgePort(i int) string { return fmt.Sprintf("port%d", i) }

// connect links a namespace to the bridge and assigns its addresses. lo gets only 127.0.0.1, so all other loopback
// addresses are remote.
func (b *bridge) connect(port string, n *namespace, host string) error {
	bridgeScript := fmt.Sprintf("link add %s type veth peer name eth0 netns %s\nlink set %[1]s master bridge up\n",
		port, n.path())
	if err := b.namespace.runTool(bridgeScript, "ip", "-batch", "-"); err != nil {
		return err
	}
	if err := n.setSysctl("ipv4/conf/eth0/route_localnet", "1"); err != nil {
		return err
	}
	memberScript := fmt.Sprintf("addr add 127.0.0.1/32 dev lo\nlink set lo up\n"+
		"addr add %s/24 dev eth0 scope global\nlink set eth0 up\n", host)
	return n.runTool(memberScript, "ip", "-batch", "-")
}

// close releases the namespaces. The kernel removes each one when its last process exits.
func (b *bridge) close() {
	_ = b.namespace.close()
	for _, m := range b.endpoints {
		_ = m.namespace.Swap(nil).close()
	}
}

func (b *bridge) change(f func(cuts map[link]bool)) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	f(b.cuts)
	return b.applyRules()
}

func (b *bridge) setLoss(p float64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p == b.loss {
		return nil
	}
	b.loss = p
	return b.applyRules()
}

// setLatency delays the packets that leave the bridge.
func (b *bridge) setLatency(d time.Duration) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if d == b.delay {
		return nil
	}
	links := make([]string, len(b.endpoints))
	for i := range links {
		links[i] = bridgePort(i)
	}
	if err := setLinkDelay(b.namespace, d, links...); err != nil {
		return err
	}
	b.delay = d
	return nil
}

// applyRules replaces the filter's rules atomically.
func (b *bridge) applyRules() error {
	return b.namespace.runTool(nftRules(b.cuts, b.loss), "nft", "-f", "-")
}

func nftRules(cuts map[link]bool, loss float64) string {
	var list []string
	for l, cut := range cuts {
		match := fmt.Sprintf("ip saddr %s ip daddr %s", l.from.host, l.to.host)
		switch {
		case !cut:
		case l.p2p: // either node may have dialed
			list = append(list, fmt.Sprintf("%s tcp dport %d", match, l.to.p2p),
				fmt.Sprintf("%s tcp sport %d", match, l.from.p2p))
		default:
			list = append(list, match)
		}
	}
	slices.SortFunc(list, cmp.Compare[string])
	const all = "meta protocol ip" // ARP is never dropped
	switch {
	case loss >= 1:
		list = append(list, all)
	case loss > 0:
		list = append(list, fmt.Sprintf("%s numgen random mod 1000000 < %d", all, int(loss*1e6)))
	}
	var script strings.Builder
	script.WriteString("table bridge drill\ndelete table bridge drill\ntable bridge drill {\n" +
		"\tchain between {\n\t\ttype filter hook forward priority 0\n")
	for _, rule := range list {
		fmt.Fprintf(&script, "\t\t%s drop\n", rule)
	}
	script.WriteString("\t}\n}\n")
	return script.String()
}
