package public

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// readPaths are always allowed. They change nothing, so they may be retried.
var readPaths = []string{
	"/v1/chain/compute_transaction",
	"/v1/chain/get_abi",
	"/v1/chain/get_account",
	"/v1/chain/get_accounts_by_authorizers",
	"/v1/chain/get_activated_protocol_features",
	"/v1/chain/get_block",
	"/v1/chain/get_block_header",
	headerStatePath,
	"/v1/chain/get_block_info",
	"/v1/chain/get_code",
	"/v1/chain/get_code_hash",
	"/v1/chain/get_consensus_parameters",
	"/v1/chain/get_currency_balance",
	"/v1/chain/get_currency_stats",
	"/v1/chain/get_finalizer_info",
	"/v1/chain/get_info",
	"/v1/chain/get_producer_schedule",
	"/v1/chain/get_producers",
	"/v1/chain/get_raw_abi",
	"/v1/chain/get_raw_block",
	"/v1/chain/get_raw_code_and_abi",
	"/v1/chain/get_required_keys",
	"/v1/chain/get_scheduled_transactions",
	"/v1/chain/get_table_by_scope",
	"/v1/chain/get_table_rows",
	"/v1/chain/get_transaction_id",
	"/v1/chain/get_transaction_status",
	"/v1/chain/send_read_only_transaction",
	supportedPath,
}

// writePaths are always allowed too. They are not retried, because nodeos rejects a duplicate transaction.
var writePaths = []string{
	"/v1/chain/push_transaction",
	"/v1/chain/push_transactions",
	"/v1/chain/send_transaction",
	retryPath,
}

// headerStatePath reads a block, but unlike blockPaths it is not cached.
const headerStatePath = "/v1/chain/get_block_header_state"

// retryPath accepts transactions whose response nodeos may delay until their block is irreversible.
const retryPath = "/v1/chain/send_transaction2"

// privateAPIs are the parts of nodeos' API that control the node or expose its internals. They cannot be enabled by
// configuration.
var privateAPIs = []string{
	"db_size", "login", "net", "producer", "producer_ha", "prometheus", "snapshot", "test_control", "wallet",
}

var pathPattern = regexp.MustCompile(`^/v1/([a-z][a-z0-9_]*)/([a-z][a-z0-9_]*)$`)

// Errors of CheckPath.
var (
	ErrPath    = errors.New("is not a path of nodeos' API")
	ErrPrivate = errors.New("stays private")
)

// CheckPath returns ErrPath or ErrPrivate if a path may not be added to the allow list.
func CheckPath(path string) error {
	parts := pathPattern.FindStringSubmatch(path)
	switch {
	case parts == nil:
		return fmt.Errorf("%q %w", path, ErrPath)
	case slices.Contains(privateAPIs, parts[1]):
		return fmt.Errorf("%q %w: /v1/%s/ controls the node or exposes its internals", path, ErrPrivate, parts[1])
	case parts[2] == "push_block":
		return fmt.Errorf("%q %w: blocks come from peers", path, ErrPrivate)
	}
	return nil
}

// paths is the allow list; the value is whether a request may be retried.
type paths map[string]bool

// newAllowList returns the built-in paths plus those in more that CheckPath accepts.
func newAllowList(more []string) paths {
	all := make(paths, len(readPaths)+len(writePaths)+len(more))
	for _, path := range more {
		if CheckPath(path) == nil {
			all[strings.Clone(path)] = false
		}
	}
	for _, path := range writePaths {
		all[path] = false
	}
	for _, path := range readPaths {
		all[path] = true
	}
	return all
}

// searchesHistory reports whether the response for a path depends on how far back the node's blocks go. This is assumed
// for paths added by the operator.
func searchesHistory(path string) bool {
	return blockPaths[path] != "" || path == headerStatePath ||
		(!slices.Contains(readPaths, path) && !slices.Contains(writePaths, path))
}

// canonical returns a request's path, if it is allowed. As in nodeos, it must match exactly: nothing is cleaned,
// case-folded or decoded, because two programs never normalize in exactly the same way. The query string, which nodeos
// would treat as part of the path, is dropped.
func (p paths) canonical(u *url.URL) (path string, ok bool) {
	if u.RawPath != "" || u.Opaque != "" {
		return "", false
	}
	_, ok = p[u.Path]
	return u.Path, ok
}
