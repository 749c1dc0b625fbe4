package health

import (
	"strings"
	"testing"

	"roundtable/chain/nodeargs"
)

// member returns the offer of a relay with a public API and these lines of config.ini, separated by semicolons.
func member(t *testing.T, firstBlock uint32, lines string, paths ...string) *Offer {
	t.Helper()
	settings, err := nodeargs.ParseINI(strings.ReplaceAll(lines, ";", "\n"))
	if err != nil {
		t.Fatal(err)
	}
	o := OfferOfNode(settings, "127.0.0.1:8888")
	o.Port, o.Paths, o.FirstBlock, o.FirstHistory = 9999, HashPaths(paths), firstBlock, firstBlock
	return &o
}

const (
	traces    = "plugin = eosio::trace_api_plugin"
	tracePath = "/v1/trace_api/get_block"
)

func TestMissing(t *testing.T) {
	const history = "plugin = eosio::state_history_plugin; trace-history = true"
	const strides = "blocks-log-stride = 1000; max-retained-block-files = "
	plain, seed := member(t, 500, ""), member(t, 500, "api-accept-transactions = false")
	seed.Port = 0
	lateHistory := member(t, 1, history)
	lateHistory.FirstHistory = 70
	direct := member(t, 500, "http-category-address = chain_ro,127.0.0.1:8800")
	direct.Port = 0
	for name, c := range map[string]struct {
		own, other *Offer
		want       string
	}{
		"equal":                    {plain, member(t, 500, "read-mode = head"), ""},
		"more":                     {plain, member(t, 1, traces, tracePath), ""},
		"a much later snapshot":    {plain, member(t, 9_000_000, ""), ""},
		"both with state history":  {member(t, 500, history), member(t, 9_000_000, history), ""},
		"two archives":             {member(t, 1, history), member(t, 2, history), ""},
		"an archive":               {member(t, 1, ""), member(t, 20, ""), "the blocks from 1 on"},
		"a pruned log":             {plain, member(t, 500, "block-log-retain-blocks = 0"), "at least as long"},
		"fewer strides":            {member(t, 500, strides+"9"), member(t, 500, strides+"2"), "at least as long"},
		"equally pruned":           {member(t, 1, strides+"2"), member(t, 900, strides+"2"), ""},
		"irreversible for head":    {plain, member(t, 1, "read-mode = irreversible"), "read-mode = head"},
		"head for irreversible":    {member(t, 500, "read-mode = irreversible"), plain, "read-mode = irreversible"},
		"a seed for an API node":   {plain, seed, "a public API"},
		"an API node for a seed":   {seed, plain, ""},
		"a seed for nodeos' port":  {direct, seed, "a way to send transactions"},
		"a plugin":                 {member(t, 500, traces), plain, "the trace API"},
		"a path":                   {member(t, 500, traces, tracePath), member(t, 500, traces), "public_api.paths"},
		"state history":            {member(t, 500, history), plain, "state history"},
		"a later state history":    {member(t, 1, history), lateHistory, "the history from block 1 on"},
		"account queries":          {member(t, 500, "enable-account-queries = true"), plain, "account queries"},
		"no offer is reported":     {plain, nil, ""},
		"one that may lack traces": {member(t, 500, traces), nil, "the trace API"},
	} {
		if got := c.own.Missing(c.other); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestHasBlocksOf(t *testing.T) {
	for name, c := range map[string]struct {
		substitute, own *Offer
		want            bool
	}{
		"the same blocks":        {member(t, 50, ""), member(t, 50, ""), true},
		"one block less":         {member(t, 51, ""), member(t, 50, ""), false},
		"its blocks are unknown": {member(t, 0, ""), member(t, 50, ""), false},
		"ours are unknown":       {member(t, 50, ""), member(t, 0, ""), false},
		"it has all that we may": {member(t, 1, ""), member(t, 0, ""), true},
		"traces may begin later": {member(t, 1, traces), member(t, 1, traces), false},
		"it reports no offer":    {nil, member(t, 50, ""), false},
	} {
		if got := c.substitute.HasBlocksOf(c.own); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestAStandbyWithLessStillSparesTheHolder(t *testing.T) {
	holder := member(t, 1, traces+"; enable-account-queries = true", tracePath)
	standby := member(t, 900_000, "block-log-retain-blocks = 1000")
	for path, want := range map[string]bool{
		"/v1/chain/get_table_rows": true, "/v1/chain/send_transaction2": true,
		tracePath: false, "/v1/chain/get_accounts_by_authorizers": false,
	} {
		if got := standby.Answers(path, holder); got != want {
			t.Errorf("%s: got %t, want %t", path, got, want)
		}
	}
}
