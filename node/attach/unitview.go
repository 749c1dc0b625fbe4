package attach

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
	"roundtable/internal/instance"
)

// Unit holds the properties of a manager's installed unit, as printed by systemctl show.
type Unit map[string]string

// ParseUnit reads the output of systemctl show.
func ParseUnit(shown string) Unit {
	u := Unit{}
	for line := range strings.Lines(shown) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		u[key] = value
	}
	return u
}

// Runs reports whether the unit starts the manager of a home.
func (u Unit) Runs(home string) bool {
	words := strings.Fields(strings.ReplaceAll(u["ExecStart"], "--home=", "--home "))
	i := slices.Index(words, "--home")
	return i >= 0 && i+1 < len(words) && fsutil.SamePath(words[i+1], home)
}

// User returns the name or number of the service's user.
func (u Unit) User() string { return cmp.Or(u["User"], "root") }

// Denies returns a *Problem if the unit's sandbox hides a path from the service, or keeps it from writing there.
func (u Unit) Denies(path string, write bool) error {
	edit := "systemctl edit " + strings.TrimSuffix(cmp.Or(u["Id"], "roundtable"), ".service") + ", and add to [Service]: "
	target := nodefiles.Resolve(path)
	mounted := u.listsPath(target, "BindPaths") || (!write && u.listsPath(target, "BindReadOnlyPaths"))
	inAny := func(dirs []string) bool {
		return slices.ContainsFunc(dirs, func(dir string) bool {
			return fsutil.InsideByName(dir, path) || fsutil.InsideByName(dir, target)
		})
	}
	protectHome := u["ProtectHome"]
	inProtectedSystem := u["ProtectSystem"] == "strict" && !inAny(userHomes) && !fsutil.InsideByName("/dev", target)
	inProtectedHome := protectHome == "read-only" && inAny(userHomes)
	readOnly := inProtectedSystem || inProtectedHome
	switch {
	case inAny(userHomes) && (protectHome == "yes" || (protectHome == "tmpfs" && !mounted)):
		return &Problem{"ProtectHome hides " + path + " from the service", "move it, or run " + edit + "ProtectHome=read-only"}
	case mounted:
	case u.listsPath(target, "InaccessiblePaths"),
		fsutil.InsideByName(instance.HomesDir, target) && !u.listsPath(target, "StateDirectory"):
		return &Problem{"the unit hides " + path + " from the service", "move it into this instance's home"}
	case inAny(sharedTemp) && u["PrivateTmp"] == "yes":
		return &Problem{"PrivateTmp hides " + path + " from the service", "move it out of the temporary folder"}
	case write && readOnly && !u.listsPath(target, "ReadWritePaths") && !u.listsPath(target, "StateDirectory"):
		return &Problem{"the service may not write to " + path, "run " + edit + "ReadWritePaths=" + quoted("-"+target)}
	}
	return nil
}

// RequiredPaths returns the writable folders that must exist for systemd to start the service.
func (u Unit) RequiredPaths() (paths []string) {
	for _, entry := range listEntries(u["ReadWritePaths"]) {
		if !strings.HasPrefix(entry, "-") {
			paths = append(paths, strings.TrimPrefix(entry, "+"))
		}
	}
	return paths
}

// listsPath reports whether a path is inside one of the folders listed in a property.
func (u Unit) listsPath(path, property string) bool {
	for _, entry := range listEntries(u[property]) {
		parts := strings.Split(strings.TrimLeft(entry, "-+"), ":") // a bind mount is source:destination:options
		dir := parts[min(1, len(parts)-1)]
		if property == "StateDirectory" {
			dir = filepath.Join("/var/lib", parts[0])
		}
		if fsutil.InsideByName(nodefiles.Resolve(dir), path) {
			return true
		}
	}
	return false
}

// listEntries splits a list at spaces outside double quotes.
func listEntries(list string) (entries []string) {
	for i, part := range strings.Split(list, `"`) {
		if i%2 == 1 {
			entries = append(entries, part)
		} else {
			entries = append(entries, strings.Fields(part)...)
		}
	}
	return entries
}
