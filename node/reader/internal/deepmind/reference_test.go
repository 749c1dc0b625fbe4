package deepmind_test

import (
	"bytes"
	"path/filepath"
	"testing"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/deepmind"
	"roundtable/node/reader/internal/readertest"
)

var publicRecordings = []struct {
	name, reference string
	blocks          int
}{
	{"leap5", "leap5.golden.json.gz", 176},
	{"savanna-transfers", "savanna-transfers.jsonl.gz", 61},
	{"savanna-forks", "savanna-forks.jsonl.gz", 253},
}

func TestPublicRecordingsEqualTheirReferences(t *testing.T) {
	for _, r := range publicRecordings {
		t.Run(r.name, func(t *testing.T) {
			recording := readertest.Read(t, readertest.PublicPath(t, r.name+".dmlog.gz"))
			want := readertest.Reference(t, readertest.Read(t, readertest.PublicPath(t, r.reference)))
			got := readertest.Decode(t, recording)
			if len(got) != r.blocks || len(want) != r.blocks {
				t.Fatalf("got %d blocks and %d references, want %d", len(got), len(want), r.blocks)
			}
			for i, b := range got {
				if diff := readertest.Diff(want[i], readertest.Message(t, b.Payload)); diff != "" {
					t.Fatalf("block %d differs %s", b.Number(), diff)
				}
			}
			checkResumption(t, recording, got)
		})
	}
}

func TestOwnRecordingsResumeAtEveryBlock(t *testing.T) {
	for _, path := range readertest.Recordings(t) {
		t.Run(filepath.Base(path), func(t *testing.T) {
			recording := readertest.Read(t, path)
			blocks := readertest.Decode(t, recording)
			equal(t, "blocks", len(blocks), bytes.Count(recording, []byte("DMLOG ACCEPTED_BLOCK")))
			for _, b := range blocks {
				if err := checkPayload(b); err != nil {
					t.Fatalf("block %d: %v", b.Number(), err)
				}
			}
			checkResumption(t, recording, blocks)
		})
	}
}

// checkResumption decodes a recording with a Decoder that is saved and loaded after every block.
func checkResumption(t *testing.T, recording []byte, want []*block.Block) {
	t.Helper()
	d := deepmind.NewDecoder()
	for line := range bytes.Lines(recording) {
		b, err := d.Decode(bytes.TrimSuffix(line, []byte("\n")))
		if err != nil {
			t.Fatal(err)
		}
		if b == nil {
			continue
		}
		if len(want) == 0 || b.Header != want[0].Header || !bytes.Equal(b.Payload, want[0].Payload) {
			t.Fatalf("block %d differs after Save and Load", b.Number())
		}
		want = want[1:]
		if d, err = load(save(t, d)); err != nil {
			t.Fatal(err)
		}
	}
	if len(want) > 0 {
		t.Fatalf("%d blocks are missing after Save and Load", len(want))
	}
}

// saved is what Save writes with an empty catalog.
type saved struct{ state, abis []byte }

func save(t testing.TB, d *deepmind.Decoder) saved {
	t.Helper()
	var state, abis bytes.Buffer
	if err := d.Save(&state, &abis, new(deepmind.Catalog)); err != nil {
		t.Fatal(err)
	}
	return saved{state.Bytes(), abis.Bytes()}
}

func load(s saved) (*deepmind.Decoder, error) {
	catalog, err := deepmind.ReadCatalog(bytes.NewReader(s.abis))
	if err != nil {
		return nil, err
	}
	return deepmind.Load(bytes.NewReader(s.state), catalog)
}
