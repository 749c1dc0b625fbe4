package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/internal/hint"
)

// genesisTag is the tag of a home's initial nodeos version.
const genesisTag = "genesis"

// version is one of the two nodeos versions installed in every home besides the initial one.
type version struct {
	tag      string
	reported string // the version that its binary reports
}

// setUpVersions installs two versions in every member's home: its current nodeos, and another one. Without
// Options.NodeosNext, the other is the stand-in reporting a higher version, or the same real nodeos under another tag.
func (s *Sandbox) setUpVersions(ctx context.Context) error {
	reported, err := versionOf(ctx, s.opts.Nodeos)
	if err != nil {
		return err
	}
	first := version{tag: reported, reported: reported}
	next := version{}
	binary := s.opts.NodeosNext
	script := ""
	switch {
	case binary != "":
		if next.reported, err = versionOf(ctx, binary); err != nil {
			return err
		}
		next.tag = next.reported
		if next.tag == first.tag {
			next.tag += "+next" // build metadata, which the binary need not report
		}
	case s.simulated():
		next.tag = nextTag(reported)
		next.reported = next.tag
		binary = StandIn
		script = fmt.Sprintf("#!/bin/sh\nexec %s --sim-version %s \"$@\"\n", hint.Quote(s.opts.Nodeos), next.tag)
	default:
		next = version{tag: reported + "+again", reported: reported}
		binary = s.opts.Nodeos
	}
	s.versions = []version{first, next}
	for _, m := range slices.Concat(s.Members, s.Readers) {
		if err := m.writeVersion(first, s.opts.Nodeos, ""); err != nil {
			return err
		}
		if err := m.writeVersion(next, binary, script); err != nil {
			return err
		}
	}
	return nil
}

// writeVersion writes a version's folder and, if script is set, its executable.
func (m *Member) writeVersion(v version, binary, script string) error {
	dir := filepath.Join(m.Home, "versions", v.tag)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	if script != "" {
		if err := os.WriteFile(filepath.Join(dir, binary), []byte(script), 0o700); err != nil {
			return fmt.Errorf("drill: %w", err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "run.toml"),
		fmt.Appendf(nil, "name = %q\n\n[node]\nbinary = %q\n", v.tag, binary), 0o600); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	return nil
}

// nextVersion returns the version to upgrade to: the second, or the first if the member's "current" link already points
// to the second.
func (s *Sandbox) nextVersion(m *Member) (version, error) {
	if len(s.versions) == 0 {
		return version{}, errors.New("drill: the sandbox was created without Options.Versions")
	}
	current, err := os.Readlink(filepath.Join(m.Home, "current"))
	if err != nil {
		return version{}, fmt.Errorf("drill: %w", err)
	}
	for _, v := range s.versions[1:] {
		if filepath.Base(current) != v.tag {
			return v, nil
		}
	}
	return s.versions[0], nil
}

func versionOf(ctx context.Context, binary string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, binary, "--version").Output()
	if err != nil {
		return "", fmt.Errorf("drill: %s --version: %w", binary, err)
	}
	return strings.TrimSpace(string(out)), nil
}

// Runs returns an error unless a member's running node reports the version that tag refers to.
func (s *Sandbox) Runs(ctx context.Context, m *Member, tag string) error {
	var info struct {
		Version string `json:"server_version_string"`
	}
	if err := s.get(ctx, m.NodeHTTP()+"/v1/chain/get_info", &info); err != nil {
		return err
	}
	want := tag
	if i := slices.IndexFunc(s.versions, func(v version) bool { return v.tag == tag }); i >= 0 {
		want = s.versions[i].reported
	}
	if info.Version != want && tag != genesisTag {
		return fmt.Errorf("drill: %s's node reports version %s, not %s", m.ID, info.Version, want)
	}
	return nil
}

var lastNumber = regexp.MustCompile(`\d+$`)

// nextTag increments the last number of a version.
func nextTag(tag string) string {
	return lastNumber.ReplaceAllStringFunc(tag, func(digits string) string {
		n, _ := strconv.Atoi(digits)
		return strconv.Itoa(n + 1)
	})
}
