package main

import (
	"testing"

	"roundtable/api/wire"
	"roundtable/internal/feature/alert"
)

func TestAnImportsOwnChangeDoesNotPreventItsReload(t *testing.T) {
	alerts := []wire.Alert{{Code: alert.SettingWaits, Member: "m1", Subject: "notify"}}
	for imported, want := range map[string]string{
		"notify.format": "", "backup.repository": "it would also apply your change to [notify]",
	} {
		if _, got := assessReload(alerts, "m1", []string{imported}); got != want {
			t.Errorf("after importing %s: got the obstacle %q, want %q", imported, got, want)
		}
	}
}
