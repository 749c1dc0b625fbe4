package abi_test

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestCleosAgrees compares the examples with the cleos beside ROUNDTABLE_TEST_NODEOS. It needs no running node.
func TestCleosAgrees(t *testing.T) {
	cleos := filepath.Join(filepath.Dir(os.Getenv("ROUNDTABLE_TEST_NODEOS")), "cleos")
	if _, err := os.Stat(cleos); err != nil || !filepath.IsAbs(cleos) || testing.Short() {
		t.Skip("set ROUNDTABLE_TEST_NODEOS to the full path of a nodeos that has cleos beside it")
	}
	file := filepath.Join(t.TempDir(), "test.abi")
	for _, e := range examples() {
		if e.typ == "bitset" || e.typ == "uint8[2]" || e.typ == "uint8[]?" { // cleos 1.2 lacks these
			continue
		}
		text := fmt.Sprintf(`{%s, {"name": "act", "base": "", "fields": [{"name": "v", "type": %q}]}],
			"actions": [{"name": "act", "type": "act", "ricardian_contract": ""}]}`, definitions, e.typ)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.CommandContext(t.Context(), cleos, "--no-auto-keosd", "--abi-file", "test:"+file,
			"convert", "pack_action_data", "test", "act", `{"v":`+e.json+`}`).CombinedOutput()
		theirs, _ := hex.DecodeString(strings.TrimSpace(string(out)))
		if ours := must(typeOf(e.typ).Encode([]byte(e.json))); err != nil || !bytes.Equal(ours, theirs) {
			t.Errorf("%s %s: ours is %x; cleos: %v: %s", e.typ, e.json, ours, err, out)
		}
	}
}
