package health

import (
	"testing"

	"roundtable/chain/nodeargs"
)

func TestADirectAPIIsAnyBesideTheManagers(t *testing.T) {
	for setting, want := range map[nodeargs.Setting]bool{
		{Key: "unix-socket-path", Value: "api.sock"}:                     true,
		{Key: "http-category-address", Value: "chain_ro,0.0.0.0:8080"}:   true,
		{Key: "http-category-address", Value: "chain_ro,127.0.0.1:8888"}: false,
	} {
		if got := OfferOfNode([]nodeargs.Setting{setting}, "127.0.0.1:8888").Features&OffersDirectAPI != 0; got != want {
			t.Errorf("%v: got %v, want %v", setting, got, want)
		}
	}
}
