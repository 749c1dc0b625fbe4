package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// installed maps the repository's documentation files and folders to their installed paths.
var installed = []struct{ from, to string }{
	{"docs", "."},
	{"README.md", "README.md"},
	{"ARCHITECTURE.md", "ARCHITECTURE.md"},
	{"SECURITY.md", "SECURITY.md"},
	{"CHANGELOG.md", "CHANGELOG.md"},
	{"NOTICE", "NOTICE"},
	{"deploy/prometheus", "deploy/prometheus"},
	{"deploy/grafana", "deploy/grafana"},
	{"deploy/volume", "deploy/volume"},
}

// shipped matches the files to install. A whole folder is never copied: a source tree without git has no record of
// which files are ours, and its user may have put a token beside prometheus.yml.
var shipped = []string{
	"README.md", "ARCHITECTURE.md", "SECURITY.md", "CHANGELOG.md", "NOTICE",
	"docs/*.md", "docs/design/*.md", "docs/reference/*.md", "docs/reference/restore.py",
	"docs/examples/*.sh", "docs/images/*.png",
	"deploy/prometheus/alerts.yml", "deploy/prometheus/prometheus.yml",
	"deploy/prometheus/rules.yml", "deploy/prometheus/targets.yml",
	"deploy/grafana/dashboards/roundtable.json", "deploy/grafana/provisioning/dashboards/roundtable.yml",
	"deploy/grafana/provisioning/datasources/prometheus.yml",
	"deploy/volume/README.md", "deploy/volume/*.sh",
}

// installedPath returns where a repository path is installed, or "" if it is not. Go files are skipped, because they
// build only in a checkout.
func installedPath(file string) string {
	if path.Ext(file) == ".go" {
		return ""
	}
	for _, i := range installed {
		if rest, below := strings.CutPrefix(file, i.from); below && (rest == "" || rest[0] == '/') {
			return path.Join(i.to, rest)
		}
	}
	return ""
}

// copyDocs copies the documentation from the repository at root into a new folder.
func copyDocs(root, into string) error {
	if files, err := os.ReadDir(into); len(files) > 0 {
		return fmt.Errorf("%s is not empty", into)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, pattern := range shipped {
		files, err := fs.Glob(os.DirFS(root), pattern)
		if err != nil {
			return err
		}
		if len(files) == 0 {
			return fmt.Errorf("%s is missing", pattern)
		}
		for _, file := range files {
			if err := copyFile(root, file, into); err != nil {
				return err
			}
		}
	}
	return nil
}

// copyFile installs one file, whose path is relative to root.
func copyFile(root, file, into string) error {
	from := filepath.Join(root, file)
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	if path.Ext(file) == ".md" {
		text = []byte(relink(string(text), file))
	}
	to := filepath.Join(into, installedPath(file))
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.WriteFile(to, text, 0o644|info.Mode().Perm()&0o111)
}

// link matches a Markdown link to a file: text, path, anchor.
var link = regexp.MustCompile(`\[([^\]]*)\]\(([^)#: ]+)(#[^)]*)?\)`)

// relink rewrites a page's links for the installed layout. Links to files that are not installed become plain text.
func relink(text, page string) string {
	from := path.Dir(installedPath(page))
	return link.ReplaceAllStringFunc(text, func(whole string) string {
		m := link.FindStringSubmatch(whole)
		to := installedPath(path.Join(path.Dir(page), m[2]))
		if to == "" {
			return m[1]
		}
		rel, err := filepath.Rel(from, to)
		if err != nil {
			return m[1]
		}
		return "[" + m[1] + "](" + filepath.ToSlash(rel) + m[3] + ")"
	})
}
