package health

import (
	"strings"
	"testing"
)

func TestOrdinary(t *testing.T) {
	const whole, dropped = "ssssssssssss ", "sssssssssssm "
	for name, c := range map[string]struct {
		windows string
		want    bool
	}{
		"a microfork":                  {dropped, true},
		"both neighbors are late":      {"mmmmssssmmmm", true},
		"a hiccup":                     {"ssssmmmsssss", true},
		"more than a hiccup":           {"ssssmmmmssss", false},
		"hiccups add up":               {"ssmmssssssss ssssssmmssss", false},
		"a whole window":               {"mmmmmmmmmmmm", false},
		"every second window":          {strings.Repeat(whole+dropped, 20), true},
		"a small loss in every window": {strings.Repeat(dropped, 8), false},
		"a large loss in every window": {strings.Repeat("sssmmmmmmmmm ", 3), false},
	} {
		var series LossSeries
		for slots := range strings.FieldsSeq(c.windows) {
			series = series.Add(slots, strings.Count(slots, "m"))
		}
		if got := series.Ordinary(); got != c.want {
			t.Errorf("%s: Ordinary() = %v, want %v", name, got, c.want)
		}
	}
}
