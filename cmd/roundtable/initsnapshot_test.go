package main

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain/snapshotfile"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/config"
)

func TestInitGivesUpOnAWrongSnapshotOnly(t *testing.T) {
	const waits = time.Duration(-1)
	refusals := func(numbers ...int) (lines []wire.LogLine) {
		for _, n := range numbers {
			lines = append(lines, wire.LogLine{Source: wire.SourceNodeos,
				Message: fmt.Sprintf(`["p:1" - %d 127.0.0.1:1] received go_away_message, reason = wrong chain`, n)})
		}
		return lines
	}
	defect := []wire.LogLine{{Source: wire.SourceManager, Fields: `part=backup defect="it is cut off" again=2s`}}
	fetching := wire.LogLine{Source: wire.SourceManager, Message: "fetching the node's initial data"}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"chain_id":"%064d","head_block_num":1,"head_block_id":"%064d",`+
			`"head_block_time":"2026-01-01T00:00:00.000","last_irreversible_block_id":"%064d"}`, 1, 1, 1)
	}))
	defer api.Close()
	for name, tc := range map[string]struct {
		node, reason string
		peers        int
		lines        []wire.LogLine
		cluster      int // the chain of a fit member; the node's is 1
		want         time.Duration
	}{
		"all peers refuse":         {node: "running", peers: 2, lines: refusals(1, 2), want: definiteMisconfigTimeout},
		"most peers refuse":        {node: "running", peers: 3, lines: refusals(1, 2), want: probableMisconfigTimeout},
		"one refuses, one is slow": {node: "running", peers: 2, lines: refusals(1, 1), want: syncTimeout},
		"slow peers":               {node: "running", peers: 2, want: waits},
		"a stranger calls":         {node: "running", peers: 1, lines: refusals(2, 3), want: waits},
		"a defect":                 {node: "stopped", lines: defect, want: 0},
		"a download after it":      {node: "stopped", lines: []wire.LogLine{defect[0], fetching}, want: waits},
		"the defect again":         {node: "stopped", lines: []wire.LogLine{defect[0], fetching, defect[0]}, want: 0},
		"a download":               {node: "stopped", want: waits},
		"nodeos cannot load it":    {node: "failed", reason: "bad_snapshot (code 254)", want: definiteMisconfigTimeout},
		"not the cluster's chain":  {node: "running", cluster: 2, want: 0},
		"the cluster's chain":      {node: "running", cluster: 1, want: waits},
	} {
		c := &config.Config{}
		c.Node.ConfigDir, c.Node.HTTP = t.TempDir(), api.Listener.Addr().String()
		must(t, os.WriteFile(filepath.Join(c.Node.ConfigDir, "config.ini"),
			[]byte(strings.Repeat("p2p-peer-address = p:1\n", tc.peers)), 0o600))
		self := wire.Member{ID: "m1", Node: tc.node, Reason: tc.reason}
		o := wire.Overview{ChainID: fmt.Sprintf("%064d", tc.cluster), Members: []wire.Member{self}}
		if tc.cluster != 0 {
			o.Members = append(o.Members, wire.Member{ID: "m2", Node: "running", Fit: true})
		}
		var log startLog
		for _, line := range tc.lines {
			log.parseLine(line)
		}
		got := waits
		if found := snapshotObstacle(t.Context(), c, o, self, &log); found != nil {
			got = found.timeout
		}
		if got != tc.want {
			t.Errorf("%s: got the timeout %v, want %v", name, got, tc.want)
		}
	}
}

func TestInitShowsTheHintOfADefect(t *testing.T) {
	var log startLog
	for _, tc := range []struct{ fields, want string }{
		{`defect="it is a web page" defect_hint="use the direct link" again=2s`, "use the direct link"},
		{`defect="it is cut off" defect_hint="" again=2s`, "pass a complete snapshot"},
	} {
		log.parseLine(wire.LogLine{Source: wire.SourceManager, Fields: tc.fields})
		got := snapshotObstacle(t.Context(), &config.Config{}, wire.Overview{}, wire.Member{Node: "stopped"}, &log)
		if !strings.Contains(fmt.Sprint(got), tc.want) {
			t.Errorf("%s: got %v, want the hint %q", tc.fields, got, tc.want)
		}
	}
}

func emptySnapshot(version uint32) string {
	le, name := binary.LittleEndian, "eosio::chain::chain_snapshot_header\x00"
	b := le.AppendUint64(le.AppendUint64([]byte(snapshotfile.Magic+"\x01\x00\x00\x00"), uint64(12+len(name))), 1)
	return string(le.AppendUint64(le.AppendUint32(append(b, name...), version), 1<<64-1))
}

func TestDoctorNamesALocalSnapshotOnceTheSourceIsGone(t *testing.T) {
	p := newPatient(t)
	given := p.write("latest.bin", emptySnapshot(8))
	p.add(`snapshot = "` + given + `"`)
	c, err := config.Load(filepath.Join(p.home, "config.toml"), nil, nil)
	must(t, err)
	must(t, os.Remove(given))
	local := filepath.Join(c.Node.DataDir, "snapshots", fmt.Sprintf("snapshot-%08x%056d.bin", 100, 0))
	record := filepath.Join(p.home, "backup", "bootstrap.json")
	applied := `{"applied":["chain snapshot ` + given + `"]}`
	for path, text := range map[string]string{local: emptySnapshot(8), record: applied} {
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		writeFile(t, path, text)
	}
	p.expect(doctor.OK, "chain data", local)
}

func TestDoctorKnowsWhichSnapshotsANodeCanLoad(t *testing.T) {
	snapshot := emptySnapshot
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write([]byte(snapshot(8)))
	must(t, err)
	must(t, w.Close())
	for name, tc := range map[string]struct {
		version, file string
		status        doctor.Status
		text          string
	}{
		"Spring's for Leap":   {"v5.0.3", snapshot(8), doctor.Failed, "Leap cannot load it"},
		"the same, packed":    {"v5.0.3", packed.String(), doctor.Failed, "Leap cannot load it"},
		"Leap's for Leap":     {"v5.0.3", snapshot(6), doctor.OK, "will start from"},
		"Spring's for Spring": {"v1.2.2", snapshot(8), doctor.OK, "will start from"},
		"no snapshot":         {"v1.2.2", "\x7fELF\x00\x01", doctor.Failed, "not a chain snapshot"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPatient(t)
			p.write("nodeos", "#!/bin/sh\necho "+tc.version)
			p.add(`snapshot = "` + p.write("latest.bin", tc.file) + `"`)
			p.expect(tc.status, "chain data", tc.text)
		})
	}
}
