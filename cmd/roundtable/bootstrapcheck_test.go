package main

import (
	"encoding/binary"
	"encoding/hex"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/chain/snapshotfile"
	"roundtable/cmd/roundtable/doctor"
)

// snapshotOfChain returns a chain snapshot that has only a version and a chain id.
func snapshotOfChain(t *testing.T, chainID string) string {
	t.Helper()
	id, err := hex.DecodeString(chainID)
	must(t, err)
	section := func(name, row string) string {
		body := "\x01\x00\x00\x00\x00\x00\x00\x00eosio::chain::" + name + "\x00" + row
		return string(binary.LittleEndian.AppendUint64(nil, uint64(len(body)))) + body
	}
	return snapshotfile.Magic + "\x01\x00\x00\x00" + section("chain_snapshot_header", "\x06\x00\x00\x00") +
		section("global_property_object", string(id)) + strings.Repeat("\xff", 8)
}

// withNewSnapshot returns a member that has data, and a new snapshot of a chain in [bootstrap].
func withNewSnapshot(t *testing.T, chainID string) *patient {
	t.Helper()
	p := newPatient(t)
	p.edit(`genesis = "genesis.json"`, `snapshot = "new.bin"`)
	p.write("new.bin", snapshotOfChain(t, chainID))
	p.write("node/data/state/shared_memory.bin", "state")
	return p
}

func TestANewSnapshotIsReportedAsUnusedWhileTheNodeHasData(t *testing.T) {
	const want = "roundtable backup restore --snapshot"
	p := withNewSnapshot(t, strings.Repeat("ab", 32))
	if got := mustRun(t, "config", "check", "--home", p.home); !strings.Contains(got, want) {
		t.Errorf("config check: got %q, want %q in it", got, want)
	}
	p.run(func(*wire.Overview) {})
	p.expect(doctor.Warning, "chain data", "is not applied")

	c, err := loadConfig(p.home)
	must(t, err)
	p.write("backup/bootstrap.json", `{"applied": ["chain snapshot `+c.Bootstrap.Snapshot+`"]}`)
	if err := doctor.BootstrapWarning(c); err != nil {
		t.Errorf("once it is in the record: got the warning %v, want none", err)
	}
}

func TestConfigCheckDoesNotAnnounceAnAppliedSource(t *testing.T) {
	p := newPatient(t)
	p.edit(`genesis = "genesis.json"`, `snapshot = "https://example.com/s.bin.gz"`)
	p.write("backup/bootstrap.json", `{"applied": ["chain snapshot https://example.com/s.bin.gz"]}`)
	state := filepath.Dir(p.write("elsewhere/shared_memory.bin", "state"))
	for _, template := range []string{"state-dir = " + state, "state-dir = " + state + "\nthis is no option"} {
		p.write("nodeos.ini", template)
		_, out, errs := command("config", "check", "--home", p.home)
		if strings.Contains(out+errs, "next reload") {
			t.Errorf("with %q: got %q, want nothing about the source", template, out+errs)
		}
	}
}
