package setup

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"roundtable/test/kit"
)

const byteOrderMark = "\ufeff"

// Each bit is a habit of editors or of secret stores.
const (
	withByteOrderMark = 1 << iota
	withCRLF
	withTrailingSpaces
	withoutFinalNewline

	allHabits = 1<<iota - 1
)

var lineEnd = regexp.MustCompile(`(?m)[ \r]+$`)

// Tidy returns a text without a byte order mark, CRLF or trailing spaces, and with a final newline.
func Tidy(text string) string {
	text = strings.TrimPrefix(text, byteOrderMark)
	text = lineEnd.ReplaceAllString(text, "")
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return text
}

// AsSaved returns a text as the setup's user saves it at path. The file's name and its host select the habits, so
// the members' copies of a file differ, and a run repeats. Scripts and empty files stay as they are.
func AsSaved(path, text string) string {
	if !IsCustom() || text == "" || strings.HasPrefix(text, "#!") {
		return text
	}
	return withHabits(habitsOf(path), text)
}

// hostNumber matches the folder of a member or a machine, such as m2 or bp2.example.org.
var hostNumber = regexp.MustCompile(`\b(?:m|r|w|bp)(\d)\b`)

func habitsOf(path string) uint32 {
	editors := []uint32{withByteOrderMark | withCRLF, withTrailingSpaces | withoutFinalNewline, allHabits}
	turn := len(filepath.Base(path))
	if host := hostNumber.FindStringSubmatch(path); host != nil {
		turn += int(host[1][0])
	}
	return editors[turn%len(editors)]
}

func withHabits(habits uint32, text string) string {
	lines := strings.Split(strings.TrimRight(Tidy(text), "\n"), "\n")
	newline := "\n"
	if habits&withCRLF != 0 {
		newline = "\r\n"
	}
	if habits&withTrailingSpaces != 0 {
		for i := range lines {
			lines[i] += "  "
		}
	}
	text = strings.Join(lines, newline)
	if habits&withoutFinalNewline == 0 {
		text += newline
	}
	if habits&withByteOrderMark != 0 {
		text = byteOrderMark + text
	}
	return text
}

// Load returns the text of a user's file, for a test that edits or searches it.
func Load(t kit.TB, path string) string {
	t.Helper()
	text := kit.ReadFile(t, path)
	if IsCustom() {
		return Tidy(text)
	}
	return text
}

// Save writes a file as the setup's user does, and returns its path.
func Save(t kit.TB, path, text string) string {
	t.Helper()
	return kit.WriteFile(t, path, AsSaved(path, text))
}

// Resave saves the files that match the patterns again, as the setup's user does. A file that this would not change is
// not written, because other members may be reading it.
func Resave(t kit.TB, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		paths, err := filepath.Glob(pattern)
		must(t, err)
		for _, path := range paths {
			info, err := os.Stat(path)
			must(t, err)
			if !info.Mode().IsRegular() {
				continue
			}
			text := kit.ReadFile(t, path)
			if AsSaved(path, text) != text {
				Save(t, path, text)
			}
		}
	}
}

func must(t kit.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
