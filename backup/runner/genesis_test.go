package runner

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"roundtable/config"
	"roundtable/test/kit"
)

func TestAGenesisIsReplacedOnlyByOtherContent(t *testing.T) {
	t.Parallel()
	const (
		first   = "{\n  \"initial_timestamp\": \"2020-01-01T00:00:00\"\n}\n"
		resaved = "\ufeff{ \r\n  \"initial_timestamp\": \"2020-01-01T00:00:00\"\r\n}"
		second  = "{\n  \"initial_timestamp\": \"2021-01-01T00:00:00\"\n}\n"
	)
	h := newMovableHome(t, "")
	s := h.open()
	s.cfg().Bootstrap = config.Bootstrap{Genesis: h.path("genesis.json")}
	record := s.paths.Journal(genesisRecordFile)
	sum := func(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }
	expect := func(text string, want bool) {
		t.Helper()
		h.write("genesis.json", text)
		v, _ := s.survey()
		if got := v.genesisReplaced(); got != want {
			t.Errorf("%q: got replaced = %t, want %t", text, got, want)
		}
	}

	kit.WriteFile(t, record, sum(first)) // as earlier releases do
	expect(first, false)
	s.recordGenesis()
	expect(second, true)
	s.recordGenesis()
	expect(second, true)
	expect(resaved, false)
	s.recordGenesis()
	if got, want := kit.ReadFile(t, record), sum(resaved); got != want {
		t.Errorf("for an earlier release: got the record %s, want %s", got, want)
	}

	kit.WriteFile(t, record, sum(second)) // an earlier release has reset the chain
	expect(first, true)
}
