package episodes

import (
	"flag"
	"fmt"
	"testing"

	"roundtable/test/fakes"
	"roundtable/test/kit"
)

var (
	clusters = flag.Int("clusters", 4, "the number of clusters; four in a row have all shapes")
	rounds   = flag.Int("rounds", 1, "how often each kind of work is cut in a cluster that is complete")
)

// TestRandomPowerCuts builds a cluster for each seed, and cuts the power during every step of that and of its later
// work. A seed fixes the shape, the order and the delays, but not how the processes interleave.
func TestRandomPowerCuts(t *testing.T) {
	t.Attr("ci", "power-cuts")
	if testing.Short() {
		t.Skip("starts real processes")
	}
	if err := fakes.CheckDiskSupport(); err != nil {
		t.Skip(err)
	}
	first := kit.Seed(t)
	for _, i := range kit.SampleRange(t, "clusters", *clusters) {
		number := first + uint64(i)
		t.Run(fmt.Sprint(number), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, number)
			for _, m := range c.Managers() {
				c.cutInit(m)
				c.cutFirstStart(m)
			}
			c.prepareWork()
			for range *rounds {
				kinds := c.kindsOfWork()
				for _, k := range c.random.Perm(len(kinds)) {
					c.cutDuring(kinds[k]())
				}
			}
		})
	}
}
