package drill

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"strconv"
	"strings"

	"roundtable/internal/netutil"
	"roundtable/manager"
	"roundtable/node/local"
)

// Without the network proxies (Options.Wire), everything uses 127.0.0.1. With them, member i listens at 127.a.b.(10+i),
// and the others dial 127.a.b.(110+i), where the proxies listen on the same ports. With namespaces, each member and its
// API listen in the member's namespace, at the address that the others dial.
const (
	hostBase     = 10
	proxyBase    = 110
	maxEndpoints = 90
)

// libLag is the irreversibility lag, in blocks, of a simulated chain with network proxies. A real chain needs about 330
// blocks or, with Savanna, a quorum of finalizer votes. Without the lag, a single producer would finalize the blocks
// that it signed while cut off, and its node could never rejoin the others.
const libLag = 200

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// raftBind is where a member listens for raft, and raftAddress is what the others dial. The pairs below work the same
// way.
func (m *Member) raftBind() string    { return hostPort(m.host, m.raft) }
func (m *Member) raftAddress() string { return hostPort(m.proxyHost, m.raft) }

func (m *Member) gossipBind() string    { return hostPort(m.host, m.gossip) } // TCP and UDP
func (m *Member) gossipAddress() string { return hostPort(m.proxyHost, m.gossip) }

func (m *Member) p2pBind() string    { return hostPort(m.host, m.p2p) }
func (m *Member) p2pAddress() string { return hostPort(m.proxyHost, m.p2p) }

// httpBind is where the member's node serves its API. It is not proxied.
func (m *Member) httpBind() string { return loopbackAddress(m.http) }

// apiBind is where the manager serves its API; "" for the other producers' node, which has no manager. The drill dials
// it directly; the other members go through the proxies.
func (m *Member) apiBind() string {
	_, address, _ := strings.Cut(m.API, "//")
	return address
}

// advertise is the host that the other members dial, or "" if it is the member's listen address.
func (m *Member) advertise() string {
	if m.proxyHost == m.host {
		return ""
	}
	return m.proxyHost
}

// peerAddresses returns the p2p addresses of all other nodes.
func (m *Member) peerAddresses(s *Sandbox) []string {
	var list []string
	for _, o := range s.endpoints() {
		if o != m && o.p2p != 0 { // a witness has no node
			list = append(list, o.p2pAddress())
		}
	}
	return list
}

// nodeArgs returns the node's arguments, except for addresses, folders and the signer.
func (m *Member) nodeArgs(s *Sandbox) []string {
	args := []string{"--genesis-json", filepath.Join(s.Dir, "genesis.json"), "--p2p-max-nodes-per-host", "50"}
	if !s.simulated() {
		return args
	}
	args = append(args, s.profileArgs(m)...)
	ledger := ledgerFile
	if s.others != nil {
		args = append(args, s.others.keyArgs()...)
		if m == s.others.Member {
			ledger = "others.jsonl"
		}
	}
	args = append(args, "--sim-ledger", filepath.Join(m.Home, ledger), "--sim-schedule", strings.Join(s.Schedule(), ","))
	if s.opts.Savanna {
		args = append(args, "--sim-savanna", "--sim-finalizers", s.policyFile())
	}
	args = append(args, "--sim-space-file", m.spaceFile(), "--sim-clock-file", m.clockFile(),
		"--sim-control", "--sim-schedule-file", s.ScheduleFile())
	if s.opts.Wire {
		args = append(args, "--sim-lib-lag", strconv.Itoa(libLag))
	}
	return args
}

// OutsideArgs returns the arguments of a node on this chain that is outside the cluster. home is the folder for its
// log of signed blocks, if it keeps one.
func (s *Sandbox) OutsideArgs(home string) []string { return (&Member{Home: home}).nodeArgs(s) }

// ScheduleFile is the file that changes a simulated chain's schedule on all nodes at once (--sim-schedule-file).
func (s *Sandbox) ScheduleFile() string { return filepath.Join(s.Dir, "schedule") }

func (m *Member) env(s *Sandbox) []string {
	env := []string{
		manager.EnvClock + "=" + m.clockFile(), manager.EnvStall + "=" + m.stallFile(),
		manager.EnvHold + "=" + m.holdFile(), local.EnvDisk + "=" + m.spaceFile(),
		"ROUNDTABLE_DEMO_CHAIN=true", // not in config.toml, where the older managers of an upgrade drill would refuse it
	}
	if !s.simulated() {
		env = append(env, local.EnvLedger+"="+filepath.Join(m.Home, ledgerFile))
	}
	return append(env, s.opts.Env...)
}

func (m *Member) clockFile() string { return filepath.Join(m.Home, "clock") }
func (m *Member) holdFile() string  { return filepath.Join(m.Home, "hold") }
func (m *Member) stallFile() string { return filepath.Join(m.Home, "stall") }

func (s *Sandbox) setHosts() error {
	members := s.endpoints()
	for _, m := range members {
		m.host = "127.0.0.1"
		m.proxyHost = "127.0.0.1"
	}
	if !s.opts.Wire {
		return nil
	}
	if len(members) > maxEndpoints {
		return fmt.Errorf("drill: %d members are too many for the network proxies", len(members))
	}
	if s.opts.Namespaces {
		for i, m := range members {
			m.host = bridgeHost + strconv.Itoa(hostBase+i)
			m.proxyHost, m.API = m.host, "http://"+hostPort(m.host, m.api)
		}
		return checkBridge()
	}
	for range 100 {
		net := fmt.Sprintf("127.%d.%d.", 1+rand.IntN(254), rand.IntN(256))
		for i, m := range members {
			m.host = net + strconv.Itoa(hostBase+i)
			m.proxyHost = net + strconv.Itoa(proxyBase+i)
		}
		if addressesFree(members) {
			return nil
		}
	}
	return errors.New("drill: the network proxies need a free loopback network (127.x.y.0), and none was found")
}

func addressesFree(members []*Member) bool {
	for _, m := range members {
		for _, host := range []string{m.host, m.proxyHost} {
			for _, port := range []int{m.raft, m.gossip, m.p2p} {
				if !netutil.CanListen("tcp", host, port) || !netutil.CanListen("udp", host, port) {
					return false
				}
			}
		}
	}
	return true
}
