package attach

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/test/kit"
)

// systemWithUnitUser returns a host whose unit runs as homeUID.
func systemWithUnitUser(t *testing.T) *System {
	t.Helper()
	run := func(_ context.Context, program string, _ ...string) (string, error) {
		if program == "getent" {
			return fmt.Sprintf("roundtable:x:%[1]d:%[1]d::/:/bin/false\n", homeUID), nil
		}
		return "User=roundtable\n", nil
	}
	return &System{Proc: "/proc", Etc: t.TempDir(), Run: run}
}

func TestOnlyAnUnusedFolderIsTakenForALinkedHome(t *testing.T) {
	for name, tc := range map[string]struct {
		owner, linkOwner int
		entry            string
		refused          bool
	}{
		"a moved home":        {owner: homeUID, entry: "raft"},
		"a new disk":          {entry: "lost+found"},
		"a home after detach": {owner: shareUID, entry: "roundtable.detached-20260104-120000"},
		"a disk in use":       {entry: "photos", refused: true},
		"another user's link": {linkOwner: shareUID, entry: "lost+found", refused: true},
	} {
		t.Run(name, func(t *testing.T) {
			target := ownedFolder(t, tc.owner)
			kit.Mkdir(t, target, tc.entry)
			home := filepath.Join(t.TempDir(), "home")
			if err := os.Symlink(target, home); err != nil {
				t.Fatal(err)
			}
			if err := os.Lchown(home, tc.linkOwner, tc.linkOwner); err != nil {
				t.Fatal(err)
			}
			s := systemWithUnitUser(t)

			err := s.followHome(t.Context(), home)
			if (err != nil) != tc.refused {
				t.Fatalf("got the error %v, want a refusal: %v", err, tc.refused)
			}
			want := homeUID
			if tc.refused {
				want = tc.owner
			}
			info, err := os.Stat(target)
			if err != nil {
				t.Fatal(err)
			}
			if owner, _ := ownerOf(info); int(owner) != want {
				t.Errorf("got the owner %d, want %d", owner, want)
			}
			if written := kit.Exists(t, filepath.Join(s.Etc, keepOwnerFile)); written == tc.refused {
				t.Errorf("got the unit's files: %v, want them: %v", written, !tc.refused)
			}
		})
	}
}

func TestTheDropInQuotesALinksTarget(t *testing.T) {
	target := kit.Mkdir(t, t.TempDir(), "100% ssd")
	home := filepath.Join(t.TempDir(), "home")
	if err := os.Symlink(target, home); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(linkedHomeDropIn(home, "/proc"), "\n")
	want := `RequiresMountsFor=/var/lib/roundtable "` + filepath.Dir(target) + `/100%% ssd"`
	if !slices.Contains(lines, want) {
		t.Errorf("got %q, want the line %s", lines, want)
	}
}

func TestTheFilesOfALinkedHomeDoNotProveAnAttach(t *testing.T) {
	const home = "/var/lib/roundtable"
	etc := t.TempDir()
	r := &Record{Files: []string{filepath.Join(etc, dropInFile(home))}}
	for name, text := range linkedHomeFiles(home, "/proc") {
		r.Files = append(r.Files, kit.WriteFile(t, filepath.Join(etc, name), text))
	}
	if r.installed() {
		t.Error("got an installed unit, want none without attach's own drop-in")
	}
}
