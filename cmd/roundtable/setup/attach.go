package setup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
	"roundtable/node/gate"
	"roundtable/node/local"
)

// invitationFile holds a checksum of the invitation that attach has joined with.
const invitationFile = "attached.invitation"

// selectedConfigFile is where the manager records which configuration its node starts with.
const selectedConfigFile = "configs/kept.json"

// membershipFiles tie a home to one cluster. config.toml comes last, so that a killed run is recognized as unfinished.
var membershipFiles = []string{
	"raft", "configured.json", "timeline.json", "notified.json", "tls", "found", "tokens.json", local.JoinedFile,
	invitationFile, "config.toml",
}

// Attach creates the home for an attached node. If an earlier attach has left one, it gets this run's options, and
// keeps its membership only if they describe the same member of the same cluster. No manager may be running in it.
func Attach(ctx context.Context, host Host, opts Options) error {
	home := opts.Home
	if err := CheckRepeatedAttach(opts); err != nil {
		return err
	}
	// Otherwise the manager would keep the nodeos and nodeos.ini of its first start, until a rollout.
	if !fsutil.IsMissing(filepath.Join(home, selectedConfigFile)) {
		if err := setAside(home, selectedConfigFile); err != nil {
			return err
		}
	}
	if old, _ := readConfig(home); old != nil && isSameMember(opts, old) { // nil if there is none
		return rewriteConfig(opts, old)
	}
	if IsComplete(home) || !isSameInvitation(opts) {
		if hasOtherMembers(home) {
			host.printf("This host has joined a cluster before. If it is still listed there: roundtable members remove ID")
		}
		if err := setAside(home, membershipFiles...); err != nil {
			return err
		}
	}
	if err := durable.Write(filepath.Join(home, invitationFile), invitationChecksum(opts)); err != nil {
		return err
	}
	if opts.Join != "" {
		return Join(ctx, host, opts)
	}
	return Found(host, opts)
}

// CheckRepeatedAttach refuses options that would discard a cluster which an earlier attach founded and others joined.
func CheckRepeatedAttach(opts Options) error {
	old, _ := readConfig(opts.Home) // nil if there is none
	if old == nil || len(old.Manager.Join) > 0 || !hasOtherMembers(opts.Home) || isSameMember(opts, old) {
		return nil
	}
	return exit.New(exit.Failed,
		"other members have joined the cluster "+old.Cluster.Name+", which an earlier attach created here, "+
			"so --cluster, --id and --producers cannot change: nothing was changed",
		"repeat that command's values, or first leave that cluster: roundtable detach")
}

// isSameMember reports whether the options describe the membership that a complete home has.
func isSameMember(opts Options, old *config.Config) bool {
	hasJoined := len(old.Manager.Join) > 0
	if opts.Join != "" {
		join, err := security.ParseJoin(opts.Join)
		hasSameID := err == nil && hasJoined && join.Member == old.Manager.ID
		return hasSameID && trustsAny(opts.Home, join.CAs) && isSameInvitation(opts)
	}
	isPlanned := opts.Attached != nil // the accounts are known only then
	sameAccounts := !isPlanned || slices.Equal(opts.Producers, old.Cluster.Producers)
	return !hasJoined && opts.Cluster == old.Cluster.Name && opts.ID == old.Manager.ID && sameAccounts
}

// isSameInvitation reports whether the home was begun with the same invitation, or likewise with none. Earlier releases
// did not record that. On error it returns false for an invitation, so the home is not reused for it.
func isSameInvitation(opts Options) bool {
	recorded, err := os.ReadFile(filepath.Join(opts.Home, invitationFile))
	return errors.Is(err, fs.ErrNotExist) || slices.Equal(recorded, invitationChecksum(opts))
}

func invitationChecksum(opts Options) []byte {
	join, _ := security.ParseJoin(opts.Join) // a founder has none
	return fmt.Appendf(nil, "%x\n", sha256.Sum256([]byte(join.Invite)))
}

// rewriteConfig writes config.toml from the options, and from what the cluster told the member when it joined.
func rewriteConfig(opts Options, old *config.Config) error {
	m := opts.spec(opts.Home, old.Manager.ID, opts.Advertise)
	if opts.Join != "" {
		if old.Cluster.NoProducer && !opts.NoProducer {
			return exit.New(exit.Failed, "the cluster "+old.Cluster.Name+" has no producer, so this host must have no key",
				"delete the key from this host, and run this again with --no-producer")
		}
		if opts.NoProducer && !old.Cluster.NoProducer {
			return exit.New(exit.Failed, "the cluster "+old.Cluster.Name+" has a producer, so it takes no relay",
				"omit --no-producer, and give this host the key: --key-file FILE")
		}
		m.Cluster = old.Cluster.Name
		m.Producers = old.Cluster.Producers
		m.joins = old.Manager.Join
	}
	m.peers = old.Node.Peers
	if err := m.check(); err != nil {
		return err
	}
	file := filepath.Join(opts.Home, "config.toml")
	text := m.render()
	if before, err := os.ReadFile(file); err == nil && slices.Equal(before, text) {
		return nil
	}
	if err := keepCopy(opts.Home, "config.toml"); err != nil { // the operator may have edited it
		return err
	}
	return durable.Write(file, text)
}

// ChangedFlag returns the name of a flag of attach that is given, and that differs from what the home was created with.
// It returns "" if there is none.
func ChangedFlag(host Host, opts Options, given func(flag string) bool) (string, error) {
	old, _ := readConfig(opts.Home)
	if old == nil { // no manager can start, and the command will say so
		return "", nil
	}
	join, err := ReadJoinString(host, opts.Join)
	opts.Join = strings.TrimSpace(join)
	hasJoinString := err == nil && opts.Join != "" // stdin may be empty by now
	program, _ := exec.LookPath(opts.Nodeos)
	hasAccount := func(account string) bool { return slices.Contains(old.Cluster.Producers, account) }
	for _, flag := range []struct {
		name string
		same bool
	}{
		{"join", !hasJoinString || isSameMember(opts, old)},
		{"cluster", opts.Cluster == old.Cluster.Name && len(old.Manager.Join) == 0},
		{"id", opts.Join != "" || opts.ID == old.Manager.ID},
		{"producers", opts.Join != "" || len(slices.DeleteFunc(slices.Clone(opts.Producers), hasAccount)) == 0},
		{"no-producer", old.Cluster.NoProducer},
		{"advertise", strings.EqualFold(strings.Trim(opts.Advertise, "[]"), strings.Trim(old.Manager.Advertise, "[]"))},
		{"nodeos", fsutil.SameFile(cmp.Or(program, opts.Nodeos), old.Node.Path)},
		{"api", opts.API == old.Manager.API},
		{"raft", opts.Raft == old.Manager.Raft},
		{"gossip", opts.Gossip == old.Manager.Gossip},
		{"key-file", hasKeysOf(opts.Home, opts.KeyFile)},
	} {
		if given(flag.name) && !flag.same {
			return flag.name, nil
		}
	}
	return "", nil
}

// hasKeysOf reports whether the home has every key of a file. A file that is gone by now adds none. On error from the
// home's file it returns false.
func hasKeysOf(home, file string) bool {
	publicKeys := func(file string) (all []string) {
		text, _ := textfile.ReadBytes(file)
		defer clear(text)
		keys, _ := gate.ParseKeys(text)
		for _, key := range keys {
			all = append(all, key.Public().String())
		}
		return all
	}
	own := publicKeys(filepath.Join(home, KeysFile))
	return !slices.ContainsFunc(publicKeys(file), func(key string) bool { return !slices.Contains(own, key) })
}

// trustsAny reports whether the home trusts one of the CAs, which are given by their fingerprints.
func trustsAny(home string, fingerprints []string) bool {
	text, _ := textfile.ReadBytes(security.InHome(home).CA) // without it, the home trusts none
	cas, _ := security.ParseCertificates(text)
	return slices.ContainsFunc(cas, func(ca *x509.Certificate) bool {
		return slices.Contains(fingerprints, security.Fingerprint(ca))
	})
}
