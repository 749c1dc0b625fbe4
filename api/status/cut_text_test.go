package status

import (
	"strings"
	"testing"

	"roundtable/fsm"
)

func TestATextThatTheStateHasShortenedIsMarked(t *testing.T) {
	for text, wantMark := range map[string]bool{
		strings.Repeat("x", 300): false, strings.Repeat("x", 1000): true, strings.Repeat("€", 1000): true,
	} {
		s, r := fsm.New().Apply(fsm.Entry{Index: 1, At: 1000, By: "a", Command: fsm.NoteIncident{
			Name: fsm.QuorumLost, Text: text, Since: 1, Until: 2,
		}})
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		stored := s.History[0]
		failed := fsm.Operation{Kind: fsm.KindHandoff, Outcome: fsm.Failed, Reason: stored.Text, Steps: []fsm.Step{{}}}
		for _, shown := range []string{Event(stored).Text, Operation(s, failed, 1000).Reason} {
			if strings.HasSuffix(shown, "…") != wantMark {
				t.Errorf("%d bytes are shown as %q; want a mark: %t", len(text), shown, wantMark)
			}
		}
	}
}
