package deploy

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
)

const (
	packaged        = "v1.2.3-rc1"
	packagedDebian  = "1.2.3.rc1" // in the file's name, without the version's ~
	sourceDateEpoch = "SOURCE_DATE_EPOCH=1700000000"
)

// output runs a command and returns what it prints.
func output(t *testing.T, dir string, env []string, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s%s", name, args, err, out, &errs)
	}
	return string(out)
}

// checker finds a program that checks a package. Without it only that part is left out, but not in CI.
func checker(t *testing.T, name string) bool {
	t.Helper()
	if _, err := exec.LookPath(name); err == nil {
		return true
	}
	if os.Getenv("CI") == "true" {
		t.Errorf("%s is not installed", name)
	}
	t.Logf("not checked: %s is not installed", name)
	return false
}

// TestRelease builds a release from the sources without their repository, and again from a checkout with untracked files.
// It then looks at what is in it.
func TestRelease(t *testing.T) {
	if testing.Short() {
		t.Skip("links the program twice")
	}
	if !checker(t, "dpkg-deb") {
		t.Skip("skipped: this is no Debian system")
	}
	first, second, copied := t.TempDir(), t.TempDir(), t.TempDir()
	build := func(sources, into string) {
		const fast = "DPKG_DEB_COMPRESSOR_LEVEL=0" // xz would take most of the time
		output(t, sources, []string{sourceDateEpoch, fast, "OUT=" + into}, "deploy/debian/release.sh", packaged, runtime.GOARCH)
	}
	output(t, root, nil, "bash", "-c", `git ls-files -z -co --exclude-standard | xargs -0 ls -d 2>/dev/null | tar -c -T - | tar -x -C "$0"`, copied)
	build(copied, first)
	output(t, copied, nil, "bash", "-ec", `git init -q; git add -f .; mkdir -p deploy/prometheus/secrets
		echo secret | tee deploy/prometheus/secrets/token docs/notes.md api/web/page/notes.txt`)
	build(copied, second)

	read := func(dir, name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	if a, b := read(first, "SHA256SUMS"), read(second, "SHA256SUMS"); a != b || strings.Count(a, "\n") != 2 {
		t.Errorf("the same sources gave\n%sand\n%s", a, b)
	}
	output(t, first, nil, "sha256sum", "--check", "--strict", "SHA256SUMS")

	deb := filepath.Join(first, "roundtable_"+packagedDebian+"_"+runtime.GOARCH+".deb")
	name := "roundtable-" + packaged + "-linux-" + runtime.GOARCH
	fromDeb, fromTar := t.TempDir(), t.TempDir()
	output(t, first, nil, "dpkg-deb", "--extract", deb, fromDeb)
	output(t, first, nil, "tar", "-xzf", name+".tar.gz", "-C", fromTar)
	output(t, first, nil, "diff", "-r", fromDeb, filepath.Join(fromTar, name))

	installed := func(path string) string { return filepath.Join(fromDeb, path) }
	if out := output(t, "/", nil, installed("/usr/bin/roundtable"), "version", "--client"); !strings.Contains(out, "roundtable "+packaged+",") {
		t.Errorf("the program's version: %s", out)
	}
	t.Run("documentation", func(t *testing.T) { documentation(t, installed) })
	t.Run("manual pages", func(t *testing.T) {
		pages, err := filepath.Glob(installed("/usr/share/man/man1/*.gz"))
		if err != nil || !slices.Contains(pages, installed("/usr/share/man/man1/roundtable-backup-create.1.gz")) {
			t.Errorf("pages: %v %v", pages, err)
		}
		if !checker(t, "man") {
			return
		}
		for _, page := range pages {
			cmd := exec.Command("man", "--warnings", "--local-file", page)
			var warnings bytes.Buffer
			cmd.Stderr = &warnings
			if err := cmd.Run(); err != nil || warnings.Len() > 0 {
				t.Errorf("%s: %v\n%s", filepath.Base(page), err, &warnings)
			}
		}
	})
	t.Run("lintian", func(t *testing.T) {
		if checker(t, "lintian") {
			output(t, first, nil, "lintian", "--allow-root", "--fail-on", "error,warning", deb)
		}
	})
}

var (
	// fileURL is a file that the unit or an alert refers to.
	fileURL = regexp.MustCompile(`file://(/usr/share/doc/[\w./-]+)`)
	// fileLink is a link of Markdown to another file.
	fileLink = regexp.MustCompile(`\]\(([^)#: ]+)(?:#[^)]*)?\)`)
)

// documentation checks that every file which is referred to is in the package.
func documentation(t *testing.T, installed func(string) string) {
	references := 0
	wanted := func(from, path string) {
		references++
		if _, err := os.Stat(path); err != nil {
			t.Errorf("%s refers to a file that is not installed: %v", from, err)
		}
	}
	for _, file := range []string{"/usr/lib/systemd/system/roundtable.service", "/usr/share/doc/roundtable/deploy/prometheus/alerts.yml"} {
		text, err := os.ReadFile(installed(file))
		if err != nil {
			t.Fatal(err)
		}
		found := fileURL.FindAllStringSubmatch(string(text), -1)
		if len(found) == 0 {
			t.Errorf("%s refers to no documentation", file)
		}
		for _, m := range found {
			wanted(file, installed(m[1]))
		}
	}
	err := filepath.WalkDir(installed("/usr/share/doc/roundtable"), func(file string, _ os.DirEntry, err error) error {
		if err != nil || filepath.Ext(file) != ".md" {
			return err
		}
		text, err := os.ReadFile(file)
		for _, m := range fileLink.FindAllStringSubmatch(string(text), -1) {
			wanted(file, filepath.Join(filepath.Dir(file), m[1]))
		}
		return err
	})
	if err != nil || references < 100 {
		t.Errorf("only %d references were found: %v", references, err)
	}
}

// TestPackageVersions: dpkg takes each of these versions for newer than the one before.
func TestPackageVersions(t *testing.T) {
	if !checker(t, "dpkg") {
		t.Skip("skipped: this is no Debian system")
	}
	last := "0~"
	for _, c := range []struct{ version, date string }{
		{"fffffff", "1700000000"}, {"0000000", "1700000001"}, {"0000000-dirty", "1700000001"}, // no tag yet
		{"v0.1.0-rc1", "1600000000"}, {"v0.1.0-rc1-2-gabc1234", "1600000000"}, {"v0.1.0-rc2", "1600000000"}, {"v0.1.0", "1600000000"},
		{"v0.1.0-9-gfffffff", "1600000000"}, {"v0.1.0-10-g0000000", "1600000000"}, {"v0.1.1", "1600000000"}, {"v0.10.0", "1600000000"},
	} {
		version := strings.TrimSpace(output(t, root, nil, "deploy/debian/version.sh", c.version, c.date))
		if err := exec.Command("dpkg", "--compare-versions", last, "lt-nl", version).Run(); err != nil {
			t.Errorf("%s (%s) is not newer than %s", version, c.version, last)
		}
		last = version
	}
}

// TestPackageScripts checks the scripts that run as root on the hosts, and those that build the packages.
func TestPackageScripts(t *testing.T) {
	if !checker(t, "shellcheck") {
		t.Skip("skipped: shellcheck is not installed")
	}
	output(t, root, nil, "bash", "-c", "shellcheck deploy/debian/*.sh deploy/debian/package/{postinst,prerm,postrm}")
}

// programPath is a full path of the program.
var programPath = regexp.MustCompile(`(?m)(?:^|[^\w.])(/(?:\w+/)*bin/roundtable)\b`)

// TestProgramPath: the documentation installs and calls the program that the unit starts.
func TestProgramPath(t *testing.T) {
	_, keys := unit(t)
	program, _, _ := strings.Cut(keys["ExecStart"], " ")
	found := 0
	for _, dir := range []string{"docs", "deploy"} {
		if err := filepath.WalkDir(filepath.Join(root, dir), func(file string, d os.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			text, err := os.ReadFile(file)
			for _, m := range programPath.FindAllStringSubmatch(string(text), -1) {
				found++
				if m[1] != program {
					t.Errorf("%s: %s, and the unit starts %s", file, m[1], program)
				}
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	if found < 3 {
		t.Errorf("only %d paths were found", found)
	}
}
