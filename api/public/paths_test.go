package public

import (
	"errors"
	"slices"
	"testing"
)

func TestCheckPath(t *testing.T) {
	for path, want := range map[string]error{
		"/v1/trace_api/get_block":     nil,
		"/v1/node/get_supported_apis": nil,
		"/v1/producer/paused":         ErrPrivate,
		"/v1/producer_ha/get_info":    ErrPrivate,
		"/v1/net/status":              ErrPrivate,
		"/v1/db_size/get":             ErrPrivate,
		"/v1/test_control/throw":      ErrPrivate,
		"/v1/prometheus/metrics":      ErrPrivate,
		"/v1/wallet/sign_digest":      ErrPrivate,
		"/v1/chain/push_block":        ErrPrivate,
		"/v1/chain/*":                 ErrPath,
		"/v1/Producer/pause":          ErrPath,
		"/v1/chain/../producer/pause": ErrPath,
		"/v1/chain/get_info\n":        ErrPath,
		"v1/chain/get_info":           ErrPath,
		"":                            ErrPath,
	} {
		if err := CheckPath(path); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", path, err, want)
		}
	}
	for _, path := range slices.Concat(readPaths, writePaths) {
		if err := CheckPath(path); err != nil {
			t.Errorf("a fixed path: %v", err)
		}
	}
}
