package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
	"roundtable/manager"
	"roundtable/node/attach"
)

// checkService checks that the systemd unit can start and that the manager's sandbox allows our paths. The other checks
// run outside that sandbox.
func (e *exam) checkService(ctx context.Context) {
	l := e.checkFor("service", "")
	name := instance.Of(e.Home)
	sandbox := FindSandbox(ctx, e.Host, e.cfg)
	before := len(e.checks)
	if sandbox.Err != nil {
		l.unknown("%v", sandbox.Err)
	}
	if sandbox.unit != nil && !e.checkUnit(l, name, sandbox.unit) {
		return
	}
	jobReads, jobWrites := manager.JobPaths(e.cfg)
	paths := slices.Concat(written(e.dirsToWrite()...), written(jobWrites...), sandbox.scratchPaths(e.cfg))
	for _, repository := range e.cfg.Backup.RepositoryNames() {
		paths = append(paths, repositoryPaths(e.cfg.Backup.Repositories[repository])...)
	}
	paths = slices.Concat(paths, read(e.filesToRead()...), read(jobReads...))
	for _, err := range sandbox.denials(paths) {
		l.failWith(err, "")
	}
	if sandbox.unit != nil && len(e.checks) == before {
		l.ok("the sandbox of %s allows the paths in config.toml and in the job files", name.Unit())
	}
}

// checkUnit checks the unit itself. It returns false if the fix for a failure also changes the sandbox.
func (e *exam) checkUnit(l line, name instance.Name, unit attach.Unit) bool {
	if home := name.Home(); fsutil.IsLink(home) && unit["StateDirectory"] != "" {
		fix := "roundtable home allow " + home + instance.Flag(home)
		if unit["ActiveState"] != "active" {
			l.fail(fix, "%s cannot start, because %s is a link and the unit expects a folder", name.Unit(), home)
			return false
		}
		l.warn(fix, "%s may not start again, because %s is a link and the unit expects a folder", name.Unit(), home)
	}
	e.checkUnitStarts(l, name, unit)
	e.checkDropIns(l, name, unit)
	if u := unit.User(); u != userName() && u != strconv.Itoa(os.Geteuid()) {
		home := e.cfg.Manager.Home
		if fsutil.IsLink(home) {
			home += "/" // chown would change only the link
		}
		l.warn(fmt.Sprintf("chown -R %s: %s, and run this again as root", u, hint.Quote(home)),
			"it runs as user %s, but these checks ran as %s", u, userName())
	}
	return true
}

// checkDropIns reports drop-ins newer than the running service, such as those from `roundtable home allow`.
func (e *exam) checkDropIns(l line, name instance.Name, unit attach.Unit) {
	if unit["ActiveState"] != "active" || unit["DropInPaths"] == "" {
		return
	}
	var uptime unix.Timespec
	micros, _ := strconv.ParseInt(unit["ExecMainStartTimestampMonotonic"], 10, 64)
	if micros == 0 || unix.ClockGettime(unix.CLOCK_MONOTONIC, &uptime) != nil {
		l.unknown("cannot tell whether the unit's drop-ins are in effect: the service's start time is unknown")
		return
	}
	started := e.Host.Now().Add(time.Duration(micros)*time.Microsecond - time.Duration(uptime.Nano()))
	for file := range strings.FieldsSeq(unit["DropInPaths"]) {
		switch info, err := os.Stat(file); {
		case err != nil:
			l.unknown("cannot tell whether a drop-in is in effect: %v", err)
		case info.ModTime().After(started):
			l.warn(restartFix(name), "%s is newer than the running service, and is not in effect yet", file)
		}
	}
}

func restartFix(name instance.Name) string {
	return "systemctl restart " + name.Service() + "; that also restarts nodeos, so do one host at a time"
}

// checkUnitStarts reports a failing unit, and any folders that the unit cannot start without.
func (e *exam) checkUnitStarts(l line, name instance.Name, unit attach.Unit) {
	if unit["ActiveState"] == "failed" || strings.HasPrefix(unit["SubState"], "auto-restart") {
		l.fail("read its log: journalctl -u "+name.Service()+" -n 20", "%s has failed (%s, status %s)",
			name.Unit(), unit["Result"], unit["ExecMainStatus"])
	}
	for _, dir := range unit.RequiredPaths() {
		fix := fmt.Sprintf("make it optional with a dash, as in ReadWritePaths=-%s; to find the line: systemctl cat %s",
			dir, name.Service())
		_, err := os.Stat(dir)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			l.fail(fix, "%s cannot start while %s is missing", name.Unit(), dir)
		case dir == "/tmp", dir == "/var/tmp":
		case !slices.ContainsFunc(e.dirsToWrite(), func(needed string) bool {
			return fsutil.InsideByLinks(dir, needed)
		}):
			l.warn(fix, "%s would not start without %s, although production does not need it", name.Unit(), dir)
		}
	}
}

// checkNeighbors compares this instance with the others on the host, including those that are stopped.
func (e *exam) checkNeighbors() {
	for _, n := range e.Neighbors {
		l := e.checkFor("instances", n.Name.String())
		before := len(e.checks)
		for _, err := range n.Conflicts(e.cfg) {
			l.failWith(err, "")
		}
		const ownUser = "run each instance as a separate user"
		if n.ExposedTo(os.Geteuid()) {
			l.warn(ownUser, "user %s, who runs this manager, can read that instance's keys", userName())
		} else if n.UID == 0 {
			l.warn(ownUser, "it runs as root, and so can read this manager's keys")
		}
		switch {
		case n.Config == nil:
			l.unknown("its config.toml cannot be read%s; if access is denied, run this as root", because(n.Err))
		case n.Config.Cluster.Name == e.cfg.Cluster.Name:
			l.warn("give each cluster its own name, and each member of a cluster its own host",
				"its cluster is also called %s, so their alerts look alike", e.cfg.Cluster.Name)
		case len(e.checks) == before:
			l.ok("its user, ports and data are separate from this manager's")
		}
	}
}
