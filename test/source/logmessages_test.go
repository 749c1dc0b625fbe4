package source

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"roundtable/test/kit"
)

// Operators' filters and alerts match the log messages that the manual lists, so each must be one of the program's.
func TestDocumentedLogMessagesExist(t *testing.T) {
	source := productSource(t)
	messages := documentedLogMessages(t)
	if len(messages) < 100 {
		t.Fatalf("got %d messages from the manual, want at least 100", len(messages))
	}
	for _, message := range messages {
		// The message of a cluster event is its kind, with a space for the dot. An alarm's kind ends in its name.
		kind := strings.ReplaceAll(strings.TrimPrefix(message, "alarm "), " ", ".")
		if !strings.Contains(source, strconv.Quote(message)) && !strings.Contains(source, strconv.Quote(kind)) {
			t.Errorf("the program no longer logs %q: restore that wording", message)
		}
	}
}

// documentedLogMessages returns the first column of the reference's table of messages.
func documentedLogMessages(t *testing.T) (messages []string) {
	t.Helper()
	_, table, _ := strings.Cut(kit.ReadFile(t, "../../docs/reference/log.md"), "| `msg` | level | meaning |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	code := regexp.MustCompile("`([^`]+)`")
	for row := range strings.Lines(table) {
		cell, _, _ := strings.Cut(strings.TrimPrefix(row, "|"), "|")
		for _, match := range code.FindAllStringSubmatch(cell, -1) {
			messages = append(messages, match[1])
		}
	}
	return messages
}

// productSource returns the text of all Go files but the tests.
func productSource(t *testing.T) string {
	t.Helper()
	var source strings.Builder
	err := filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		code, err := os.ReadFile(path)
		source.Write(code)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return source.String()
}
