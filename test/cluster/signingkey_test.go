package cluster

import (
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/chain/k1"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// keyChange is an operator who changes the producer's signing key, and sees only what `roundtable status` prints.
type keyChange struct {
	*sandbox
	old, next *k1.PrivateKey
}

func newKeyChange(b *sandbox) keyChange {
	b.T.Helper()
	old, err := k1.ParsePrivate(strings.TrimSpace(setup.Load(b.T, b.KeyFile())))
	box.Must(b.T, err)
	next, err := k1.Generate(rand.Reader)
	box.Must(b.T, err)
	return keyChange{b, old, next}
}

// simulatedKeyChange starts a cluster on the stand-in, with a table for the system contract.
func simulatedKeyChange(t *testing.T, o drill.Options) keyChange {
	t.Helper()
	c := newKeyChange(layOut(t, o))
	c.AddNodeArgs(func(*drill.Member) []string { return []string{"--sim-table", filepath.Join(c.Dir, "tables")} })
	c.register(c.old.Public())
	c.Up()
	return c
}

// register writes the producer's row of the stand-in's system contract.
func (c keyChange) register(key k1.PublicKey) {
	kit.WriteFile(c.T, filepath.Join(c.Dir, "tables"), fmt.Sprintf(`{"code":"eosio","scope":"eosio","table":"producers","key":%q,`+
		`"row":{"owner":%[1]q,"is_active":1,"producer_key":%q}}`+"\n", c.Producer, key))
}

// activate makes the stand-in want the new key after some slots.
func (c keyChange) activate(slots uint64) {
	schedule := strings.Replace(strings.Join(c.Schedule(), ","), c.Producer, c.Producer+"="+c.next.Public().String(), 1)
	kit.WriteFile(c.T, c.ScheduleFile(), fmt.Sprintf("%d %s\n", drill.SlotNow()+slots, schedule))
}

// keep writes the key file, which the members of a sandbox share.
func (c keyChange) keep(keys ...*k1.PrivateKey) {
	text := ""
	for _, key := range keys {
		text += key.Export() + "\n"
	}
	kit.WriteFile(c.T, c.KeyFile(), text)
}

// shows waits until the output of status, with its white space collapsed, matches one pattern and not the other.
func (b *sandbox) shows(pattern, without string) {
	b.T.Helper()
	b.Eventually(4*time.Minute, "status shows "+pattern, func(context.Context) error {
		_, out := command(b.T, "status", "--server", "unix://"+filepath.Join(b.Running().Home, "api.sock"))
		text := strings.Join(strings.Fields(out), " ")
		if !regexp.MustCompile(pattern).MatchString(text) || without != "" && regexp.MustCompile(without).MatchString(text) {
			time.Sleep(250 * time.Millisecond)
			return fmt.Errorf("it shows:\n%s", out)
		}
		b.T.Logf("status shows:\n%s", out)
		return nil
	})
}

// followTheManual takes the steps of "Producer key" in docs/security.md, each as early as it allows, and misses no slot.
func (c keyChange) followTheManual(regproducer func()) {
	c.T.Helper()
	old, next := c.old.Public().String(), c.next.Public().String()
	c.keep(c.old, c.next)
	c.shows(next+": unused; ready on all members", `running \w+ \d+,`)
	nodes := c.NodePIDs()
	regproducer()
	c.shows(next+": active.* "+old+": unused;", "")
	c.keep(c.next)
	c.shows(next+": active, registered; ready on all members", old)
	time.Sleep(time.Duration(len(c.Schedule())) * 6 * time.Second) // a round, and so a window with the new key alone
	if restarted := box.RestartedNodes(nodes, c.NodePIDs()); len(restarted) > 0 {
		c.T.Errorf("nodes restarted after the first step: %v", restarted)
	}
	r := c.CheckSlots(false)
	c.T.Logf("%d of %d slots missed", len(r.MissedSlots), r.SlotsDue)
}

func TestTheDocumentedChangeOfTheSigningKey(t *testing.T) {
	t.Parallel()
	c := simulatedKeyChange(t, drill.Options{Producers: 2})
	c.followTheManual(func() {
		c.register(c.next.Public())
		c.activate(36) // a window of ours with the old key comes first
	})
}

func TestTheDocumentedChangeOfTheSigningKeyOnTheSystemContract(t *testing.T) {
	c := newKeyChange(systemChain(t))
	c.followTheManual(func() {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		box.Must(t, c.RegisterProducer(ctx, c.next.Public()))
	})
}

// TestAKeyThatIsRemovedTooEarly: the members keep signing with it, also after a restart, and drop it when the chain does.
func TestAKeyThatIsRemovedTooEarly(t *testing.T) {
	t.Parallel()
	c := simulatedKeyChange(t, drill.Options{})
	old, next := c.old.Public().String(), c.next.Public().String()
	c.keep(c.next)
	standby := c.Other(c.View().Holder())
	c.Stop(standby)
	c.startMember(standby)
	c.shows(next+": unused; ready on all members", `running \w+ \d+,`)
	c.shows(old+" was removed from the key file of member "+standby.ID+".*"+old+": active, registered; retained on m1, m2, m3", "")
	c.register(c.next.Public())
	c.activate(12)
	c.shows(next+": active, registered; ready on all members", old[:11]) // status shortens a key that it no longer knows
	if left := box.Grep(t, c.Dir, c.old.Export()); len(left) > 0 {
		t.Errorf("the old key is still in %v", left)
	}
	c.CheckSlots(false)
}

// TestAKeyThatIsAddedTooLate: status warns before the chain wants a key that no member has. Production stops, so no rollout
// can run, and yet resumes when the key is added.
func TestAKeyThatIsAddedTooLate(t *testing.T) {
	t.Parallel()
	c := simulatedKeyChange(t, drill.Options{Producers: 2})
	next := c.next.Public().String()
	c.register(c.next.Public())
	c.shows(`cannot sign with the key that the chain will want \(registered\): its signer does not have `+next, "")
	c.activate(8)
	c.shows("no member may sign.*its signer holds no key that the chain has", "")
	c.keep(c.old, c.next)
	c.shows(next+": active, registered; ready on all members", "no member may sign")
	c.AwaitHealthy()
	c.CheckSlots(true)
}

// TestANodeWhoseLogTheGateCannotRead is unfit before it is ever asked to produce, and no slot is lost.
func TestANodeWhoseLogTheGateCannotRead(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := start(t, drill.Options{})
	holder := b.View().Holder()
	leap := b.Other(holder)
	silent := b.Other(holder, leap.ID)
	for m, form := range map[*drill.Member]string{leap: "leap5", silent: "none"} {
		b.Stop(m)
		box.EditConfig(t, m, map[string]string{`\nargs = \[`: "\nargs = [\"--sim-start-line\", \"" + form + "\", "})
		b.startMember(m)
		b.Eventually(time.Minute, m.ID+" is unfit", func(context.Context) error {
			if reason := b.record(b.Get(holder), m.ID).Reason; !strings.HasPrefix(reason, "the gate cannot read its nodeos' log") {
				return fmt.Errorf("the reason is %q", reason)
			}
			return nil
		})
	}
	b.shows(`unknown line "Starting block #\d+ at `, "")
	b.CheckSlots(false)
}
