package standin

import (
	"encoding/json"
	"testing"
)

func TestAnEnlargedStateKeepsItsData(t *testing.T) {
	f := folders{state: t.TempDir()}
	for _, mib := range []int64{4, 8, 16} {
		s, err := openState(f, stateSize{mib: mib, data: 1, magic: stateMagic}, json.RawMessage(defaultGenesis))
		if err != nil {
			t.Fatal(err)
		}
		sum, err := s.sum(nil, s.head.Runs)
		if err != nil || (!s.head.Unborn && sum != s.head.Sum) {
			t.Errorf("at %d MiB: got the checksum %x and the error %v, want %x", mib, sum, err, s.head.Sum)
		}
		if err := s.close(Hash{1}); err != nil {
			t.Fatal(err)
		}
	}
}
