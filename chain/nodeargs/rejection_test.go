package nodeargs

import (
	"os"
	"testing"
)

func TestFindRejectionInRecordedExits(t *testing.T) {
	for name, want := range map[string]string{
		"unknown-config-option": "no-such-option", "unknown-option": "no-such-option", "bad-config-value": "net-threads",
		"unknown-plugin": "plugin", "http-port": "none", "p2p-port": "none", "host-memory": "none", "space": "none",
	} {
		output, err := os.ReadFile("../../node/testdata/exits/" + name + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		got := "none"
		if r := FindRejection(string(output)); r != nil {
			got = r.Option
		}
		if got != want {
			t.Errorf("%s: got the option %q, want %q", name, got, want)
		}
	}
}

func TestAnUnknownPluginIsMatchedByItsWholeName(t *testing.T) {
	why := FindRejection("unable to find plugin: eosio::chain_api\n")
	for value, want := range map[string]bool{
		"eosio::chain_api":                   true,
		"eosio::net_plugin,eosio::chain_api": true,
		"eosio::chain_api_plugin":            false,
	} {
		if got := why.IsAbout(Setting{Key: "plugin", Value: value}); got != want {
			t.Errorf("plugin = %s: got %t, want %t", value, got, want)
		}
	}
}
