package setup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
	"roundtable/internal/security"
	"roundtable/manager"
	"roundtable/node/local"
)

// Found creates the home of the founder, the cluster's first member.
func Found(host Host, opts Options) error {
	home, err := fsutil.Abs(opts.Home)
	if err != nil {
		return err
	}
	if err := CheckUnused(home); err != nil {
		return err
	}
	m := opts.spec(home, opts.ID, opts.Advertise)
	if err := m.check(); err != nil {
		return err
	}
	if opts.lost != nil {
		if err := opts.lost.prepareFounder(home, []string{m.id}, host.Now()); err != nil {
			return err
		}
	}
	files := security.InHome(home)
	ca, gossipKey, err := security.Found(files, opts.Cluster, host.Now())
	if err != nil {
		return err
	}
	if err := ca.Admit(files, m.id, m.sans(), gossipKey, host.Now()); err != nil {
		return err
	}
	printTokens := func() { host.printf(heldNote) }
	if opts.lost == nil {
		if printTokens, err = prepareFounding(host, home, opts.TokenDir); err != nil {
			return err
		}
	}
	if err := m.finishHome(host); err != nil {
		return err
	}
	host.printf("%s is the home of %s, the first member of cluster %s. Others reach it at %s.",
		home, m.id, m.Cluster, m.advertise)
	host.printf("The cluster's CA key is %s: anyone who has it can add members. Keep a copy offline.", files.CAKey)
	printTokens()
	if m.Attached != nil || m.Guided {
		return nil
	}
	printNextSteps(host, m)
	if !m.NoProducer && m.lost == nil {
		host.printf("  %s", takeoverNote)
	}
	host.printf("  For each further member: roundtable members add ID%s", instance.Flag(home))
	return nil
}

// prepareFounding permits a home to found its cluster. It creates tokens unless an earlier init already printed some.
func prepareFounding(host Host, home, tokenDir string) (printTokens func(), err error) {
	last, err := readAttempt(home)
	if err != nil {
		return nil, err
	}
	if len(last.Tokens) > 0 {
		printTokens = func() { host.printf("The tokens from the first run remain valid.") }
		if !fsutil.IsMissing(filepath.Join(home, "raft")) { // the cluster already has the tokens
			return printTokens, nil
		}
		return printTokens, permitFounding(home, last.Tokens)
	}
	if printTokens, err = createInitialTokens(host, home, tokenDir); err != nil {
		return nil, err
	}
	return printTokens, manager.PermitFounding(home)
}

func permitFounding(home string, tokens []fsm.Token) error {
	if err := manager.KeepTokens(home, tokens); err != nil {
		return err
	}
	return manager.PermitFounding(home)
}

var initialRoles = []string{fsm.RoleAdmin, fsm.RoleOperate, fsm.RoleRead}

// createInitialTokens creates one token per role. Their hashes stay in the founder's home until they are stored in the
// cluster's state. printTokens prints the tokens or their location.
func createInitialTokens(host Host, home, dir string, more ...fsm.Token) (printTokens func(), err error) {
	hashed := slices.Clone(more)
	var secrets [][2]string
	for _, role := range initialRoles {
		text, id, hash := security.NewToken()
		hashed = append(hashed, fsm.Token{ID: id, Name: role, Role: role, Hash: hash})
		secrets = append(secrets, [2]string{role, text})
	}
	if dir != "" {
		if err := removeOwnTokenFiles(home, dir); err != nil {
			return nil, err
		}
	}
	// The hashes come first, so that a rerun can tell this run's files from others.
	if err := manager.KeepTokens(home, hashed); err != nil {
		return nil, err
	}
	if dir != "" {
		for _, t := range secrets {
			if err := durable.Create(filepath.Join(dir, t[0]+".token"), []byte(t[1]+"\n")); err != nil {
				return nil, err
			}
		}
	}
	return func() {
		if local.IsFirstStart(home) { // if saving fails, a rerun of init prints new tokens
			defer func() { _ = updateAttempt(home, func(a *attempt) { a.Tokens = hashed }) }()
		}
		if dir != "" {
			host.printf("The tokens are in %s, one file for each role.", dir)
			return
		}
		host.printf("")
		host.printf("Tokens for the API, shown only once " +
			"(the cluster keeps only their hashes; for more: roundtable token create):")
		for _, t := range secrets {
			host.printf("  %-8s %s", t[0], t[1])
		}
		host.printf("")
	}, nil
}

// removeOwnTokenFiles removes the token files that an interrupted init of this home has left in dir, and no others.
func removeOwnTokenFiles(home, dir string) error {
	hashes, err := os.ReadFile(filepath.Join(home, "tokens.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, role := range initialRoles {
		file := filepath.Join(dir, role+".token")
		text, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if !strings.Contains(string(hashes), security.HashToken(strings.TrimSpace(string(text)))) {
			continue
		}
		if err := errors.Join(os.Remove(file), durable.Sync(dir)); err != nil {
			return err
		}
	}
	return nil
}

const heldNote = "The cluster is held: it signs, pays and sends nothing, and accepts none of its tokens, " +
	"until you run: roundtable takeover"

const takeoverNote = "On an existing chain, the cluster signs nothing until you run: roundtable takeover"

func printNextSteps(host Host, m homeSpec) {
	host.printf("Next:")
	keys := filepath.Join(m.home, "keys")
	_, err := os.Stat(keys)
	keyMissing := m.signs() && m.keyFile == "" && err != nil
	if keyMissing {
		host.printf("  Put the producer's private key into %s, mode 0600 (or set signer.kind = \"keosd\").", keys)
	} else if m.keyFile != "" {
		host.printf("  The producer's key stays in %s; config.toml refers to it.", m.keyFile)
	}
	isRestored := m.lost != nil
	if !m.witness && m.Start.Snapshot == "" && !m.FromBackup && !isRestored {
		host.printf("  Give the node its chain data: set a chain snapshot or the genesis in [bootstrap] of %s,",
			filepath.Join(m.home, "config.toml"))
		host.printf("    or copy blocks and state into %s. The node waits until then.", filepath.Join(m.home, "node", "data"))
	}
	if !m.witness && len(m.peers) == 0 && m.Start.Template == "" && !isRestored {
		host.printf("  List the p2p addresses of other nodes in %s: node.peers", filepath.Join(m.home, "config.toml"))
	}
	if _, err := config.Load(filepath.Join(m.home, "config.toml"), os.Environ(), nil); err != nil {
		for _, p := range config.Problems(err) {
			if p.Key != "signer.key_file" || !keyMissing {
				host.printf("  %s: %s (%s)", p.Key, p.Message, p.Hint)
			}
		}
	}
	printPorts(host, m.Options, m.home)
	name := instance.Of(m.home)
	if _, err := os.Stat("/run/systemd/system"); err == nil && fsutil.SamePath(m.home, name.Home()) {
		host.printf("  Start it: systemctl enable --now %s", name.Service())
		return
	}
	host.printf("  Start it: roundtable run --home %s", hint.Quote(m.home))
}

// printPorts names the ports of an instance other than the default one, since init has chosen them.
func printPorts(host Host, opts Options, home string) {
	if instance.Of(home) != instance.Default {
		host.printf("  Open this instance's ports to the other members: %s", opts.Ports())
	}
}
