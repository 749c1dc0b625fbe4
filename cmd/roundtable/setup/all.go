package setup

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/chain/k1"
	"roundtable/cmd/roundtable/exit"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
	"roundtable/manager"
	"roundtable/node/gate"
)

// createAll creates the homes of all members. Complete homes are left unchanged.
func createAll(host Host, opts Options) error {
	dir, err := fsutil.Abs(opts.Dir)
	if err != nil {
		return err
	}
	all, err := opts.planHomes(dir)
	if err != nil {
		return err
	}
	var missing []homeSpec
	for _, m := range all {
		switch err := CheckUnused(m.home); {
		case err == nil:
			missing = append(missing, m)
		case !IsComplete(m.home):
			return err
		}
	}
	if len(missing) == 0 {
		host.printf("nothing to do: the homes of all %d members are already in %s", len(all), dir)
		return nil
	}
	founded := len(missing) < len(all)
	founder := all[0]
	if founded { // a second CA would give the new homes a cluster of their own
		i := slices.IndexFunc(all, func(m homeSpec) bool { return m.hasCAKeyOf(all) })
		if i < 0 {
			return exit.New(exit.Failed, "the CA's key is not in any of the existing homes in "+dir,
				"put the first member's home back, or invite further members with: roundtable members add")
		}
		founder = all[i]
	}
	if !founded && opts.lost != nil {
		if err := opts.lost.prepareFounder(founder.home, idsOf(all), host.Now()); err != nil {
			return err
		}
	}
	ca, gossipKey, err := security.Found(security.InHome(founder.home), opts.Cluster, host.Now())
	if err != nil {
		return err
	}
	for _, m := range missing {
		if err := errors.Join(ca.Admit(security.InHome(m.home), m.id, m.sans(), gossipKey, host.Now()),
			opts.writeKeys(founder, m, host.Now())); err != nil {
			return err
		}
	}
	printTokens := func() {}
	if opts.lost != nil {
		printTokens = func() { host.printf(heldNote) }
		if err := manager.KeepTokens(founder.home, []fsm.Token{}); err != nil { // the Kubernetes manifests name the file
			return err
		}
	} else if !founded {
		scraper, err := opts.writeScraperFiles(ca)
		if err != nil {
			return err
		}
		if printTokens, err = createInitialTokens(host, founder.home, opts.TokenDir, scraper...); err != nil {
			return err
		}
		if err := manager.PermitFounding(founder.home); err != nil { // the founder still tries to join the others first
			return err
		}
	}
	for _, m := range missing {
		if err := m.finishHome(host); err != nil {
			return err
		}
		host.printf("%s is the home of %s, which the other members reach at %s.", m.home, m.id, m.advertise)
	}
	host.printf("The cluster's CA key is %s: anyone who has it can add members.", security.InHome(founder.home).CAKey)
	printTokens()
	printNextStepsForAll(host, opts, missing)
	return nil
}

func idsOf(homes []homeSpec) (ids []string) {
	for _, m := range homes {
		ids = append(ids, m.id)
	}
	return ids
}

func printNextStepsForAll(host Host, opts Options, missing []homeSpec) {
	if opts.KeyFile == "" && !opts.DemoChain && slices.ContainsFunc(missing, homeSpec.signs) {
		host.printf("Next: put the producer's private key into each home's keys file, mode 0600.")
		if len(opts.Readers) > 0 {
			host.printf("Readers get no key.")
		}
	}
	if opts.DemoChain || opts.lost != nil {
		return
	}
	if !opts.FromBackup && slices.ContainsFunc(missing, func(m homeSpec) bool { return !m.witness }) {
		host.printf("Next: give each node its chain data: " +
			"set a chain snapshot or the genesis in [bootstrap] of its config.toml.")
	}
	if slices.ContainsFunc(missing, homeSpec.signs) {
		host.printf(takeoverNote)
	}
}

// hasCAKeyOf reports whether this home has the key of the CA that a complete home trusts. On error it does not, so
// no home is made from it.
func (m homeSpec) hasCAKeyOf(all []homeSpec) bool {
	own := security.InHome(m.home)
	_, keyErr := os.Stat(own.CAKey)
	ca, caErr := os.ReadFile(own.CA)
	if keyErr != nil || caErr != nil {
		return false
	}
	return slices.ContainsFunc(all, func(other homeSpec) bool {
		trusted, err := os.ReadFile(security.InHome(other.home).CA)
		return err == nil && IsComplete(other.home) && bytes.Equal(trusted, ca)
	})
}

// planHomes returns the specs of all homes, starting with the founder's.
func (opts Options) planHomes(dir string) ([]homeSpec, error) {
	list, err := opts.memberList()
	if err != nil {
		return nil, err
	}
	var all []homeSpec
	for _, m := range list {
		all = append(all, opts.spec(filepath.Join(dir, m[0]), m[0], m[1]))
	}
	var bad []error
	for i := range all {
		m := &all[i]
		if m.keyFile != "" {
			m.keyFile = "keys" // each home gets its own copy
		}
		for j, o := range all {
			if i == j {
				continue
			}
			m.joins = append(m.joins, o.advertisedAddr(o.Gossip))
			if !o.witness {
				m.peers = append(m.peers, o.advertisedAddr(o.P2P))
			}
		}
		if opts.DemoChain {
			m.nodeArgs = append(m.demoArgs(), m.nodeArgs...)
		}
		bad = append(bad, m.check())
	}
	return all, errors.Join(bad...)
}

// demoLag is how many blocks the demo chain's last irreversible block lags behind the head, as on a real chain. Without
// it a partitioned producer would finalize its own blocks, and its node could never rejoin.
const demoLag = "200"

// demoArgs returns the nodeos arguments that start the demo chain and, for the simulator, record signed blocks in a
// ledger.
func (m homeSpec) demoArgs() []string {
	home := m.home
	if m.Mounted != "" {
		home = m.Mounted
	}
	args := []string{"--genesis-json", filepath.Join(home, "genesis.json")}
	if filepath.Base(m.Nodeos) == "simnodeos" {
		args = append(args, "--sim-ledger", filepath.Join(home, "ledger.jsonl"), "--sim-schedule",
			strings.Join(m.Producers, ","), "--sim-lib-lag", demoLag)
	}
	return args
}

// writeKeys writes the producer's key and the demo chain's genesis into a member's home. They are created in the
// founder's home first, so that a rerun reuses them.
func (opts Options) writeKeys(founder, m homeSpec, now time.Time) error {
	if m.witness || (opts.KeyFile == "" && !opts.DemoChain) {
		return nil
	}
	var key []byte
	var err error
	if opts.DemoChain {
		key, err = readOrCreate(filepath.Join(founder.home, "keys"), func() ([]byte, error) {
			k, err := k1.Generate(rand.Reader)
			if err != nil {
				return nil, err
			}
			return []byte(k.Export() + "\n"), nil
		})
	} else {
		key, err = textfile.ReadBytes(opts.KeyFile)
	}
	if err != nil {
		return err
	}
	if m.signs() {
		if _, err := readOrCreate(filepath.Join(m.home, "keys"), func() ([]byte, error) { return key, nil }); err != nil {
			return err
		}
	}
	if !opts.DemoChain {
		return nil
	}
	genesis, err := readOrCreate(filepath.Join(founder.home, "genesis.json"), func() ([]byte, error) {
		keys, err := gate.ParseKeys(key)
		if err != nil {
			return nil, fmt.Errorf("the demo chain's key is damaged: %w", err)
		}
		return drill.Genesis(keys[0].Public().String(), now)
	})
	if err != nil {
		return err
	}
	_, err = readOrCreate(filepath.Join(m.home, "genesis.json"), func() ([]byte, error) { return genesis, nil })
	return err
}

func readOrCreate(file string, generate func() ([]byte, error)) ([]byte, error) {
	b, err := textfile.ReadBytes(file)
	if !errors.Is(err, fs.ErrNotExist) {
		return b, err
	}
	if b, err = generate(); err != nil {
		return nil, err
	}
	return b, durable.Create(file, b)
}

// writeScraperFiles writes the CA certificate and a read token for Prometheus, if --scraper-dir is set. It returns the
// hashed token.
func (opts Options) writeScraperFiles(ca *security.CA) ([]fsm.Token, error) {
	if opts.ScraperDir == "" {
		return nil, nil
	}
	text, id, hash := security.NewToken()
	// This overwrites any token from an interrupted run, whose hash was never stored.
	for name, content := range map[string][]byte{"ca.pem": ca.Cert(), "token": []byte(text + "\n")} {
		if err := durable.Write(filepath.Join(opts.ScraperDir, name), content); err != nil {
			return nil, err
		}
	}
	return []fsm.Token{{ID: id, Name: "prometheus", Role: fsm.RoleRead, Hash: hash}}, nil
}
