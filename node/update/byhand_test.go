package update

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"roundtable/fsm"
	"roundtable/test/noderig"
)

func TestOnlyAnOperatorsSwitchReplacesTheClustersVersion(t *testing.T) {
	t.Parallel()
	wants := func(tag string) *fsm.State {
		s := fsm.New()
		s.Homes = map[string]fsm.Home{"m1": {Tag: tag}}
		return s
	}
	relink := func(home, tag string) error {
		link := filepath.Join(home, currentLink)
		return errors.Join(os.Remove(link), os.Symlink("versions/"+tag, link))
	}
	for name, tc := range map[string]struct {
		change func(u *Updater, home string) error
		want   string
	}{
		"nothing changes":   {func(*Updater, string) error { return nil }, ""},
		"a switch by hand":  {func(_ *Updater, home string) error { return relink(home, "v2") }, "v1"},
		"back to the first": {func(_ *Updater, home string) error { return relink(home, "genesis") }, "v1"},
		"the manager's switch, whose rollback it missed": {func(u *Updater, _ string) error {
			return u.switchTo(version{Tag: "v2"}, u.adopted)
		}, ""},
		"the link is lost": {func(_ *Updater, home string) error { return os.Remove(filepath.Join(home, currentLink)) }, ""},
		"the version is lost": {func(_ *Updater, home string) error {
			return errors.Join(relink(home, "genesis"), os.RemoveAll(filepath.Join(home, "versions", "v1")))
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.VersionFolder("v1", "exit 1", "")
			r.VersionFolder("v2", "exit 2", "")
			u := noderig.Must[*Updater](t)(r.openHome())
			if err := u.switchTo(version{Tag: "v1"}, u.adopted); err != nil {
				t.Fatal(err)
			}
			u.follow(wants("v1"))
			if err := tc.change(u, r.Cfg.Manager.Home); err != nil {
				t.Fatal(err)
			}

			u = noderig.Must[*Updater](t)(r.openHome())
			u.follow(wants("v1"))
			if got := u.View().Replaces; got != tc.want {
				t.Fatalf("got %q as the replaced version, want %q", got, tc.want)
			}
			u.follow(wants(u.View().Tag))
			u.follow(wants("v1")) // a later upgrade
			if got := u.View().Replaces; got != "" {
				t.Errorf("got %q as the replaced version after the cluster has accepted the switch, want none", got)
			}
		})
	}
}
