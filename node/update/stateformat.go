package update

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"roundtable/internal/fsutil"
	"roundtable/internal/logkey"
	"roundtable/node"
	"roundtable/node/trial"
)

// formatCheckTimeout limits the state compatibility test, which normally takes seconds.
const formatCheckTimeout = 2 * time.Minute

// stateCompatibility describes whether two nodeos versions can load each other's state. Its value explains why
// switching between them needs a chain snapshot.
type stateCompatibility string

const (
	compatibleBothWays   stateCompatibility = ""
	incompatible         stateCompatibility = "the new version cannot read the state"
	compatibleOneWay     stateCompatibility = "the old version could not read the state after a rollback"
	compatibilityUnknown stateCompatibility = "unknown whether the new version can read the state"
)

// formatTestResult is the result of a state compatibility test between two versions.
type formatTestResult struct {
	tested versionPair
	result stateCompatibility
}

// versionPair identifies two versions. A package upgrade changes a program and keeps its tag, so checksums count too.
type versionPair struct {
	from, to         string
	fromFile, toFile string // checksums of the files that start them
	runningExe       string // checksum of the node's executable, which may be behind a wrapper script
}

// compatibilityOf tests a version's compatibility with the node's state. The last result is cached, so that a switch
// reuses the result from staging. After a manager restart the test is repeated.
func (u *Updater) compatibilityOf(ctx context.Context, tag string) stateCompatibility {
	from := u.View().StartedTag
	if u.wasReplaced(from) {
		u.Log.Warn("cannot tell whether the new version can read the node's state", "tag", tag,
			logkey.Err, errProgramReplaced)
		return compatibilityUnknown
	}
	pair := versionPair{
		from: from, to: tag, fromFile: u.checksumOf(from), toFile: u.checksumOf(tag),
		runningExe: u.checksums.Of(u.stability.exePath()),
	}
	if t := u.lastFormatTest.Load(); t != nil && t.tested == pair {
		return t.result
	}
	result, err := u.tryFormats(ctx, from, tag)
	if ctx.Err() != nil {
		return compatibilityUnknown
	}
	if err != nil {
		u.Log.Warn("cannot tell whether the new version can read the node's state", "tag", tag, logkey.Err, err)
	}
	u.lastFormatTest.Store(&formatTestResult{pair, result})
	return result
}

var errProgramReplaced = errors.New("the program that wrote it has been replaced on disk")

// wasReplaced reports whether the files of the version that the node last started with are no longer those that ran,
// as after a package upgrade. A test of them would say nothing about the node's state.
func (u *Updater) wasReplaced(tag string) bool {
	ran := u.observeRun()
	if u.nodeStatus().State == node.StateRunning {
		return u.Stability().Replaced
	}
	return program{File: u.checksumOf(tag)}.differsFrom(ran.Program)
}

// checksumOf returns the checksum of the file that starts a version; "" if it is unknown.
func (u *Updater) checksumOf(tag string) string {
	v, err := u.version(tag)
	if err != nil {
		return ""
	}
	return u.checksums.Of(u.formatProgram(v).Path)
}

// tryFormats starts the old version, the new one and the old one again on a scratch chain. The error explains
// compatibilityUnknown.
func (u *Updater) tryFormats(ctx context.Context, from, to string) (stateCompatibility, error) {
	old, err := u.version(from)
	if err != nil {
		return compatibilityUnknown, err
	}
	next, err := u.version(to)
	if err != nil {
		return compatibilityUnknown, err
	}
	before := u.formatProgram(old)
	after := u.formatProgram(next)
	if fsutil.SameFile(before.Path, after.Path) && slices.Equal(before.Args, after.Args) {
		return compatibleBothWays, nil
	}
	dir, err := u.trialFolder()
	if err != nil {
		return compatibilityUnknown, err
	}
	defer u.dropTrial(dir)
	ctx, cancel := context.WithTimeout(ctx, formatCheckTimeout)
	defer cancel()
	cfg := trial.Config{Program: before, Dir: dir, StopTimeout: 10 * time.Second}
	switch reads, err := trial.ReadsState(ctx, cfg, after); {
	case err != nil:
		return compatibilityUnknown, err
	case !reads:
		return incompatible, nil
	}
	if _, err := trial.Run(ctx, cfg); err != nil {
		u.Log.Info("the current version does not start on a state that the new one wrote", "tag", to, logkey.Err, err)
		return compatibleOneWay, nil
	}
	return compatibleBothWays, nil
}

// trialFolder creates an empty folder for a compatibility test, and removes any that a killed manager of this member
// left behind.
func (u *Updater) trialFolder() (string, error) {
	c := u.Config()
	scratch := cmp.Or(c.Backup.Scratch, c.Manager.Home)
	prefix := fmt.Sprintf("roundtable-format-%d-%s@", os.Getuid(), c.Manager.ID)
	for _, stale := range fsutil.Glob(scratch, prefix+"*") {
		u.dropTrial(stale)
	}
	if err := os.MkdirAll(scratch, 0o755); err != nil {
		return "", err
	}
	return os.MkdirTemp(scratch, prefix)
}

func (u *Updater) dropTrial(dir string) {
	if err := os.RemoveAll(dir); err != nil {
		u.Log.Warn("cannot remove the folder of a compatibility test", "folder", dir, logkey.Err, err)
	}
}

// formatProgram returns a version's program without the settings that only the real node needs.
func (u *Updater) formatProgram(v version) node.Program {
	c := u.Config()
	path := c.Node.Path
	env := c.Node.Env
	if adopted, err := u.configOf(""); err == nil { // config.toml may have changes that await a rollout
		path = adopted.Path
		env = adopted.Env
	}
	return node.Program{
		Tag: v.Tag, Path: cmp.Or(v.Binary, path), Args: v.Args, Env: nodeEnv(os.Environ(), env), Home: c.Manager.Home,
	}
}
