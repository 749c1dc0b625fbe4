package node

import (
	"strings"
	"testing"
)

func TestCheckAcceptsTransactions(t *testing.T) {
	for _, c := range []struct {
		ini, args string
		refused   bool
	}{
		{"", "", false},
		{"api-accept-transactions = true", "", false},
		{"p2p-accept-transactions = false", "", false},
		{"api-accept-transactions = false", "", true},
		{"api-accept-transactions=0", "", true},
		{"api-accept-transactions = Off # no API", "", true},
		{"", "--api-accept-transactions=no", true},
		{"", "--api-accept false", true},
		{"api-accept-transactions = false", "--api-accept-transactions 1", false},
	} {
		ini, err := ParseINI(c.ini)
		if err != nil {
			t.Fatal(err)
		}
		if err := checkAcceptsTransactions(ini, strings.Fields(c.args)); IsConfigError(err) != c.refused {
			t.Errorf("%q with %q: %v", c.ini, c.args, err)
		}
	}
}
