package node

import (
	"fmt"
	"strings"

	"roundtable/chain/k1"
	"roundtable/node/nodelog"
)

// provider is a signature-provider: PUBLIC_KEY=KIND:DATA.
type provider struct{ public, kind, data string }

// parseProvider splits value as nodeos does: the public key may end with base64 padding.
func parseProvider(value string) (p provider, ok bool) {
	end := strings.IndexByte(value, '=')
	if end <= 0 {
		return provider{}, false
	}
	for end+1 < len(value) && value[end+1] == '=' {
		end++
	}
	p.public = value[:end]
	p.kind, p.data, ok = strings.Cut(value[end+1:], ":")
	return p, ok
}

func (p provider) bls() bool { return strings.HasPrefix(p.public, "PUB_BLS_") }

// forPeers converts p to the option that lets nodeos sign peer messages with the key, but never blocks (Spring's
// source, net_plugin.cpp).
func (p provider) forPeers() Setting {
	return Setting{Key: "peer-private-key", Value: `["` + p.public + `","` + p.data + `"]`}
}

// checkProvider refuses a signature-provider that bypasses the gate. gossipEnabled means that the node advertises its
// address to other producers; nodeos' manual says to put the key that signs those advertisements in a
// signature-provider.
func (s Settings) checkProvider(value string, gossipEnabled bool) error {
	p, ok := parseProvider(value)
	switch {
	case !ok:
		return &ConfigError{Key: "signature-provider", Text: "malformed",
			Hint: "use PUBLIC_KEY=KEY:... ; nodeos would log the whole value"}
	case p.bls():
		if p.kind != "KEY" {
			return &ConfigError{Key: "signature-provider", Text: nodelog.Mask(p.public) + " must be KEY: nodeos supports no other provider for BLS keys"}
		}
		return nil
	case gossipEnabled && p.kind == "KEY":
		return s.checkPeerKey(p)
	}
	return &ConfigError{Key: "signature-provider", Text: fmt.Sprintf("%s=%s:*** would bypass the gate to sign blocks", nodelog.Mask(p.public), nodelog.Mask(p.kind)),
		Hint: "put a producer's key into [signer]'s key file instead"}
}

// checkPeerKey refuses a peer key that also signs blocks, or an invalid one, which nodeos would log.
func (s Settings) checkPeerKey(p provider) error {
	public, err := k1.ParsePublic(p.public)
	if err != nil {
		return &ConfigError{Key: "signature-provider", Text: nodelog.Mask(p.public) + " is not a public key", Hint: "use EOS... or PUB_K1_..."}
	}
	if private, err := k1.ParsePrivate(p.data); err != nil || private.Public() != public {
		return &ConfigError{Key: "signature-provider", Text: "the private key does not match " + p.public,
			Hint: "nodeos would log the private key"}
	}
	for _, key := range s.Keys {
		if signs, err := k1.ParsePublic(key); err == nil && signs == public {
			return &ConfigError{Key: "signature-provider", Text: p.public + " signs blocks, and is already in [signer]",
				Hint: "remove the line; for p2p-bp-gossip-endpoint create another key, and register it with regpeerkey"}
		}
	}
	return nil
}
