package nodeargs

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"

	"roundtable/test/kit"
)

func TestNodeosGetsAGenesisThatItCanRead(t *testing.T) {
	for form, saved := range kit.AsSaved("{\n\"initial_key\": \"K\"\n}\n") {
		file := kit.WriteFile(t, filepath.Join(t.TempDir(), "genesis.json"), saved)
		dir := kit.Mkdir(t, t.TempDir(), "with space")
		args, err := WithReadableGenesis([]string{"--genesis-json=" + file, "--agent-name", "a"}, dir)
		if err != nil {
			t.Fatal(err)
		}
		line := Parse(args)
		given, err := Path(line.Value(genesisOption))
		if err != nil || line.Value("agent-name") != "a" {
			t.Fatalf("%s: got %q and %v, want the arguments with another path at most", form, args, err)
		}
		if got := kit.ReadFile(t, given); !json.Valid([]byte(got)) {
			t.Errorf("%s: got %q, want JSON", form, got)
		}
		if json.Valid([]byte(saved)) && given != file {
			t.Errorf("%s: got %s, want the user's own file", form, given)
		}
		if got := kit.ReadFile(t, file); got != saved {
			t.Errorf("%s: got %q in the user's file, want it unchanged", form, got)
		}
	}
}

func TestArgumentsWithoutAGenesisFileStay(t *testing.T) {
	for _, want := range [][]string{{"--snapshot", "a"}, {"--genesis-json", "/no/such/file"}} {
		if got, err := WithReadableGenesis(want, t.TempDir()); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
}
