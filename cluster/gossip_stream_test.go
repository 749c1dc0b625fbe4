package cluster

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"roundtable/cluster/health"
)

// beatSource is the gossip of a member whose heartbeats a test delivers itself.
type beatSource struct{ *gossip }

func newBeatSource(id string, now func() time.Time) beatSource {
	g := unconnectedGossip(now)
	g.id = id
	g.beat = func() beat { return beat{ID: id, Applied: 7} }
	return beatSource{g}
}

// sent is one heartbeat with its documents, in both of its forms.
type sent struct {
	frame   reportFrame
	packets [][]byte
}

func (s beatSource) send(text string) sent {
	s.setReport(health.Report{Node: text, Withheld: text})
	s.sendBeat()
	out := s.outgoing.Load()
	heartbeat := slices.Concat([]byte(`{"h":[0,0,0],`), out.beat[1:])
	return sent{new(reportStream).frame(out), append(out.documents[docDetails].packets(s.id, docDetails), heartbeat)}
}

func (g *gossip) receiveByUDP(s sent) {
	for _, packet := range s.packets {
		g.receive(packet)
	}
}

func (g *gossip) receiveFromB(s sent) {
	s.frame.Held = 0
	g.receiveFrame(&reportStream{peer: "b"}, &s.frame, time.Millisecond)
}

func TestALateCopyChangesNothing(t *testing.T) {
	ways := map[string]func(*gossip, sent){"UDP": (*gossip).receiveByUDP, "a stream": (*gossip).receiveFromB}
	for firstWay, first := range ways {
		for lateWay, late := range ways {
			t.Run(firstWay+", then "+lateWay, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					g := unconnectedGossip(time.Now)
					g.nodeChanged(&memberlist.Node{Name: "b", Meta: []byte("{}")}, true)
					b := newBeatSource("b", time.Now)
					older := b.send("older")
					newer := b.send("newer")
					first(g, newer)
					seen := time.Now()
					time.Sleep(100 * time.Millisecond)
					for _, s := range []sent{older, newer} {
						late(g, s)
						p := g.view()["b"]
						if p.Report.Node != "newer" || p.Report.Withheld != "newer" || !p.Seen.Equal(seen) || !g.nodes["b"].Seen.Equal(seen) {
							t.Errorf("got %+v, want the newer report as it first arrived", p)
						}
					}
				})
			})
		}
	}
}

// A member whose reports have stopped may still sign. Its old report must not tell a new manager that it has no lease.
func TestAStreamIntroducesOnlyARecentReport(t *testing.T) {
	for age, counts := range map[time.Duration]bool{maxReportAge - time.Millisecond: true, maxReportAge: false} {
		synctest.Test(t, func(t *testing.T) {
			g := unconnectedGossip(time.Now)
			s := newBeatSource("b", time.Now).send("old")
			s.frame.ReportAge = age
			g.receiveFromB(s)
			p := g.view()["b"]
			if (p.Report.Node == "old") != counts || (counts && time.Since(p.Seen) != age) {
				t.Errorf("at the age of %v: got %+v, want counts = %v", age, p, counts)
			}
		})
	}
}

func TestAMemberIsHeardAfterARestartWithItsClockSetBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := unconnectedGossip(time.Now)
		g.receiveFromB(newBeatSource("b", func() time.Time { return time.Now().Add(time.Hour) }).send("before"))
		time.Sleep(time.Second)
		g.receiveFromB(newBeatSource("b", time.Now).send("after"))
		if got := g.view()["b"].Report.Node; got != "after" {
			t.Errorf("got the report %q, want that of the new process", got)
		}
	})
}

func TestOnlyALongAbsenceEndsInAReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := unconnectedGossip(time.Now)
		var want time.Time
		for _, c := range []struct {
			silence time.Duration
			returns bool
		}{{0, true}, {longAbsence, false}, {longAbsence, false}, {longAbsence + time.Second, true}} {
			time.Sleep(c.silence)
			g.receiveFromB(newBeatSource("b", time.Now).send("restarted"))
			if c.returns {
				want = time.Now()
			}
			if got := g.view()["b"].Returned; !got.Equal(want) {
				t.Errorf("after %v of silence: got a return at %v, want %v", c.silence, got, want)
			}
		}
	})
}

func TestAStreamSpeaksOnlyForItsOwnMember(t *testing.T) {
	g := unconnectedGossip(time.Now)
	g.nodeChanged(&memberlist.Node{Name: "c", Meta: []byte("{}")}, true)
	g.receiveFromB(newBeatSource("c", time.Now).send("forged"))
	if c := g.view()["c"]; c.Alive || g.nodes["c"].Applied != 0 {
		t.Errorf("got %+v, want c to stay unheard", c)
	}
	if got := g.view()["b"].Report; got.Member != "b" || got.Node != "forged" {
		t.Errorf("got %+v, want the report to count as that of b", got)
	}
}

func TestAStreamSendsEachVersionOfADocumentOnce(t *testing.T) {
	b := newBeatSource("b", time.Now)
	var wire bytes.Buffer
	var known checksums
	var got reportFrame
	for i, text := range []string{"first", "first", "second", "first"} {
		want := b.send(text).frame
		if err := want.write(&wire, &known); err != nil {
			t.Fatal(err)
		}
		if err := got.readNext(&wire); err != nil {
			t.Fatal(err)
		}
		omitted := got.DocumentSizes[docDetails] == unchanged
		if omitted != (i == 1) || !bytes.Equal(got.documents[docDetails].data, want.documents[docDetails].data) {
			t.Errorf("frame %d: got the details %s, omitted = %v", i, got.documents[docDetails].data, omitted)
		}
	}
}

func TestAFrameWithAnImpossibleSizeIsRefused(t *testing.T) {
	var wire bytes.Buffer
	if err := (reportFrame{beat: make([]byte, maxDocumentSize+1)}).write(&wire, &checksums{}); err != nil {
		t.Fatal(err)
	}
	negative := bytes.Repeat([]byte{0xfe}, frameHeaderSize)
	for name, data := range map[string][]byte{"too large": wire.Bytes(), "negative": negative} {
		if new(reportFrame).readNext(bytes.NewReader(data)) == nil {
			t.Errorf("%s: got no error", name)
		}
	}
}
