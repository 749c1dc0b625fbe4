package nodeargs

import (
	"iter"
	"maps"
	"strings"
)

// kind says which values follow an option on the command line.
type kind int

const (
	unknownKind   kind = iota // the words up to the next option
	switchKind                // nothing
	valueKind                 // one value
	pathKind                  // one value, which may be quoted
	listKind                  // one or more values, which replace those in config.ini
	composingKind             // one or more values, which are added to those in config.ini
)

// kinds lists every option of Spring 1.2, because resolving an abbreviation needs the whole list.
var kinds = index(map[kind]string{
	unknownKind: "eos-vm-oc-enable", // a switch before Leap 5
	listKind:    "allowed-connection",
	switchKind: `
		access-control-allow-credentials chain-state-history contracts-console deep-mind delete-all-blocks
		delete-state-history disable-ram-billing-notify-checks disable-replay-opts enable-stale-production
		finality-data-history force-all-checks full-version hard-replay-blockchain help integrity-hash-on-start
		integrity-hash-on-stop pause-on-startup print-build-info print-default-config print-genesis-json
		replay-blockchain resource-monitor-not-shutdown-on-threshold-exceeded trace-history trace-history-debug-mode
		trace-no-abis verbose-http-errors version
	`,
	pathKind: `
		blocks-archive-dir blocks-dir blocks-retained-dir extract-build-info extract-genesis-json finalizers-dir
		genesis-json protocol-features-dir snapshot snapshots-dir state-dir state-history-archive-dir state-history-dir
		state-history-retained-dir trace-dir
	`,
	composingKind: `
		action-blacklist actor-blacklist actor-whitelist checkpoint contract-blacklist contract-whitelist
		disable-subjective-account-billing eos-vm-oc-whitelist greylist-account http-alias key-blacklist
		p2p-auto-bp-peer p2p-bp-gossip-endpoint p2p-peer-address peer-key peer-private-key plugin producer-name
		profile-account sender-bypass-whiteblacklist signature-provider trace-rpc-abi trusted-producer
	`,
	valueKind: `
		abi-serializer-max-time-ms access-control-allow-headers access-control-allow-origin access-control-max-age
		agent-name api-accept-transactions block-log-retain-blocks blocks-log-stride chain-state-db-guard-size-mb
		chain-state-db-size-mb chain-threads config config-dir connection-cleanup-period data-dir database-map-mode
		disable-subjective-api-billing disable-subjective-p2p-billing enable-account-queries eos-vm-oc-cache-size-mb
		eos-vm-oc-compile-threads genesis-timestamp greylist-limit http-category-address http-keep-alive
		http-max-bytes-in-flight-mb http-max-in-flight-requests http-max-response-time-ms http-server-address
		http-threads http-validate-host incoming-transaction-queue-size-mb keosd-provider-timeout logconf
		max-block-cpu-usage-threshold-us max-block-net-usage-threshold-bytes max-body-size max-cleanup-time-msec
		max-clients max-irreversible-block-age max-retained-block-files max-retained-history-files max-reversible-blocks
		max-transaction-time maximum-variable-signature-length net-threads p2p-accept-transactions
		p2p-dedup-cache-expire-time-sec p2p-disable-block-nack p2p-keepalive-interval-ms p2p-listen-endpoint
		p2p-max-nodes-per-host p2p-server-address peer-log-format produce-block-offset-ms
		production-pause-vote-timeout-ms read-mode read-only-read-window-time-us read-only-threads
		read-only-write-window-time-us resource-monitor-interval-seconds resource-monitor-space-absolute-gb
		resource-monitor-space-threshold resource-monitor-warning-interval signature-cpu-billable-pct
		state-history-endpoint state-history-log-retain-blocks state-history-stride state-history-unix-socket-path
		subjective-account-decay-time-minutes subjective-account-max-failures
		subjective-account-max-failures-window-size subjective-cpu-leeway-us sync-fetch-span sync-peer-limit
		terminate-at-block trace-minimum-irreversible-history-blocks
		trace-minimum-uncompressed-irreversible-history-blocks trace-slice-stride
		transaction-finality-status-failure-duration-sec transaction-finality-status-max-storage-size-gb
		transaction-finality-status-success-duration-sec transaction-retry-interval-sec
		transaction-retry-max-expiration-sec transaction-retry-max-storage-size-gb truncate-at-block unix-socket-path
		use-socket-read-watermark validation-mode vote-threads wasm-runtime
	`,
})

var shortOptions = map[byte]string{
	'c': "config", 'd': "data-dir", 'e': "enable-stale-production", 'h': "help",
	'l': "logconf", 'p': "producer-name", 'v': "version", 'x': "pause-on-startup",
}

func index(names map[kind]string) map[string]kind {
	all := map[string]kind{}
	for k, list := range names {
		for name := range strings.FieldsSeq(list) {
			all[name] = k
		}
	}
	return all
}

// MayBeSecret reports whether an option can hold a private key, or belongs to an unknown plugin.
func MayBeSecret(name string) bool {
	_, known := kinds[name]
	return !known || name == "signature-provider" || name == "peer-private-key"
}

// IsPath reports whether nodeos parses an option's value as a path, which may be quoted: see [Path].
func IsPath(name string) bool { return kinds[name] == pathKind }

// Composes reports whether an option's values on the command line are added to those in config.ini. For all other
// options the command line wins.
func Composes(name string) bool { return kinds[name] == composingKind }

// FullName returns the option that name abbreviates. A complete, ambiguous or unknown name is returned unchanged.
func FullName(name string) string { return FullNameIn(name, maps.Keys(kinds)) }

// FullNameIn is [FullName] for a build with the given options.
func FullNameIn(name string, options iter.Seq[string]) string {
	full := name
	matches := 0
	for option := range options {
		if strings.HasPrefix(option, name) {
			full = option
			matches++
		}
	}
	if matches != 1 {
		return name
	}
	return full
}
