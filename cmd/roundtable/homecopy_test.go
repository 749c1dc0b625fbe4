package main

import (
	"testing"

	"roundtable/api/alert"
	"roundtable/api/wire"
)

func TestAnImportsOwnChangeDoesNotPreventItsReload(t *testing.T) {
	alerts := []wire.Alert{{Code: alert.SettingWaits, Member: "m1", Subject: "notify"}}
	for imported, want := range map[string]string{
		"notify.format": "", "backup.repository": "it would also apply your change to [notify]",
	} {
		if _, got := assessReload(alerts, "m1", []string{imported}, nil); got != want {
			t.Errorf("after importing %s: got the obstacle %q, want %q", imported, got, want)
		}
	}
}

func TestAnImportDoesNotReloadTheOperatorsOwnChange(t *testing.T) {
	for name, c := range map[string]struct {
		section, pending string
		own              []string
		blocked          bool
	}{
		"an imported key":         {"backup", "backup.repository", nil, false},
		"a key beside it":         {"backup", "backup.auto_restore", nil, true},
		"both":                    {"backup", "backup.auto_restore, backup.repository", nil, true},
		"an earlier import's key": {"last_resort", "last_resort.apis", nil, false},
		"a key in own_settings":   {"last_resort", "last_resort.apis", []string{"last_resort"}, true},
	} {
		text := "member m1 has settings that are not in force until a reload: " + c.pending
		alerts := []wire.Alert{{Code: alert.SettingWaits, Member: "m1", Subject: c.section, Text: text}}
		_, blocker := assessReload(alerts, "m1", []string{"backup.repository"}, c.own)
		if (blocker != "") != c.blocked {
			t.Errorf("%s: got the obstacle %q, want one: %t", name, blocker, c.blocked)
		}
	}
}
