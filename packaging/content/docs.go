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
	for _, i := range installed {
		if err := filepath.WalkDir(filepath.Join(root, i.from), func(file string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			rel, err := filepath.Rel(root, file)
			if err != nil {
				return err
			}
			target := installedPath(filepath.ToSlash(rel))
			if target == "" {
				return nil
			}
			text, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			info, err := d.Info()
			if err != nil {
				return err
			}
			if filepath.Ext(file) == ".md" {
				text = []byte(relink(string(text), filepath.ToSlash(rel)))
			}
			to := filepath.Join(into, target)
			if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
				return err
			}
			return os.WriteFile(to, text, 0o644|info.Mode().Perm()&0o111)
		}); err != nil {
			return err
		}
	}
	return nil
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
