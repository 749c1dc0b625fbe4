package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
)

// TestTheHistoryTellsThatNodeosRefused cuts all members off from the rest of the chain: the holder's nodeos pauses itself. The history has one
// line for it, with nodeos' reason, at first without an end.
func TestTheHistoryTellsThatNodeosRefused(t *testing.T) {
	t.Parallel()
	b, _ := savanna(t, drill.Options{Wire: true}, "")
	line := func(ended bool) func(context.Context) error {
		return func(ctx context.Context) error {
			list, err := b.API().History(ctx, 0)
			if err != nil {
				return err
			}
			list = slices.DeleteFunc(list, func(e wire.Event) bool { return e.Kind != fsm.ProductionWithheld })
			if len(list) != 1 || list[0].Since == "" || (list[0].Until != "") != ended || !strings.Contains(list[0].Text, "no recent votes") && ended {
				return fmt.Errorf("%+v", list)
			}
			return nil
		}
	}
	for _, m := range b.Members {
		box.Must(t, errors.Join(b.CutP2P(m, b.Rest()), b.CutP2P(b.Rest(), m)))
	}
	b.Eventually(time.Minute, "a line in the history", line(false))
	b.alarmed(b.Get(b.View().Holder()), time.Minute, "has paused itself: nodeos reports: no recent votes")
	box.Must(t, b.Heal())
	b.Eventually(time.Minute, "its end", line(true))
	b.AwaitHealthy()
}
