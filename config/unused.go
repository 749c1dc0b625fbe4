package config

import (
	"path"
	"slices"
)

// Some keys mean something only in one role, or together with another key. Whoever sets one elsewhere expects something
// that does not happen. Three things mislead nobody, and are accepted: a key that repeats its default, a limit on
// something that never happens, and the keys of a feature whose switch is explicitly off.

// unusedKeys are keys that nothing reads in some configurations.
type unusedKeys struct {
	patterns []string // as for path.Match
	unused   bool
	reason   string
	remedy   string // how to make them take effect; "" if they can only be removed
}

func (c *Config) listUnusedKeys() []unusedKeys {
	list := []unusedKeys{
		{[]string{"manager.priority", "node.fence"}, !c.MaySign(), "this member never signs", ""},
		{[]string{"manager.agent_check_role"}, !c.set["manager.agent_check"], "no agent-check is served", "set manager.agent_check"},
		{[]string{"cluster.outside_apis", "lease.fixed"}, c.Cluster.NoProducer, "this cluster has no producer", ""},
		{[]string{"signer.url"}, c.Signer.Kind == "file", "the keys come from a file", `set signer.kind = "keosd"`},
		{[]string{"signer.key_file"}, c.Signer.Kind == "keosd", "keosd has the keys", `set signer.kind = "file"`},
		{[]string{"tls.ca*", "tls.cert", "tls.*key", "tls.hosts"}, c.Plain(), "this member runs without TLS", "remove sandbox and tls.off"},
		{[]string{"public_api.*"}, !c.set["public_api.listen"], "the public API is off", "set public_api.listen"},
		{[]string{"page.*"}, !c.set["page.listen"], "the page has no port of its own", "set page.listen"},
		{[]string{"last_resort.*"}, !c.set["last_resort.missed_rounds"], "the last resort is off", "set last_resort.missed_rounds"},
		{[]string{"notify.format"}, !c.set["notify.webhook_file"], "there is no webhook", "set notify.webhook_file"},
		{[]string{"notify.heartbeat_interval"}, !c.set["notify.heartbeat_file"], "no heartbeat is sent", "set notify.heartbeat_file"},
		{
			[]string{"notify.severity", "notify.repeat", "notify.history"}, !c.set["notify.webhook_file"] && !c.set["notify.on_event"],
			"no message is sent", "set notify.webhook_file or notify.on_event",
		},
	}
	for _, name := range c.Backup.RepositoryNames() {
		list = append(list, unusedKeys{
			[]string{repositoriesKey + "." + name + ".keep_*"}, c.Backup.Repositories[name].ReadOnly,
			"nothing is deleted from a read_only repository", "",
		})
	}
	return list
}

func (c *Config) checkUnusedKeys(found *problems) {
	chosen := c.chosenKeys()
	for _, group := range c.listUnusedKeys() {
		if !group.unused {
			continue
		}
		advice := "remove it"
		if group.remedy != "" {
			advice = group.remedy + ", or remove this key"
		}
		for _, key := range chosen {
			if group.has(key) {
				found.add(c, key, advice, "has no effect: %s", group.reason)
			}
		}
	}
}

func (u unusedKeys) has(key string) bool {
	return slices.ContainsFunc(u.patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, key) // the patterns are valid
		return matches
	})
}

// chosenKeys lists the keys that an operator has set to something other than their default.
func (c *Config) chosenKeys() (keys []string) {
	defaults := Default()
	defaults.Signer.KeyFile = "keys" // fill sets it only where it is used
	if c.Cluster.NoProducer {
		defaults.fillRelay()
	}
	defaultFields := defaults.fields()
	for i, f := range c.fields() {
		if c.set[f.key] && !equalValues(f.value, defaultFields[i].value) {
			keys = append(keys, f.key)
		}
	}
	repositories, _ := c.field(repositoriesKey)
	for _, name := range c.Backup.RepositoryNames() {
		for _, f := range repositories.entryFields(name) {
			if !f.value.IsZero() {
				keys = append(keys, f.key)
			}
		}
	}
	return keys
}
