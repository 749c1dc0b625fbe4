package standin

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestPauseForMissingVotes goes through what was recorded (facts 37 and 53): a producer whose own finalizer is away pauses itself after
// the timeout, says so, answers `true`, and goes on for that long after a resume, while finality goes on. It also pauses without the
// others' votes, and then nothing becomes final.
func TestPauseForMissingVotes(t *testing.T) {
	t.Parallel()
	genesis := writeGenesis(t)
	policy := filepath.Join(filepath.Dir(genesis), "finalizers")
	active := func(key string) {
		t.Helper()
		if err := os.WriteFile(policy, []byte("prodaaaa "+key+"\nprodbbbb PUB_BLS_b\nprodcccc PUB_BLS_c\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	active("PUB_BLS_a")
	start := func(name string, config ...string) *proc {
		config = append(config, "sim-savanna = true", "sim-schedule = prodaaaa", "sim-finalizers = "+policy,
			"signature-provider = PUB_BLS_"+name+"=KEY:PVT_BLS_"+name, "production-pause-vote-timeout-ms = 1500")
		return newRig(t, name, genesis, config...).start("-e", "--genesis-json", genesis)
	}
	a := start("a", "producer-name = prodaaaa", "signature-provider = "+devPub+"=KEY:"+devPriv)
	others := []*proc{start("b", "p2p-peer-address = "+a.p2p), start("c", "p2p-peer-address = "+a.p2p)}
	paused := func() bool { _, body := a.post("/v1/producer/paused", ""); return body == "true" }
	voted := func(line string) bool {
		_, body := a.post("/v1/chain/get_finalizer_info", "")
		return strings.Contains(body, line)
	}
	final := func(more uint32) {
		t.Helper()
		from := a.info().Lib
		until(t, "blocks become final", func() bool {
			if paused() {
				a.post("/v1/producer/resume", "")
			}
			return a.info().Lib >= from+more
		})
	}

	a.produced(3)
	final(5)
	if !voted(`"description":"prodaaaa","public_key":"PUB_BLS_a","is_vote_strong":true`) {
		t.Error("the vote of a is in no certificate")
	}

	active("PUB_BLS_away")
	const own = `error \S+ nodeos    producer_plugin.cpp:\d+ +determine_pending_bl \] Not producing block because no recent votes received from configured producer, ` +
		`block \S+, last producer vote \S+, conflict block \S+$`
	a.stderr.wait(t, 1, own)
	until(t, "it answers that it is paused", paused)
	a.post("/v1/producer/resume", "")
	if paused() {
		t.Error("it does not wait anew after a resume")
	}
	a.stderr.wait(t, 4, own)
	final(5) // the others are enough

	// actfinkey of prodaaaa and the key of a, as package node/nodeapi packs it
	act := "00000000" + "0000" + "00000000" + "00000000" + "01" + "0000000000ea3055" + "0000f00a4eb73232" + "01" + "000000c61893e8ad" + "00000000a8ed3232" + "12" + "000000c61893e8ad" + "09" +
		hex.EncodeToString([]byte("PUB_BLS_a"))
	send := func() (int, string) {
		return a.post("/v1/chain/send_transaction2", `{"transaction":{"packed_trx":"`+act+`"}}`)
	}
	if status, body := send(); status != 202 {
		t.Fatal(status, body)
	}
	if status, body := send(); status != 500 || !strings.Contains(body, "finalizer key was already active: PUB_BLS_a") {
		t.Error(status, body)
	}
	until(t, "it resumes automatically once its finalizer votes", func() bool { return !paused() })
	for _, p := range others {
		_ = p.cmd.Process.Kill()
		<-p.done
	}
	a.stderr.wait(t, 1, `Not producing block because no recent votes received from others, block \S+, other votes \S+, conflict block \S+$`)
	if at := a.info(); !paused() || at.Head < at.Lib+3 {
		t.Errorf("nobody else votes: paused %v, head %d, irreversible %d", paused(), at.Head, at.Lib)
	}
}
