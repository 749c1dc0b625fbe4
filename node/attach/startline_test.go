package attach

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"roundtable/node/attach/running"
)

// TestOneStartOptionsNeverRunAgain finds them wherever a start script keeps them.
func TestOneStartOptionsNeverRunAgain(t *testing.T) {
	wipe, replay := []string{"delete-all-blocks"}, []string{"replay-blockchain"}
	for name, c := range map[string]struct {
		script, env     string
		used, foundOnce []string
		legacy, refused bool
	}{
		"in the script":           {script: "nodeos --delete-all-blocks", used: wipe, refused: true},
		"abbreviated":             {script: "nodeos \\\n  --replay &", used: replay, refused: true},
		"shortest abbreviation":   {script: "nodeos --rep", used: replay, refused: true},
		"in a sourced file":       {script: ". $DIR/bp.env; nodeos $ARGS", env: "ARGS=--replay", used: replay, refused: true},
		"of unknown origin":       {script: `nodeos "$@"`, used: wipe, refused: true},
		"in an earlier release":   {script: "nodeos --snapshot=s.bin", legacy: true, refused: true},
		"commented out since":     {script: "nodeos # --delete-all-blocks", used: wipe, foundOnce: wipe},
		"harmless, given by hand": {script: `nodeos "$@"`, used: replay},
		"in an unused branch":     {script: `[ "$1" = wipe ] && ARGS=--delete-all-blocks`},
		"after a quoted #":        {script: `nodeos --agent-name "BP #1" --replay`, used: replay, refused: true},
		"in a Windows file":       {script: "# Z\xfcrich\r\nnodeos \\\r\n  --re\\\r\nplay\r\n", used: replay, refused: true},
		"in a here-document":      {script: "su bp <<EOF\nnodeos $'#1' --replay\nEOF\n", used: replay, refused: true},
		"in a file for systemd":   {script: "systemd-run -p EnvironmentFile=bp.env", env: "A=BP #1 --replay", used: replay, refused: true},
		"in a broken script":      {script: "if true; then nodeos", used: replay, refused: true},
		"in a broken source":      {script: ". ./bp.env", env: "A='", used: replay, refused: true},
		"beside other text":       {script: "cat bp.env", env: "it's no script", used: replay},
		"in a sourced comment":    {script: ". ./bp.env", env: "A= # --replay", used: replay},
		"a similar option":        {script: "nodeos --snapshots-dir s", legacy: true},
	} {
		dir := t.TempDir()
		must(t,
			os.WriteFile(filepath.Join(dir, "start.sh"), []byte(c.script), 0o600),
			os.WriteFile(filepath.Join(dir, "bp.env"), []byte(c.env), 0o600),
		)
		r := &Record{Dir: dir, Owner: Owner{Start: "sh ./start.sh"}, OneStart: c.used, OneStartInFiles: c.foundOnce}
		if !c.legacy {
			r.Process = running.Process{PID: 7}
		}
		s := &Steps{System: &System{}, Say: t.Logf}
		if err := s.newMove(r, "detach").checkOneTimeOptions(t.Context()); (err != nil) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
		s.AllowOneStart = true
		if err := s.newMove(r, "detach").checkOneTimeOptions(t.Context()); err != nil {
			t.Errorf("%s, although allowed: %v", name, err)
		}
	}
}

func TestOneStartOptionsAreFoundInTheUnitThatACommandStarts(t *testing.T) {
	m := newMachine(t, producerINI)
	m.answers["systemctl --user show"] = "ExecStart={ argv[]=/usr/bin/nodeos --agent-name BP #1 --hard-replay-blockchain }\n"
	r := &Record{
		Owner: Owner{Start: "systemctl --user start nodeos"}, Manager: Manager{UID: os.Geteuid()},
		OneStart: []string{"hard-replay-blockchain"}, Process: running.Process{PID: 7},
	}
	s := &Steps{System: m.system, Say: t.Logf}
	err := s.newMove(r, "detach").checkOneTimeOptions(t.Context())
	m.contains(fmt.Sprint(err), "would be started with --hard-replay-blockchain again")
}
