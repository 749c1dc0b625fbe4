package setup

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"filippo.io/age"
	"github.com/pelletier/go-toml/v2"

	"roundtable/internal/antelope/snapshotfile"
	"roundtable/internal/lib/hint"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/textfile"
)

// checkReplacement refuses to replace the file at path by next, unless next is of the same kind. It goes by what the
// present file is, so it knows nothing of config.toml and never prevents a repair. Errors quote neither file, since
// both may be secret.
func checkReplacement(path, next string) error {
	problem := replacementProblem(path, next)
	if problem == "" {
		return nil
	}
	return hint.With(fmt.Errorf("%s was not replaced: the new file %s", path, problem),
		"check the file or the input that you gave; if it is right, move the present file aside first")
}

func replacementProblem(path, next string) string {
	if filepath.Base(path) == SnapshotFile {
		if err := checkSnapshotFormat(next); err != nil && checkSnapshotFormat(path) == nil {
			message, _ := hint.Split(err)
			return "is not a chain snapshot: " + message
		}
	}
	before, err := readStart(path)
	if err != nil {
		return ""
	}
	after, err := readStart(next)
	if err != nil {
		return "cannot be read"
	}
	for _, kind := range fileKinds {
		applies := kind.extension == "" || kind.extension == filepath.Ext(path)
		if applies && kind.matches(before) && !kind.matches(after) {
			return kind.problem
		}
	}
	return ""
}

// fileKinds lists what a file in a home can be recognized as.
var fileKinds = []struct {
	extension string // "": any
	problem   string // of a file that does not match
	matches   func(text []byte) bool
}{
	{"", "is empty", func(text []byte) bool { return len(bytes.TrimSpace(text)) > 0 }},
	{"", "is not a list of private keys", func(text []byte) bool {
		_, err := gate.ParseKeys(text)
		return err == nil
	}},
	{"", "has no key for backups", func(text []byte) bool {
		_, err := age.ParseIdentities(bytes.NewReader(withoutIndentation(text)))
		return err == nil
	}},
	{"", "has no PEM block", func(text []byte) bool {
		block, _ := pem.Decode(withoutIndentation(text))
		return block != nil
	}},
	{".toml", "is not valid TOML", func(text []byte) bool { return toml.Unmarshal(text, new(map[string]any)) == nil }},
	{".json", "is not valid JSON", json.Valid},
	{".ini", "is not a config.ini", func(text []byte) bool {
		_, err := node.ParseINI(string(text))
		return err == nil
	}},
}

// withoutIndentation trims each line, as pasted text may need.
func withoutIndentation(text []byte) (trimmed []byte) {
	for line := range bytes.Lines(text) {
		trimmed = append(trimmed, bytes.TrimSpace(line)...)
		trimmed = append(trimmed, '\n')
	}
	return trimmed
}

// maxCheckedSize is more than any file of keys or settings has.
const maxCheckedSize = 4 << 20

// readStart returns the text at the start of a file, which may be huge.
func readStart(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	start, err := io.ReadAll(io.LimitReader(file, maxCheckedSize))
	if text, decodeErr := textfile.Decode(start); decodeErr == nil {
		return text, err
	}
	return start, err
}

func checkSnapshotFormat(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	content, err := snapshotfile.Decompress(file)
	if err != nil {
		return err
	}
	defer content.Close()
	return snapshotfile.CheckFormat(content.Head)
}
