package secrets

import (
	"slices"
	"testing"
)

func TestTheKeyInThePagerDutyExampleIsFound(t *testing.T) {
	got, want := InScript("../../../docs/examples/pagerduty.sh"), []string{"YOUR_INTEGRATION_KEY"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
