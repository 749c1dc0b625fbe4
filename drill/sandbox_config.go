package drill

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"roundtable/internal/feature/finalizerkey"
	"roundtable/manager"
)

// writeConfig writes a member's config.toml. The first member founds the cluster; the others join through its gossip
// address.
func (roundtableSystem) writeConfig(s *Sandbox, m *Member, keyFile string) error {
	for _, dir := range []string{m.Home, s.Repository()} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return fmt.Errorf("drill: %w", err)
		}
	}
	var first []string
	if founder := s.Members[0]; m != founder {
		first = []string{founder.gossipAddress()}
	} else if err := manager.PermitFounding(m.Home); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	role, sections := "witness = true\n", raftSection
	if !m.witness {
		var err error
		if role, sections, err = s.nodeSections(m, keyFile); err != nil {
			return err
		}
	}
	if s.opts.FixedLease {
		sections += "\n[lease]\nfixed = true\n"
	}
	config := fmt.Sprintf(`# Laid out by roundtable sandbox. A cluster that is a sandbox is on loopback only and has no TLS.
sandbox = %v

[manager]
id = %q
home = %q
api = %q
raft = %q
gossip = %q
advertise = %q
join = %s
log_level = %q
%s
[cluster]
name = "sandbox"
producers = [%q]

%s`, !s.opts.Secure, m.ID, m.Home, m.apiBind(), m.raftBind(), m.gossipBind(), m.advertise(), tomlArray(first),
		s.opts.LogLevel, role, s.Producer, sections)
	if err := os.WriteFile(filepath.Join(m.Home, "config.toml"), []byte(config), 0o600); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	return nil
}

const raftSection = "[raft]\ntrailing_logs = 1048576 # the checker replays all of it\n"

// nodeSections returns the parts of config.toml that only a member with a node has: its line in [manager], and its
// sections.
func (s *Sandbox) nodeSections(m *Member, keyFile string) (role, sections string, err error) {
	own := fmt.Sprintf("[signer]\nkind = \"file\"\nkey_file = %q\n", keyFile)
	if url := m.signerURL(); url != "" {
		own = fmt.Sprintf("[signer]\nkind = \"keosd\"\nurl = %q\n", url)
	}
	if m.isReader() {
		role, own = "reader = true\n", fmt.Sprintf("[reader]\nlisten = %q\n", m.Firehose())
	}
	template, activation := "", ""
	if m.finalizer.Public != "" {
		activation = fmt.Sprintf("\n[finalizer]\npermission = %q\nkey_file = %q\n", activationName, s.activationFile())
		file := filepath.Join(m.Home, "template.ini")
		template = fmt.Sprintf("config_template = %q\n", file)
		line := m.finalizer.Provider() + "\n"
		own := finalizerkey.SetStanding(m.Home, finalizerkey.Keys(line)[0], finalizerkey.Own) // it was made for this node
		if err := errors.Join(own, os.WriteFile(file, []byte(line), 0o600)); err != nil {
			return "", "", fmt.Errorf("drill: %w", err)
		}
	}
	return role, fmt.Sprintf(`[node]
path = %q
args = %s
%shttp = %q
p2p = %q
peers = %s
stop_timeout = "20s"
crash_budget = 1000

%s
[backup.repositories.default]
url = %q

%s%s`, s.opts.Nodeos, tomlArray(append(m.nodeArgs(s), s.fullArgs()...)), template, m.httpBind(), m.p2pBind(),
		tomlArray(m.peerAddresses(s)), raftSection, (&url.URL{Scheme: "file", Path: s.Repository()}).String(),
		own, activation), nil
}

// ledgerFile, in a member's home, lists the blocks that its node signed. The stand-in writes it itself; for a real
// nodeos the gate does.
const ledgerFile = "ledger.jsonl"

// tomlArray writes a TOML array of strings.
func tomlArray(items []string) string {
	quoted := make([]string, len(items))
	for i, s := range items {
		quoted[i] = strconv.Quote(s)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}
