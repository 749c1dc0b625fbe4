package attach

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"roundtable/internal/fsutil"
)

const startProperties = "LoadState,FragmentPath,NeedDaemonReload,Transient,RefuseManualStart,Requires,BindsTo," +
	"User,Group,DynamicUser,RootDirectory,RootImage,WorkingDirectory,EnvironmentFiles,ExecStartPre,ExecStart"

var (
	// unitCommand matches a command in the output of systemctl show, unless its failure is ignored.
	unitCommand = regexp.MustCompile(`(?m)^ExecStart(?:Pre)?=\{ path=(.+?) ; argv\[\]=(.*?) ; ignore_errors=no\b`)
	// unitEnvironmentFile matches an environment file that must exist.
	unitEnvironmentFile = regexp.MustCompile(`(?m)^EnvironmentFiles=([^*?\[\n]+) \(ignore_errors=no\)$`)
)

// checkUnitStarts checks that systemd could start a unit. flags select the instance of systemd.
func (s *System) checkUnitStarts(ctx context.Context, name string, flags ...string) error {
	show := func(properties, unit string) (string, error) {
		return s.Run(ctx, "systemctl", slices.Concat(flags, []string{"show", "--property=" + properties, unit})...)
	}
	shown, err := show(startProperties, name)
	if err != nil {
		return err
	}
	u := ParseUnit(shown)
	if err := u.checkLoaded(name); err != nil {
		return err
	}
	if err := u.checkDefinition(name); err != nil {
		return err
	}
	for required := range strings.FieldsSeq(u["Requires"] + " " + u["BindsTo"]) {
		if strings.HasPrefix(required, "-") || strings.HasPrefix(required, `"`) { // the root mount, or an escaped name
			continue
		}
		state, err := show("LoadState", required)
		if err != nil {
			return err
		}
		if err := ParseUnit(state).checkLoaded(required); err != nil {
			return err
		}
	}
	if u["DynamicUser"] != "yes" {
		if err := s.checkAccount(ctx, "passwd", u["User"]); err != nil {
			return err
		}
		if err := s.checkAccount(ctx, "group", u["Group"]); err != nil {
			return err
		}
	}
	return checkUnitFiles(name, shown)
}

func (u Unit) checkLoaded(name string) error {
	switch state := u["LoadState"]; state {
	case "loaded":
		return nil
	case "":
		return errors.New("systemctl does not report the state of " + name)
	case "not-found":
		return &Problem{name + " does not exist", "install the unit again, then run: systemctl daemon-reload"}
	case "masked":
		return &Problem{name + " is masked", "run: systemctl unmask " + name}
	default:
		return &Problem{fmt.Sprintf("systemd cannot load %s (%s)", name, state), "see why: systemctl status " + name}
	}
}

// checkDefinition checks that a loaded unit will still be the same after a stop and a reload of systemd.
func (u Unit) checkDefinition(name string) error {
	switch {
	case u["Transient"] == "yes":
		return &Problem{name + " is a transient unit, which is gone once it stops", commandsHint}
	case u["RefuseManualStart"] == "yes":
		return &Problem{name + " has RefuseManualStart", "remove that setting: systemctl edit --full " + name}
	}
	if file := u["FragmentPath"]; file != "" {
		if err := checkExists(file, "install the unit again, then run: systemctl daemon-reload"); err != nil {
			return err
		}
	}
	if u["NeedDaemonReload"] == "yes" {
		return &Problem{name + " has changed since systemd read it", "run: systemctl daemon-reload"}
	}
	return nil
}

// checkUnitFiles checks the files and programs that a unit needs. shown is the output of systemctl show.
func checkUnitFiles(name, shown string) error {
	hint := "put it back, or correct the unit: systemctl edit --full " + name
	for _, m := range unitEnvironmentFile.FindAllStringSubmatch(shown, -1) {
		if err := checkExists(m[1], hint); err != nil {
			return err
		}
	}
	u := ParseUnit(shown)
	if u["RootDirectory"] != "" || u["RootImage"] != "" { // the other paths are not the host's
		return checkExists(u["RootDirectory"]+u["RootImage"], hint)
	}
	dir := u["WorkingDirectory"]
	if filepath.IsAbs(dir) && !fsutil.InsideByName("/run", dir) { // systemd creates a runtime directory at each start
		if err := checkExists(dir, hint); err != nil {
			return err
		}
	}
	for _, m := range unitCommand.FindAllStringSubmatch(shown, -1) {
		if err := checkExecutable(unitProgram(m[1]), hint); err != nil {
			return err
		}
		if err := checkScripts(strings.Fields(m[2]), "", hint); err != nil {
			return err
		}
	}
	return nil
}

// unitProgram returns the file that systemd runs for a program's name or path.
func unitProgram(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	for _, dir := range []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/sbin", "/bin"} {
		if path := filepath.Join(dir, name); checkExists(path, "") == nil {
			return path
		}
	}
	return filepath.Join("/usr/bin", name)
}
