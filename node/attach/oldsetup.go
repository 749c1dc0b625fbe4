package attach

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"roundtable/chain/k1"
	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/node/gate"
)

// oldSetup is what the old node would start with now. The operator may have changed any of it since attach.
type oldSetup struct {
	settings []nodeargs.Setting // from config.ini
	line     startLine
	accounts []string
	keys     []string // public block-signing keys
	peers    []string
}

var (
	// providerText and its siblings find settings in a start line, which may pass them through variables.
	providerText = regexp.MustCompile(`\b((?:EOS|PUB_[KR]1_)\w+)=(?:KEY|KEOSD):`)
	accountText  = regexp.MustCompile(`--producer-name[\s="',]+([a-z1-5.]+)(?:[\s"',;]|$)`)
	peerText     = regexp.MustCompile(`--p2p-peer-address[\s="',]+([\w.:\[\]-]+:\d+(?::\w+)?)`)
	peerVariable = regexp.MustCompile(`(?im)\w*peer\w*=["'(]?([^"'\n]*)`)
	addressText  = regexp.MustCompile(`[\w.-]+:\d+`)
)

func (s *System) readOldSetup(ctx context.Context, r *Record) (setup oldSetup, err error) {
	setup.settings, err = r.oldSettings()
	if err != nil {
		return setup, err
	}
	setup.line, err = s.readInnerStartLine(ctx, r)
	if err != nil {
		return setup, cmp.Or(s.checkStartable(ctx, r), err) // that check can name the cause
	}
	text := setup.line.text()
	target, _ := r.startTarget()
	setup.accounts = slices.Concat(nodeargs.Values(setup.settings, "producer-name"), captures(text, accountText))
	for _, account := range r.Accounts { // -p and variables have other uses, so only a known name counts there
		value := `["']?` + regexp.QuoteMeta(account) + `(["'\s]|$)`
		isArgument := regexp.MustCompile(`[\s"]-p[\s",]*` + value).MatchString(text)
		takesVariable := setup.line.mentions("producer-name") || target.Owner.Container != ""
		if isArgument || (takesVariable && regexp.MustCompile(`\w=`+value).MatchString(text)) {
			setup.accounts = append(setup.accounts, account)
		}
	}
	setup.accounts = slices.Compact(slices.Sorted(slices.Values(setup.accounts)))

	setup.keys = signingKeys(setup.settings)
	for _, key := range captures(text, providerText) {
		setup.keys = append(setup.keys, canonicalKey(key))
	}
	if setup.line.mentions("signature-provider") { // the two halves may be in separate variables
		for _, key := range publicKeyText.FindAllString(text, -1) {
			setup.keys = append(setup.keys, canonicalKey(key))
		}
	} else if len(setup.keys) == 0 && len(nodeargs.Values(setup.settings, "signature-provider")) == 0 {
		setup.keys = []string{developmentKey}
	}

	given := slices.Clone(setup.settings)
	for _, address := range captures(text, peerText) {
		given = append(given, nodeargs.Setting{Key: "p2p-peer-address", Value: address})
	}
	for _, list := range captures(text, peerVariable) {
		for _, address := range addressText.FindAllString(list, -1) {
			given = append(given, nodeargs.Setting{Key: "p2p-peer-address", Value: address})
		}
	}
	setup.peers = slices.Compact(slices.Sorted(slices.Values(dialedPeers(given))))
	return setup, nil
}

var publicKeyText = regexp.MustCompile(`\b(?:EOS|PUB_[KR]1_)[1-9A-HJ-NP-Za-km-z]{50}\b`)

// captures returns the first group of each match.
func captures(text string, pattern *regexp.Regexp) (all []string) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	return all
}

// staysPassive reports whether an old node that was a standby would start unable to sign, whatever its keys.
func (r *Record) staysPassive(setup oldSetup) bool {
	// Earlier releases recorded no process, and called a node a standby only if it was paused or had no key.
	wasPaused := r.Paused || r.PausedByArgument || r.Process.PID == 0
	return wasPaused || startsPaused(setup.settings) || len(setup.accounts) == 0
}

// needsPause reports whether a standby must be given pause-on-startup, because it might sign without it. On error it
// pauses a node that is being detached, whose setup may have changed.
func (m *move) needsPause(ctx context.Context) bool {
	setup, err := m.System.readOldSetup(ctx, m.r)
	// Here the record may add to what is seen: a needless pause does less harm than a second signer.
	accounts := slices.Concat(setup.accounts, m.r.Accounts)
	keys := slices.Concat(setup.keys, m.r.Keys)
	switch {
	case m.r.Relay, startsPaused(setup.settings):
		return false
	case err != nil:
		return m.detaching()
	case len(accounts) == 0, m.r.PausedByArgument && setup.line.mentions("pause-on-startup"):
		return false
	case m.schedules == nil: // after a rollback, it starts as it ran a moment ago
		return m.detaching()
	}
	return compareKeys(*m.schedules, accounts, keys).matches
}

// checkProviders makes sure that each signature-provider of config.ini still has its private key. A keosd matters only
// for a key that the node will sign with. The errors never quote a value.
func (s oldSetup) checkProviders(ctx context.Context, r *Record, signsWith func(key string) bool) error {
	for _, provider := range nodeargs.Values(s.settings, "signature-provider") {
		name, spec, _ := strings.Cut(provider, "=")
		kind, value, _ := strings.Cut(spec, ":")
		public, err := k1.ParsePublic(strings.TrimSpace(name))
		if err != nil { // another type of key, which only nodeos can judge
			continue
		}
		if kind == "KEOSD" {
			if !signsWith(public.String()) {
				continue
			}
			if err := r.checkKeosd(ctx, value, public.String()); err != nil {
				return err
			}
			continue
		}
		private, err := k1.ParsePrivate(strings.TrimSpace(value))
		if err != nil || private.Public().String() != public.String() {
			return &Problem{
				fmt.Sprintf("the old node would not start: its signature-provider for %s lacks the private key", public),
				"put the key back into " + r.oldConfigPath() + ", or remove that line",
			}
		}
	}
	return nil
}

// checkKeosd makes sure that the old node's keosd can sign with a key.
func (r *Record) checkKeosd(ctx context.Context, url, key string) error {
	if r.startsContainer() { // its addresses mean something else on the host
		return nil
	}
	url = strings.TrimSuffix(url, "/v1/wallet/sign_digest")
	if socket, isSocket := strings.CutPrefix(url, "unix://"); isSocket {
		url = "unix://" + nodefiles.Under(r.Dir, socket)
	}
	hint := "start that keosd and unlock its wallet, or correct the signature-provider in " + r.oldConfigPath()
	keosd, err := gate.NewKeosdSigner(ctx, url, requestTimeout)
	if err != nil {
		return &Problem{"the old node would be unable to sign with its keosd: " + err.Error(), hint}
	}
	if !slices.Contains(keosd.Keys(), key) {
		return &Problem{"the old node would be unable to sign: its keosd does not have " + key, hint}
	}
	return nil
}
