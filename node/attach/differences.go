package attach

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/internal/redact"
)

// uncomparedOptions always differ, because the manager sets them. The checks cover those that matter.
var uncomparedOptions = []string{
	"config-dir", "data-dir", "config", "logconf", "signature-provider", "private-key", "pause-on-startup",
	"keosd-provider-timeout", "http-server-address", "http-category-address", "agent-name", "enable-stale-production",
}

// differences describes how the old node's configuration differs from the running one, one option a line. It shows no
// value that may be secret.
func differences(old oldSetup, running []nodeargs.Setting) (lines []string) {
	before := comparedValues(old.settings)
	now := comparedValues(running)
	names := slices.Concat(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(now)))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		onlyOld := without(before[name], now[name])
		onlyRunning := without(now[name], before[name])
		if old.line.mentions(name) { // its start line may set these very values
			onlyRunning = slices.DeleteFunc(onlyRunning, func(value string) bool {
				return value == "true" || strings.Contains(old.line.text(), value)
			})
		}
		switch {
		case len(onlyOld)+len(onlyRunning) == 0:
		case nodeargs.MayBeSecret(name):
			lines = append(lines, redact.Keys(name)+", whose value may be secret")
		case len(onlyOld) == 0:
			lines = append(lines, fmt.Sprintf("the old node lacks %s = %s", name, showValues(onlyRunning)))
		case len(onlyRunning) == 0:
			lines = append(lines, fmt.Sprintf("only the old node has %s = %s", name, showValues(onlyOld)))
		default:
			lines = append(lines,
				fmt.Sprintf("the old node has %s = %s instead of %s", name, showValues(onlyOld), showValues(onlyRunning)))
		}
	}
	if lost := without(finalizerKeys(running), finalizerKeys(old.settings)); len(lost) > 0 {
		lines = append(lines, "the old node lacks the finalizer key "+strings.Join(lost, ", "))
	}
	return lines
}

func comparedValues(settings []nodeargs.Setting) map[string][]string {
	values := map[string][]string{}
	for _, s := range settings {
		isManagerPlugin := s.Key == "plugin" && slices.Contains(implicitPlugins, strings.TrimPrefix(s.Value, "eosio::"))
		if isManagerPlugin || slices.Contains(uncomparedOptions, s.Key) {
			continue
		}
		value := s.Value
		if value == "" {
			value = "true"
		}
		values[s.Key] = append(values[s.Key], value)
	}
	return values
}

// implicitPlugins are those that every member's node has.
var implicitPlugins = append([]string{"chain_plugin", "producer_plugin", "net_plugin"}, managerPlugins...)

// finalizerKeys returns the public BLS keys in the signature-provider settings.
func finalizerKeys(settings []nodeargs.Setting) (keys []string) {
	for _, provider := range nodeargs.Values(settings, "signature-provider") {
		if key, _, _ := strings.Cut(provider, "="); strings.HasPrefix(key, "PUB_BLS_") {
			keys = append(keys, key)
		}
	}
	return keys
}

func without(all, others []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(others, s) })
}

func showValues(values []string) string { return redact.Keys(strings.Join(values, ", ")) }
