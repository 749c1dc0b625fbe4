package shell

import (
	"slices"
	"strings"
	"testing"
)

func TestWordsAreReadAsAShellReadsThem(t *testing.T) {
	want := []string{"nodeos", "--agent-name", "BP #1", "--snapshot", "s.bin"}
	for _, line := range []string{
		`nodeos --agent-name "BP #1" --snapshot s.bin`,
		`A=#1 nodeos --agent-name BP\ \#1 --snap'shot' s.bin >log 2>&1 & # --replay`,
		`nodeos --agent-name $'BP\x20#1' --snapshot "s".bin`,
		"nodeos \\\n  --agent-name 'BP #1' --snap\\\nshot s.bin\n",
		"# Z\xfcrich's node\r\nnodeos --agent-name 'BP #1' \\\r\n  --snapshot s.bin\r\n",
		"nodeos --agent-name 'BP #1' <<EOF --snapshot s.bin\nit's text\nEOF\n",
	} {
		script, err := Parse(line)
		if err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if got := script.Leading(); len(got) != 1 || !slices.Equal(Texts(got[0].Words), want) {
			t.Errorf("%q: got %+v, want %q", line, got, want)
		}
	}
}

func TestTextHasAllButTheComments(t *testing.T) {
	for _, source := range []string{
		"A=(\n  --kept # --comment\n)",
		"export A=\"#1 --kept\" # --comment",
		"nodeos ${A:---kept} `# --comment` $(true # --comment\n)",
		"for a in --kept; do :; done;# --comment",
		"su bp -c 'nodeos \"#1\" --kept # --comment'",
		"su bp <<-'EOF'\n\tnodeos --kept # --comment\n\tEOF",
		"cat >args <<EOF\r\n# --comment\r\nit's #1 $A --kept\r\nEOF\r\n",
		"cat <<EOF\nEOF\nA=; declare B; eval \"$(echo --kept)\"",
	} {
		text, err := Text(source)
		if err != nil || !strings.Contains(text, "--kept") || strings.Contains(text, "--comment") {
			t.Errorf("%q: got %q and %v", source, text, err)
		}
	}
}

func TestTextThatCannotBeParsedIsKeptWithAnError(t *testing.T) {
	for _, source := range []string{"if true; then nodeos #1 --kept", `sh -c "nodeos ' #1 --kept"`} {
		if text, err := Text(source); err == nil || !strings.Contains(text, "--kept") {
			t.Errorf("%q: got %q and %v", source, text, err)
		}
	}
}
