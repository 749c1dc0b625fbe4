package nodeargs

import (
	"slices"
	"strings"
)

// HasPlugin reports whether the settings enable a plugin, such as "chain_api_plugin".
func HasPlugin(settings []Setting, name string) bool {
	return slices.ContainsFunc(settings, func(s Setting) bool {
		return s.Key == "plugin" && slices.Contains(pluginNames(s.Value), "eosio::"+name)
	})
}

// pluginNames splits the value of a "plugin" option.
func pluginNames(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(" \t,", r) })
}

// Category is a group of nodeos API endpoints, which http-category-address can bind to a separate address.
type Category struct {
	Name, Plugin string
	Private      bool // it changes the node, so it must never be public
}

// Categories lists all API categories.
var Categories = []Category{
	{"chain_ro", "chain_api_plugin", false}, {"chain_rw", "chain_api_plugin", false},
	{"db_size", "db_size_api_plugin", false},
	{"net_ro", "net_api_plugin", false}, {"net_rw", "net_api_plugin", true},
	{"producer_ro", "producer_api_plugin", false}, {"producer_rw", "producer_api_plugin", true},
	{"snapshot", "producer_api_plugin", true},
	{"trace_api", "trace_api_plugin", false},
	{"prometheus", "prometheus_plugin", false},
	{"test_control", "test_control_plugin", true},
}
