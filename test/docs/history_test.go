package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"roundtable/test/kit"
)

// historyPages are the only pages that tell the released builds apart.
var historyPages = []string{"CHANGELOG.md", "docs/reference/upgrading.md"}

// commitName matches an abbreviated commit, and captures the digits that every abbreviation of it has.
var commitName = regexp.MustCompile(`\b([0-9a-f]{7})[0-9a-f]{0,33}\b`)

// releasedCommits returns the first seven digits of each commit that the history pages name. Other pages have block
// IDs, checksums and commits of nodeos, so the form of a word alone does not show that it names one of our builds.
func releasedCommits(t *testing.T) map[string]bool {
	t.Helper()
	commits := map[string]bool{}
	for _, file := range historyPages {
		for _, m := range commitName.FindAllStringSubmatch(kit.ReadFile(t, filepath.Join(root, file)), -1) {
			commits[m[1]] = true
		}
	}
	if len(commits) < 10 {
		t.Fatalf("only %d commits were found in %v", len(commits), historyPages)
	}
	return commits
}

// userFiles lists every page, and all other files of the manual, the deployments and the package.
func userFiles(t *testing.T) []string {
	t.Helper()
	var list []string
	for _, p := range pages(t) {
		list = append(list, p.file)
	}
	collect := func(file string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() && filepath.Ext(file) != ".md" {
			list = append(list, file)
		}
		return err
	}
	for _, dir := range []string{"docs", "deploy"} {
		if err := fs.WalkDir(os.DirFS(root), dir, collect); err != nil {
			t.Fatal(err)
		}
	}
	return list
}

// TestOnlyHistoryPagesNameACommit keeps remarks about earlier builds out of the files that describe today's product.
func TestOnlyHistoryPagesNameACommit(t *testing.T) {
	released := releasedCommits(t)
	for _, file := range userFiles(t) {
		if slices.Contains(historyPages, file) {
			continue
		}
		for i, line := range strings.Split(kit.ReadFile(t, filepath.Join(root, file)), "\n") {
			for _, m := range commitName.FindAllStringSubmatch(line, -1) {
				if released[m[1]] {
					t.Errorf("%s:%d names the commit %s; only %v may", file, i+1, m[0], historyPages)
				}
			}
		}
	}
}
