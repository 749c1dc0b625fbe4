package nodeargs

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// Nodes can differ in the settings that decide which transactions they put into their blocks. This file compares those
// settings, of which members exchange only a digest.

// The producer API shows the values in effect, which an operator can change while nodeos runs.
const (
	listsPath    = "/v1/producer/get_whitelist_blacklist"
	greylistPath = "/v1/producer/get_greylist"
	runtimePath  = "/v1/producer/get_runtime_options"
)

type admissionOption struct {
	name        string
	path, field string // where the API reports the value; "" if it does not
	fallback    string // nodeos' default, if the API does not show it
}

// admissionOptions is part of the gossip format: only append to it.
var admissionOptions = []admissionOption{
	{name: "actor-whitelist", path: listsPath, field: "actor_whitelist"},
	{name: "actor-blacklist", path: listsPath, field: "actor_blacklist"},
	{name: "contract-whitelist", path: listsPath, field: "contract_whitelist"},
	{name: "contract-blacklist", path: listsPath, field: "contract_blacklist"},
	{name: "action-blacklist", path: listsPath, field: "action_blacklist"},
	{name: "key-blacklist", path: listsPath, field: "key_blacklist"},
	{name: "greylist-account", path: greylistPath, field: "accounts"},
	{name: "greylist-limit", path: runtimePath, field: "greylist_limit"},
	{name: "max-transaction-time", path: runtimePath, field: "max_transaction_time"},
	{name: "subjective-cpu-leeway-us", path: runtimePath, field: "subjective_cpu_leeway_us"},
	{name: "sender-bypass-whiteblacklist"},
	{name: "disable-subjective-account-billing"},
	{name: "disable-subjective-p2p-billing", fallback: "true"},
	{name: "disable-subjective-api-billing", fallback: "true"},
	{name: "subjective-account-max-failures", fallback: "3"},
	{name: "p2p-accept-transactions", fallback: "true"},
	{name: "maximum-variable-signature-length", fallback: "16384"},
}

// hashBytes is the number of digest bytes per option.
const hashBytes = 2

// AdmissionUnreadable stands in for the digest of a healthy node whose settings cannot be read. It is shorter than any
// hash.
const AdmissionUnreadable = "?"

// AdmissionAnswer holds the fields of one response of the producer API.
type AdmissionAnswer map[string]json.RawMessage

// AdmissionDigest hashes the options of a node started with the given settings. ask queries the producer API, and
// returns nil for a route that nodeos does not serve.
func AdmissionDigest(settings []Setting, ask func(path string) (AdmissionAnswer, error)) (digest []byte, err error) {
	answers := map[string]AdmissionAnswer{}
	for _, path := range []string{listsPath, greylistPath, runtimePath} {
		if answers[path], err = ask(path); err != nil {
			return nil, err
		}
	}
	for _, o := range admissionOptions {
		values := o.configured(settings)
		if live, shown := answers[o.path][o.field]; shown {
			values = elements(live)
		}
		slices.Sort(values)
		sum := sha256.Sum256([]byte(strings.Join(slices.Compact(values), "\n")))
		digest = append(digest, sum[:hashBytes]...)
	}
	return digest, nil
}

// configured returns the option's values at node startup.
func (o admissionOption) configured(settings []Setting) (values []string) {
	for _, s := range settings {
		if s.Key != o.name {
			continue
		}
		if on, ok := Bool(s.Value); ok && o.fallback == "true" {
			s.Value = strconv.FormatBool(on)
		}
		if s.Value != o.fallback {
			values = append(values, s.Value)
		}
	}
	return values
}

// elements returns the text of each element of a JSON array, or of the value itself otherwise.
func elements(value json.RawMessage) (items []string) {
	var list []json.RawMessage
	if json.Unmarshal(value, &list) != nil {
		return []string{string(value)}
	}
	for _, element := range list {
		items = append(items, string(element))
	}
	return items
}

// AdmissionDifferences names the options in which two digests differ, ignoring any that either digest lacks.
func AdmissionDifferences(a, b []byte) (names []string) {
	for i, o := range admissionOptions {
		if from, to := i*hashBytes, (i+1)*hashBytes; to <= min(len(a), len(b)) && !bytes.Equal(a[from:to], b[from:to]) {
			names = append(names, o.name)
		}
	}
	return names
}
