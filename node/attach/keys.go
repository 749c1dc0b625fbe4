package attach

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"roundtable/chain/k1"
	"roundtable/internal/redact"
	"roundtable/internal/textfile"
	"roundtable/node/gate"
	"roundtable/node/nodeapi"
)

// developmentKey is the key that nodeos signs with if it has no signature-provider.
const developmentKey = "EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV"

// canonicalKey normalizes a K1 public key. Other keys are returned unchanged.
func canonicalKey(key string) string {
	if k, err := k1.ParsePublic(key); err == nil {
		return k.String()
	}
	return key
}

// ownKeys returns the old node's public block-signing keys.
func (p *Plan) ownKeys() []string {
	if len(p.Node.All("signature-provider"))+len(p.Node.All("private-key")) == 0 {
		return []string{developmentKey}
	}
	return slices.Concat(p.Settings.Public, p.Settings.keosdKeys)
}

func (p *Plan) onChainKeys() (keys []string) {
	producers := slices.Clone(p.registered)
	for _, e := range entries(p.evidence.schedules, p.evidence.accounts) {
		producers = append(producers, e.Producer)
	}
	for _, producer := range producers {
		for _, key := range producer.Keys {
			keys = append(keys, canonicalKey(key))
		}
	}
	return keys
}

// chooseSigner decides which keys the manager will sign with: the old node's keys plus any from --key-file.
func (p *Plan) chooseSigner(ctx context.Context, keyFile string) error {
	if p.NoProducer {
		return nil
	}
	s := p.Settings
	if keyFile != "" {
		if err := s.addKeyFile(keyFile); err != nil {
			return err
		}
	}
	p.keys = s.Public
	if err := p.loadKeosdKeys(ctx); err != nil {
		return err
	}
	if len(p.keys) == 0 {
		return &Problem{"nodeos' configuration has no block-signing key", keyFileHint}
	}
	return p.checkKeys(p.Producers)
}

func (p *Plan) loadKeosdKeys(ctx context.Context) error {
	if p.Settings.Keosd == "" {
		return nil
	}
	keosd, err := gate.NewKeosdSigner(ctx, p.Settings.Keosd, requestTimeout)
	if err != nil {
		return &Problem{
			"the manager would be unable to sign with the node's keosd: " + err.Error(),
			"start keosd and unlock its wallet, or pass the producer's private key: --key-file FILE",
		}
	}
	p.keys = keosd.Keys()
	return nil
}

const keyFileHint = "pass the producer's private key in a file with mode 0600: --key-file FILE"

func (s *Settings) addKeyFile(file string) error {
	if err := redact.CheckPath(file); err != nil {
		return &Problem{"--key-file: " + err.Error(), keyFileHint}
	}
	text, err := textfile.ReadBytes(file)
	if err != nil {
		return &Problem{"--key-file: " + err.Error(), keyFileHint}
	}
	defer clear(text)
	keys, err := gate.ParseKeys(text)
	if err != nil {
		return &Problem{fmt.Sprintf("--key-file %s: %v", file, err), "write one private key on each line"}
	}
	for _, key := range keys {
		s.change("private key of %s: copied from %s to the manager's key file", s.addKey(key), file)
	}
	if s.Keosd != "" {
		s.Keosd = ""
		s.drop("keosd: the manager signs with the keys from --key-file instead")
	}
	return nil
}

// checkKeys rejects a signer that lacks the key for an account in the active, pending or proposed schedule.
func (p *Plan) checkKeys(accounts []string) error {
	return CheckKeys(p.keys, accounts, p.evidence.schedules, p.registered)
}

// CheckKeys returns a *Problem if these public keys cannot sign for one of the accounts, according to the schedules
// (which may be nil) or the registrations.
func CheckKeys(keys, accounts []string, schedules *nodeapi.Schedules, registered []nodeapi.Producer) error {
	for _, e := range entries(schedules, accounts) {
		if !hasKey(e.Producer, keys) {
			return &Problem{
				fmt.Sprintf("the %s schedule requires %s to sign with %s, but this member would only have %s",
					e.schedule, e.Name, strings.Join(e.Keys, " or "), strings.Join(keys, ", ")),
				keyFileHint,
			}
		}
	}
	for _, r := range registered {
		if !hasKey(r, keys) {
			return &Problem{
				fmt.Sprintf("%s is registered to sign with %s, which this member would not have", r.Name, strings.Join(r.Keys, " or ")),
				keyFileHint,
			}
		}
	}
	return nil
}

// verify compares the plan with the cluster that the member has joined. The old node is still running.
func (p *Plan) verify(state State) error {
	for _, member := range slices.Sorted(maps.Keys(state.Finalizers)) {
		for _, key := range state.Finalizers[member] {
			if slices.Contains(p.finalizers, strings.TrimRight(key, "=")) {
				return &Problem{
					fmt.Sprintf("the finalizer key %s is also the key of %s, and a paused node still votes", key, member),
					"give each node its own BLS key, restart the node that you changed, and attach again with a new join string",
				}
			}
		}
	}
	if len(state.Ours) == 0 {
		return nil
	}
	if err := p.checkAccounts(state.Ours); err != nil {
		return err
	}
	return p.checkKeys(state.Ours)
}

// checkAccounts refuses a takeover if the cluster's accounts differ from the old node's.
func (p *Plan) checkAccounts(cluster []string) error {
	own := p.evidence.accounts
	if p.verdict.produces != yes {
		return nil
	}
	if err := checkClusterSignsFor(own, cluster); err != nil {
		return err
	}
	for _, e := range entries(p.evidence.schedules, cluster) {
		if !slices.Contains(own, e.Name) && p.role != roleProducer {
			return &Problem{
				fmt.Sprintf("the cluster would also take over %s, which this nodeos does not produce for", e.Name),
				"stop any node that signs for that account, and pass --role producer",
			}
		}
	}
	return nil
}

func checkClusterSignsFor(own, cluster []string) error {
	for _, account := range own {
		if !slices.Contains(cluster, account) {
			return &Problem{
				fmt.Sprintf("this nodeos produces for %s, but the cluster only signs for %s", account, strings.Join(cluster, ", ")),
				"add the account to the cluster's producers first: roundtable config set",
			}
		}
	}
	return nil
}

// recheckKeys compares the member's keys with the schedules as they are now. A wallet may have locked in the meantime.
func (p *Plan) recheckKeys(ctx context.Context, now *survey) error {
	if p.NoProducer {
		return nil
	}
	if err := p.loadKeosdKeys(ctx); err != nil {
		return err
	}
	return CheckKeys(p.keys, slices.Concat(p.Producers, now.state.Ours), now.schedules, p.registered)
}

// matchRegistrations records whether the old node has the registered key of each of its accounts, if all are registered.
func (e *evidence) matchRegistrations(registered []nodeapi.Producer) {
	own := slices.DeleteFunc(slices.Clone(registered), func(r nodeapi.Producer) bool { return !slices.Contains(e.accounts, r.Name) })
	isUnregistered := func(account string) bool {
		return !slices.ContainsFunc(own, func(r nodeapi.Producer) bool { return r.Name == account })
	}
	if len(own) == 0 || slices.ContainsFunc(e.accounts, isUnregistered) {
		return
	}
	e.registered = answerOf(!slices.ContainsFunc(own, func(r nodeapi.Producer) bool { return !hasKey(r, e.keys) }))
}
