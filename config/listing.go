package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// plainTexts are the last parts of the keys whose texts are no secret. A text under any other key, such as a new one,
// is left out of a listing.
var plainTexts = strings.Fields(`account advertise agent_check agent_check_role allow_headers allow_origin api asset
	auto_restore backup binary ca ca_key cert chain_id chain_name config_dir config_map config_map_key config_template
	data_dir dir encryption_key_file env_file fence folders format genesis gossip gossip_key heartbeat_file history home
	hook hosts http id join key key_file kind listen log_format log_level members name on_event p2p path paths peers
	permission post_hook pre_hook producers raft recipients repository rollout scratch script severity sha256
	token_file volume_driver webhook_file`)

// Listing returns the settings in force, one per line, for a bug report. URLs have no user and no parameters, and
// texts that may be secret are left out.
func (c *Config) Listing() string {
	var b strings.Builder
	for _, f := range c.fields() {
		fields := []field{f}
		if f.key == repositoriesKey {
			fields = nil
			for _, name := range slices.Sorted(maps.Keys(c.Backup.Repositories)) {
				fields = append(fields, f.inside(name)...)
			}
		}
		for _, f := range fields {
			fmt.Fprintf(&b, "%s = %s\n", f.key, c.listed(f))
		}
	}
	return b.String()
}

func (c *Config) listed(f field) string {
	switch f.value.Interface().(type) {
	case bool, int, Duration, Size:
		return c.show(f.key)
	}
	switch name := f.key[strings.LastIndexByte(f.key, '.')+1:]; {
	case f.value.IsZero():
		return "(not set)"
	case holdsURL(f.key):
		shown := c.show(f.key)
		if at, scheme := strings.LastIndexByte(shown, '@'), strings.Index(shown, "://"); scheme >= 0 && at > scheme {
			shown = shown[:scheme] + "://***" + shown[at:]
		}
		return shown
	case slices.Contains(plainTexts, name):
		return c.show(f.key)
	}
	return "(not shown)"
}
