package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/drill"
	"roundtable/manager/announce"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// outageLength is how long a fault lasts after its page.
const outageLength = 45 * time.Second

// reversibleLimit stops production half a minute after finality has stalled.
const reversibleLimit = "--max-reversible-blocks=60"

// TestAnOutageOnSpringIsOnePageAndOneRecord needs Spring. With -v, it prints the messages and the report.
func TestAnOutageOnSpringIsOnePageAndOneRecord(t *testing.T) {
	t.Attr("ci", "real")
	nodeos := realNodeos(t)
	if version, _ := exec.CommandContext(t.Context(), nodeos, "--version").Output(); !strings.HasPrefix(string(version), "v1.") {
		t.Skip("Leap has no finalizers")
	}
	noVoteTimeout := []string{reversibleLimit, "--production-pause-vote-timeout-ms=0"}
	for _, c := range []struct {
		name   string
		args   []string // of our nodes
		begin  func(*onCall) (repair func())
		cause  string
		saying string
	}{
		{"a cut outside peer", nil, (*onCall).cutOutsidePeer, "chain_lost", "lost the chain"},
		{"too many reversible blocks", noVoteTimeout, func(o *onCall) func() { return o.stallFinality() },
			"declined", "max-reversible-blocks"},
		{"too many reversible blocks for all", noVoteTimeout, func(o *onCall) func() { return o.stallFinality(reversibleLimit) },
			"declined", "max-reversible-blocks"},
		{"two dead hosts", nil, (*onCall).killTwoHosts, "members_down", "m1 and m2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := layOut(t, drill.Options{Nodeos: nodeos, Producers: 3, Wire: true})
			b.AddNodeArgs(func(*drill.Member) []string { return c.args })
			o := b.onCall()
			time.Sleep(20 * time.Second) // a round, for a verdict
			began := time.Now()
			repair := c.begin(o)
			o.awaitMessages("a page", func(messages []announce.Message) bool { return len(ringing(messages)) > 0 })
			time.Sleep(outageLength)
			repair()
			o.AwaitHealthy()
			ended := time.Now().Add(18 * time.Second) // with our next window
			o.awaitAllClear()
			o.wantSilenceFor(allClearTime)
			o.wantOnePageAndOneAllClear()

			outages := slices.DeleteFunc(o.checkedReport().Outages, func(x wire.Outage) bool {
				return x.LastSlot < chain.SlotAt(began.UnixMilli()) || x.FirstSlot > chain.SlotAt(ended.UnixMilli())
			})
			if len(outages) != 1 || outages[0].Cause != c.cause || !strings.Contains(outages[0].Text+outages[0].Detail, c.saying) {
				t.Errorf("got %+v, want one record with the cause %s, which says %q", outages, c.cause, c.saying)
			}
		})
	}
}

func (o *onCall) cutOutsidePeer() func() {
	for _, m := range o.Members {
		box.Must(o.T, o.CutP2P(m, o.Rest()))
		box.Must(o.T, o.CutP2P(o.Rest(), m))
	}
	return func() { box.Must(o.T, o.Heal()) }
}

func (o *onCall) killTwoHosts() func() {
	box.Must(o.T, o.KillMember(o.T.Context(), o.m1))
	box.Must(o.T, o.KillMember(o.T.Context(), o.m2))
	return func() {
		box.Must(o.T, o.StartMember(o.m1))
		box.Must(o.T, o.StartMember(o.m2))
	}
}

// stallFinality starts the other producers' node again, with more arguments and without its finalizer keys.
func (o *onCall) stallFinality(args ...string) func() {
	rest := o.Rest()
	words := strings.Split(strings.TrimSuffix(kit.ReadFile(o.T, fmt.Sprintf("/proc/%d/cmdline", rest.PID())), "\x00"), "\x00")
	o.awaitOthersTurn()
	box.Must(o.T, o.StopManager(o.T.Context(), rest))
	config := filepath.Join(rest.Home, "config", "config.ini")
	kit.WriteFile(o.T, config, regexp.MustCompile(`(?m)^.*PUB_BLS_.*\n`).ReplaceAllString(kit.ReadFile(o.T, config), ""))
	node := exec.CommandContext(o.T.Context(), words[0], slices.Concat(words[1:], args)...)
	log, err := os.Create(filepath.Join(rest.Home, "without-votes.log"))
	box.Must(o.T, err)
	defer log.Close()
	node.Stderr = log
	box.Must(o.T, node.Start())
	return func() {
		o.awaitOthersTurn()
		box.Must(o.T, node.Process.Signal(syscall.SIGTERM))
		box.Must(o.T, node.Wait())
		box.Must(o.T, o.StartRest())
	}
}

// awaitOthersTurn waits until two seconds after our window.
func (o *onCall) awaitOthersTurn() {
	ours, _ := (chain.Slot(drill.SlotNow()).WindowLast() + 1).Next(o.Schedule(), func(name string) bool { return name == o.Producer })
	box.AwaitSlot(uint64(ours + chain.WindowSlots + 4))
}

// wantOnePageAndOneAllClear follows the pager through the messages.
func (o *onCall) wantOnePageAndOneAllClear() {
	messages := o.chat.messages()
	var pages, allClears int
	for i := range messages {
		before := ringing(messages[:i])
		after := ringing(messages[:i+1])
		if slices.ContainsFunc(after, func(key string) bool { return !slices.Contains(before, key) }) {
			pages++
		}
		if len(before) > 0 && len(after) == 0 {
			allClears++
		}
	}
	if pages != 1 || allClears != 1 {
		o.T.Errorf("got %d pages and %d all-clears, want one of each", pages, allClears)
	}
}

// checkedReport returns the report of the whole run, whose totals must equal those of the block log.
func (o *onCall) checkedReport() (report wire.SlotReport) {
	o.awaitOthersTurn()
	time.Sleep(3 * time.Second) // our window is final, and the next is 7 s away
	args := []string{"report", "--from", time.Now().UTC().AddDate(0, 0, -1).Format(time.DateOnly), "--home", o.m3.Home}
	end := chain.Slot(drill.SlotNow())
	_, text := command(o.T, append(args, "--output", "json")...)
	box.Must(o.T, json.Unmarshal([]byte(text), &report))
	_, text = command(o.T, args...)
	_, incidents := command(o.T, "history", "--incidents", "--home", o.m3.Home)
	o.T.Logf("the report:\n%s\nthe incidents:\n%s", text, incidents)

	since, err := time.Parse(time.RFC3339, report.CountedSince)
	box.Must(o.T, err)
	blocks, err := o.Chain(context.Background(), 2)
	box.Must(o.T, err)
	var due, signed int
	for slot := chain.SlotAt(since.UnixMilli()); slot < end; slot++ {
		if o.Schedule()[slot.Owner(3)] != o.Producer {
			continue
		}
		due++
		if slices.ContainsFunc(blocks, func(b drill.ChainBlock) bool { return b.Slot == uint64(slot) }) {
			signed++
		}
	}
	if report.Due != due || report.Signed != signed || len(report.Uncounted) > 0 {
		o.T.Errorf("got %d of %d slots signed, and %v uncounted; the block log has %d of %d",
			report.Signed, report.Due, report.Uncounted, signed, due)
	}
	return report
}
