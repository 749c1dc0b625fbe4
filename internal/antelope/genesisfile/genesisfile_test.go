package genesisfile

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"

	"roundtable/internal/antelope/nodeargs"
	"roundtable/test/files"
)

func TestNodeosGetsAGenesisThatItCanRead(t *testing.T) {
	for form, saved := range files.AsSaved("{\n\"initial_key\": \"K\"\n}\n") {
		file := files.Write(t, filepath.Join(t.TempDir(), "genesis.json"), saved)
		dir := files.Mkdir(t, t.TempDir(), "with space")
		args, err := Readable([]string{"--genesis-json=" + file, "--agent-name", "a"}, dir)
		if err != nil {
			t.Fatal(err)
		}
		line := nodeargs.Parse(args)
		given, err := nodeargs.Path(line.Value(option))
		if err != nil || line.Value("agent-name") != "a" {
			t.Fatalf("%s: got %q and %v, want the arguments with another path at most", form, args, err)
		}
		if got := files.Read(t, given); !json.Valid([]byte(got)) {
			t.Errorf("%s: got %q, want JSON", form, got)
		}
		if json.Valid([]byte(saved)) && given != file {
			t.Errorf("%s: got %s, want the user's own file", form, given)
		}
		if got := files.Read(t, file); got != saved {
			t.Errorf("%s: got %q in the user's file, want it unchanged", form, got)
		}
	}
}

func TestArgumentsWithoutAGenesisFileStay(t *testing.T) {
	for _, want := range [][]string{{"--snapshot", "a"}, {"--genesis-json", "/no/such/file"}} {
		if got, err := Readable(want, t.TempDir()); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
}
