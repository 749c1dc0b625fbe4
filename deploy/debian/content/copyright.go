package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// program is the main package whose dependencies' licenses are listed.
const program = "./cmd/roundtable"

const preamble = `Roundtable, and the documentation in this folder, are licensed under the
Apache License 2.0. %s

The names and numbers of the reader's protobuf messages are those of Firehose.
They are defined by pinax-network/firehose-antelope, streamingfast/bstream and
streamingfast/proto, which have the same license. The file NOTICE names the
other sources.

/usr/bin/roundtable contains the following modules as well. Their sources are
available from the Go module proxy by these names and versions.
`

const imagePreamble = `Roundtable's programs contain the following modules. Their sources are available
from the Go module proxy by these names and versions.
`

// commonLicenses lists long licenses that every Debian system has in /usr/share/common-licenses. Packages must refer to
// them instead of repeating them. Any other text in a module's file is kept.
var commonLicenses = []struct {
	text       *regexp.Regexp
	name, file string
}{
	{regexp.MustCompile(`(?s)Apache License\s+Version 2\.0, January 2004.*?or additional liability\.(\s+END OF TERMS AND CONDITIONS)?` +
		`(\s+APPENDIX: How to apply.*?third-party archives\.)?(\s+Copyright [\[{]yyyy.*?limitations under the License\.)?`), "Apache License 2.0", "Apache-2.0"},
	{regexp.MustCompile(`(?s)Mozilla Public License, version 2\.0\s+1\. Definitions.*Mozilla Public License, v\. 2\.0\.`), "Mozilla Public License 2.0", "MPL-2.0"},
}

type license struct {
	text    string
	modules []string
}

// writeCopyright writes the licenses of the repository at root and of all modules linked into its program.
func writeCopyright(root string, w io.Writer) error {
	return writeLinked(root, w, fmt.Sprintf(preamble, debianLicenseNote(commonLicenses[0].file)), shorten)
}

// writeLicenses writes the modules' licenses in full, for the container image, which has no Debian files to refer to.
func writeLicenses(root string, w io.Writer) error {
	return writeLinked(root, w, imagePreamble, func(text string) string { return text })
}

func writeLinked(root string, w io.Writer, intro string, edit func(string) string) error {
	licenses, err := linkedLicenses(root, edit)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(w)
	fmt.Fprint(out, intro)
	for _, l := range licenses {
		fmt.Fprintf(out, "\n%s\n\n%s\n\n%s\n", strings.Repeat("-", 78), strings.Join(l.modules, "\n"), l.text)
	}
	return out.Flush()
}

func debianLicenseNote(file string) string {
	return "On Debian systems its full text is in\n/usr/share/common-licenses/" + file + "."
}

// linkedLicenses returns the licenses of the linked modules, ordered by module name.
func linkedLicenses(root string, edit func(string) string) ([]*license, error) {
	list := exec.Command("go", "list", "-deps", "-f", //nolint:noctx // a short command
		"{{if .Standard}}Go\t{{context.GOROOT}}{{else if .Module.Version}}{{.Module.Path}} {{.Module.Version}}\t{{.Module.Dir}}{{end}}", program)
	list.Dir = root
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("%v: %w", list, err)
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	slices.Sort(lines)
	var all []*license
	for _, line := range slices.Compact(lines) {
		module, dir, found := strings.Cut(line, "\t")
		if !found { // the program's own packages
			continue
		}
		text, err := licenseIn(dir, edit)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", module, err)
		}
		if i := slices.IndexFunc(all, func(l *license) bool { return l.text == text }); i >= 0 {
			all[i].modules = append(all[i].modules, module)
		} else {
			all = append(all, &license{text, []string{module}})
		}
	}
	return all, nil
}

// licenseIn returns the license and notice texts in a module's folder.
func licenseIn(dir string, edit func(string) string) (string, error) {
	var parts []string
	for _, pattern := range []string{"LICENSE*", "COPYRIGHT*", "NOTICE*"} {
		files, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			return "", err
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				return "", err
			}
			parts = append(parts, edit(string(bytes.TrimSpace(bytes.ReplaceAll(text, []byte("\r"), nil)))))
		}
		if len(parts) == 0 {
			return "", errors.New("no license in " + dir)
		}
	}
	return strings.Join(parts, "\n\n"), nil
}

// shorten replaces the common licenses with references to them.
func shorten(text string) string {
	for _, c := range commonLicenses {
		text = c.text.ReplaceAllLiteralString(text, c.name+". "+debianLicenseNote(c.file))
	}
	return text
}
