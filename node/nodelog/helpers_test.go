package nodelog

import (
	"testing"
	"time"

	"go.uber.org/goleak"

	"roundtable/chain"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must[T any](t testing.TB) func(v T, err error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func slotOf(t testing.TB, s string) chain.Slot {
	t.Helper()
	return chain.SlotAt(must[time.Time](t)(time.Parse(TimeLayout, s)).UnixMilli())
}
