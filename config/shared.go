package config

import (
	"reflect"
	"slices"
	"strings"

	"roundtable/cluster/sharedconf"
)

// Some settings must be the same on all members. The "shared" tag on a configuration field declares what members
// compare and what `roundtable home export` copies. Its value is a sharedconf.Topic's tag. With ",loose", the key is
// copied, but its value may differ between members.

// SharedField is a key of config.toml with its value.
type SharedField struct {
	Key        string // such as backup.repositories.main.url
	Value      reflect.Value
	Repository string // "" for a key outside of [backup.repositories]

	Shared bool
	Topic  sharedconf.Topic // if Shared
	Loose  bool

	secret string // the "secret" struct tag
}

// IsProgram reports whether the value is the path of an executable.
func (f SharedField) IsProgram() bool { return f.secret == "program" }

// IsSecret reports whether the value may contain a secret, and must not be shown.
func (f SharedField) IsSecret() bool { return f.secret != "" }

// File returns the path of the secret or program named by this key, or "".
func (f SharedField) File() string {
	if f.secret == "file" || f.IsProgram() {
		return f.Value.String()
	}
	return ""
}

// SharedFields returns every key of a configuration. Read-only repositories only bootstrap one host, so they are not shared.
func SharedFields(c *Config) []SharedField {
	all := walk(reflect.ValueOf(c).Elem(), "", "")
	for i, f := range all {
		all[i].Shared = f.Shared && !c.Backup.Repositories[f.Repository].ReadOnly
	}
	return all
}

// SharedFieldsByKey returns SharedFields as a map.
func SharedFieldsByKey(c *Config) map[string]SharedField {
	byKey := map[string]SharedField{}
	for _, f := range SharedFields(c) {
		byKey[f.Key] = f
	}
	return byKey
}

func walk(table reflect.Value, prefix, repository string) (all []SharedField) {
	for field, value := range table.Fields() {
		switch key := prefix + field.Tag.Get("toml"); {
		case key == prefix:
		case value.Kind() == reflect.Struct:
			all = append(all, walk(value, key+".", "")...)
		case value.Type() == reflect.TypeFor[map[string]Repository]():
			names := value.MapKeys()
			slices.SortFunc(names, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
			for _, name := range names {
				all = append(all, walk(value.MapIndex(name), key+"."+name.String()+".", name.String())...)
			}
		default:
			tag, loose := strings.CutSuffix(field.Tag.Get("shared"), ",loose")
			f := SharedField{Key: key, Value: value, Repository: repository, Loose: loose, secret: field.Tag.Get("secret")}
			for topic := range sharedconf.NumTopics {
				if topic.Tag() == tag {
					f.Shared = true
					f.Topic = topic
				}
			}
			all = append(all, f)
		}
	}
	return all
}

// SharesTopic reports whether a member's role uses a topic, and the member has not listed it in own_settings.
func SharesTopic(c *Config, t sharedconf.Topic) bool {
	switch {
	case slices.Contains(c.Manager.OwnSettings, t.Group()):
		return false
	case t == sharedconf.Notifications:
		return true
	case t == sharedconf.LastResort:
		return !c.Cluster.NoProducer
	case t == sharedconf.Finalizer:
		return c.MaySign()
	case t == sharedconf.Credentials:
		return SharesTopic(c, sharedconf.Repositories)
	case t == sharedconf.JobFiles, t == sharedconf.JobKeys:
		return c.HasNode() && !c.Manager.Reader
	}
	return c.HasNode()
}

// TopicEnabled reports whether config.toml turns on the feature that a topic belongs to. Jobs are not defined there.
func TopicEnabled(c *Config, t sharedconf.Topic) bool {
	switch t {
	case sharedconf.Notifications:
		return c.Notify.Active() || c.Notify.HeartbeatFile != ""
	case sharedconf.Repositories, sharedconf.Encryption, sharedconf.Retention, sharedconf.Credentials:
		return len(c.Backup.Writable()) > 0
	case sharedconf.Finalizer:
		return c.Finalizer.KeyFile != ""
	case sharedconf.LastResort:
		return c.LastResort.MissedRounds > 0
	default:
		return false
	}
}
