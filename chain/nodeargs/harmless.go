package nodeargs

import (
	"regexp"
	"slices"
	"strings"

	"roundtable/internal/redact"
)

// A plugin's option can hold a password in any form, so a value is shown only if it is known to be harmless.

// harmlessOptions are nodeos' own options whose values are names, addresses or public keys.
var harmlessOptions = strings.Fields(`access-control-allow-origin action-blacklist actor-blacklist actor-whitelist
	allowed-connection checkpoint contract-blacklist contract-whitelist database-map-mode
	disable-subjective-account-billing eos-vm-oc-enable eos-vm-oc-whitelist greylist-account http-alias
	http-category-address http-server-address key-blacklist p2p-auto-bp-peer p2p-bp-gossip-endpoint p2p-listen-endpoint
	p2p-peer-address p2p-server-address peer-key plugin producer-name profile-account read-mode
	sender-bypass-whiteblacklist state-history-endpoint trusted-producer unix-socket-path validation-mode wasm-runtime`)

var (
	optionName   = regexp.MustCompile(`^[a-z0-9_.-]+$`)
	switchValue  = regexp.MustCompile(`^(true|false|on|off|yes|no|0|1|)$`)
	numericValue = regexp.MustCompile(`^-?[0-9]+$`)
)

// IsHarmless reports whether anybody may see the setting's value.
func (s Setting) IsHarmless() bool {
	switch {
	case switchValue.MatchString(s.Value):
		return true
	case MayBeSecret(s.Key): // even a number may be a password
		return false
	case strings.Contains(s.Value, "@"), redact.HasKey(s.Value): // a login in an address, or a key in the wrong line
		return false
	}
	return slices.Contains(harmlessOptions, s.Key) || IsPath(s.Key) || numericValue.MatchString(s.Value)
}

// Line returns the setting as a line of config.ini, with its value, which may be secret.
func (s Setting) Line() string { return s.Key + " = " + s.Value }

// PublicLine is like [Setting.Line], but hides a value that is not harmless.
func (s Setting) PublicLine() string {
	if !optionName.MatchString(s.Key) { // the rest of a value that was wrapped onto a line of its own
		return redact.Hidden
	}
	if !s.IsHarmless() {
		s.Value = redact.Hidden
	}
	return s.Line()
}

// PublicINI formats settings as a config.ini for readers who must not learn a secret: it has only harmless values.
func PublicINI(settings []Setting) string {
	var b strings.Builder
	for _, s := range settings {
		b.WriteString(s.PublicLine() + "\n")
	}
	return b.String()
}
