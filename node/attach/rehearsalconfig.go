package attach

import (
	"slices"
	"strconv"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/node"
	"roundtable/node/trial"
)

// trialConfig returns the config.ini and the API address for a trial run of nodeos.
func (p *Plan) trialConfig(freeAddress func() string) (config []byte, address string, err error) {
	producers := p.Producers
	if len(producers) == 0 && !p.NoProducer { // a placeholder; the cluster being joined defines the producers
		producers = []string{"eosio"}
	}
	r := Rehearsal{Template: p.Settings.Template, DataDir: p.Node.DataDir, Producers: producers}
	return r.config(freeAddress, p.keys, p.Node.Has("state_history_plugin"))
}

// config returns the config.ini that the manager would generate, with every folder, port and peer replaced, and the
// trial's API address.
func (r Rehearsal) config(
	freeAddress func() string, keys []string, stateHistory bool,
) (config []byte, address string, err error) {
	address = freeAddress()
	template, err := node.ParseINI(r.Template)
	if err != nil {
		return nil, "", err
	}
	var kept []node.Setting
	for _, s := range template {
		if s, keep := r.isolate(s, address, freeAddress); keep {
			kept = append(kept, s)
		}
	}
	// Avoid allocating the full state size, and ignore how full the temporary folder's disk is.
	extra := []node.Setting{{Key: "resource-monitor-not-shutdown-on-threshold-exceeded", Value: "true"}}
	for key, small := range map[string]string{"chain-state-db-size-mb": "128", "chain-state-db-guard-size-mb": "8"} {
		i := slices.IndexFunc(template, func(s node.Setting) bool { return s.Key == key })
		if i < 0 || isNumber(template[i].Value) {
			extra = append(extra, node.Setting{Key: key, Value: small})
		}
	}
	if stateHistory { // override the plugin's default port
		extra = append(extra, node.Setting{Key: "state-history-endpoint", Value: freeAddress()})
	}
	text, err := nodeargs.FormatINI(kept)
	if err != nil {
		return nil, "", err
	}
	built, err := node.Build(node.Settings{
		Template: string(text), HTTP: address, P2P: freeAddress(), Extra: extra, AgentName: "trial",
		Producers: r.Producers, Keys: keys, Socket: "/nonexistent/gate.sock", // it stays paused
	})
	return built.Text, address, err
}

func isNumber(text string) bool {
	_, err := strconv.ParseUint(text, 10, 64)
	return err == nil
}

// isolate changes a setting so that the trial shares nothing with the live node and contacts no peer. Options are kept
// where possible, so that nodeos still rejects unknown names.
func (r Rehearsal) isolate(s node.Setting, api string, port func() string) (isolated node.Setting, keep bool) {
	switch s.Key {
	case "p2p-peer-address", "p2p-auto-bp-peer", "p2p-bp-gossip-endpoint", "p2p-server-address", "checkpoint",
		"unix-socket-path", "state-history-unix-socket-path":
		return s, false
	case "http-category-address":
		category, _, _ := strings.Cut(s.Value, ",")
		s.Value = category + "," + api
		return s, true
	case "p2p-listen-endpoint":
		_, _, suffix := splitListener(s.Value)
		s.Value = port() + suffix
		return s, true
	case "trace-rpc-abi":
		account, abi, _ := strings.Cut(s.Value, "=")
		s.Value = account + "=" + nodefiles.Under(r.DataDir, abi)
		return s, true
	}
	switch {
	case !trial.NamesResource(s.Key) || s.Value == "" || s.Value == `""`:
	case strings.HasSuffix(s.Key, "-dir"), strings.HasSuffix(s.Key, "-path"):
		s.Value = "trial-" + s.Key // relative, because nodeos does not create an absolute snapshots-dir
	default:
		s.Value = port()
	}
	return s, true
}
