package config

import (
	"slices"
	"testing"
)

func wantIneffective(t *testing.T, c *Config, want ...string) {
	t.Helper()
	var got []string
	for _, p := range Problems(c.Ineffective()) {
		got = append(got, p.Key)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want problems with %q", c.Ineffective(), want)
	}
}

func TestKeysThatNothingReadsAreIneffective(t *testing.T) {
	const readOnly = "[backup.repositories.a]\nurl = 'file:///a'\nread_only = true\n"
	const secondReadOnly = "[backup.repositories.b]\nurl = 'file:///b'\nread_only = true\n"
	for text, want := range map[string][]string{
		"manager.priority = 5":                                             nil,
		"manager.witness = true\nmanager.priority = 5":                     {"manager.priority"},
		"manager.witness = true\nmanager.priority = 0":                     nil,
		"manager.reader = true\nmanager.nofailover = true":                 nil,
		"manager.agent_check_role = 'ready'":                               {"manager.agent_check_role"},
		"manager.agent_check_role = 'ready'\nmanager.agent_check = ':1'":   nil,
		"cluster.no_producer = true\nmanager.agent_check_role = 'ready'":   nil,
		"cluster.no_producer = true\ncluster.outside_apis = ['https://a']": {"cluster.outside_apis"},
		"signer.url = 'unix:///keosd.sock'":                                {"signer.url"},
		"signer.kind = 'keosd'\nsigner.url = 'unix:///keosd.sock'":         nil,
		"signer.kind = 'keosd'\nsigner.key_file = 'producer.key'":          {"signer.key_file"},
		"manager.reader = true\nnode.fence = 'pause'":                      {"node.fence"},
		"tls.off = true": nil,
		"tls.off = true\ntls.ca_key = 'k'\ntls.hosts = ['a']":             {"tls.ca_key", "tls.hosts"},
		"public_api.paths = ['/v1/trace_api/get_block']":                  {"public_api.paths"},
		"public_api.listen = ''\npublic_api.cache = 0":                    nil,
		"last_resort.apis = ['https://a']":                                {"last_resort.apis"},
		"last_resort.apis = ['https://a']\nlast_resort.missed_rounds = 0": nil,
		"notify.on_event = 'hook'\nnotify.format = 'slack'":               {"notify.format"},
		"notify.on_event = 'hook'\nnotify.severity = 'info'":              nil,
		"notify.severity = 'info'\nnotify.heartbeat_interval = '10s'":     {"notify.heartbeat_interval", "notify.severity"},
		readOnly + "keep_last = 3":                                        {"backup.repositories.a.keep_last"},
		"backup.repository = 'b'\n" + readOnly + secondReadOnly:           nil,
	} {
		t.Run(text, func(t *testing.T) { wantIneffective(t, filled(t, t.TempDir(), text), want...) })
	}
}
