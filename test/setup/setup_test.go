package setup

import (
	"fmt"
	"strings"
	"testing"
)

func TestEveryHabitChangesATextAndTidyUndoesIt(t *testing.T) {
	const text = "[node]\n\npeers = []\n"
	seen := map[string]bool{text: true}
	for habits := uint32(1); habits <= allHabits; habits++ {
		saved := withHabits(habits, text)
		if seen[saved] {
			t.Errorf("habits %04b: got %q, want a text that no other habits give", habits, saved)
		}
		seen[saved] = true
		if got := Tidy(saved); got != text {
			t.Errorf("habits %04b: got %q after Tidy, want %q", habits, got, text)
		}
	}
}

func TestTheMembersHaveAllHabitsBetweenThem(t *testing.T) {
	for _, name := range []string{"config.toml", "nodeos.ini", "template.ini"} {
		var habits uint32
		for i := range 3 {
			habits |= habitsOf(fmt.Sprintf("/tmp/m%d/%s", i+1, name))
		}
		if habits != allHabits {
			t.Errorf("%s: got the habits %04b, want %04b", name, habits, allHabits)
		}
	}
}

func TestATestsOwnFoldersStay(t *testing.T) {
	lines := folderLines("/home", "state-dir = own\nblock-log-retain-blocks = 0\n")
	for option, want := range map[string]bool{"blocks-dir": true, "state-dir": false, "blocks-log-stride": false} {
		if got := strings.Contains("\n"+lines, "\n"+option+" = "); got != want {
			t.Errorf("%s is set: got %v, want %v, in:\n%s", option, got, want, lines)
		}
	}
}
