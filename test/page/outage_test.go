package page_test

import (
	"errors"
	"path/filepath"
	"testing"

	"roundtable/chain"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// outageFaultsScript lists what an operator would miss, or have to read past, on the first screen.
const outageFaultsScript = `
const all = selector => [...document.querySelectorAll(selector)].filter(e => e.checkVisibility())
const ground = selector => getComputedStyle(all(selector)[0]).backgroundColor
return [
  all('#alerts li').length !== 1 && 'not exactly one alert',
  all('.verdict a').length !== 1 && 'not exactly one link',
  ground('.verdict') === ground('body') && 'no band',
  ...all('.member .id').map(e => e.getBoundingClientRect().bottom > innerHeight && e.textContent + ' is off the screen')
].filter(Boolean)`

// TestOutages plants outages of the runbook's test in real clusters.
func TestOutages(t *testing.T) {
	for _, outage := range []struct {
		name, id, cause string                                  // id is the element that names the cause
		plant           func(c *box.Box, m *drill.Member) error // for each member
	}{
		{"majority", "summary", "Quorum lost", func(c *box.Box, m *drill.Member) error {
			second := c.Other(m.ID)
			return errors.Join(c.Cut(m, second), c.Cut(m, c.Other(m.ID, second.ID)))
		}},
		{"signers", "detail", "its signer cannot sign", (*box.Box).KillSigner},
		{"chain", "summary", "lost the chain", func(c *box.Box, m *drill.Member) error {
			return errors.Join(c.Cut(m, c.Rest()), c.Cut(c.Rest(), m))
		}},
	} {
		t.Run(outage.name, func(t *testing.T) {
			b := openBrowser(t)
			programs := kit.BuildPrograms(t, "cmd/roundtable", "cmd/simnodeos")
			c := box.New(t, programs, drill.Options{Producers: 4, Wire: true, Keosd: true, Secure: true})
			c.Up()
			for _, m := range c.Members {
				box.Must(t, outage.plant(c, m))
			}
			box.AwaitSlot(drill.SlotNow() + 7*chain.WindowSlots) // the consequences take a round to appear
			b.open(dashboard(t, filepath.Join(programs, "roundtable"), c, c.Members[0]))
			b.awaitText(outage.id, outage.cause)
			for _, s := range []screen{laptop, phone} {
				b.use(s, "light")
				b.expectNone("the first screen", outageFaultsScript)
				b.picture("outage-"+outage.name, s, "light")
			}
		})
	}
}
