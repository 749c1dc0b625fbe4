package setup

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"filippo.io/age"

	"roundtable/chain/nodeargs"
	"roundtable/chain/snapshotfile"
	"roundtable/internal/hint"
	"roundtable/internal/textfile"
	"roundtable/internal/tomlfile"
	"roundtable/node/gate"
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
		if !applies || kind.check(before) != nil {
			continue
		}
		if err := kind.check(after); err != nil {
			return err.Error()
		}
	}
	return ""
}

// fileKinds lists what a file in a home can be recognized as. The errors continue a sentence about the file.
var fileKinds = []struct {
	extension string // "": any
	check     func(text []byte) error
}{
	{"", func(text []byte) error { return problemUnless(len(bytes.TrimSpace(text)) > 0, "is empty", text) }},
	{"", func(text []byte) error {
		_, err := gate.ParseKeys(text)
		return problemUnless(err == nil, "is not a list of private keys", text)
	}},
	{"", func(text []byte) error {
		_, err := age.ParseIdentities(bytes.NewReader(textfile.Tidy(text)))
		return problemUnless(err == nil, "has no key for backups", text)
	}},
	{"", func(text []byte) error {
		block, _ := pem.Decode(textfile.Tidy(text))
		return problemUnless(block != nil, "has no PEM block", text)
	}},
	{".toml", func(text []byte) error {
		if err := tomlfile.Unmarshal(text, new(map[string]any)); err != nil {
			return fmt.Errorf("is not valid TOML: %w", err)
		}
		return nil
	}},
	{".json", func(text []byte) error { return problemUnless(json.Valid(text), "is not valid JSON", text) }},
	{".ini", func(text []byte) error {
		if _, err := nodeargs.ParseINI(string(text)); err != nil {
			return fmt.Errorf("is not a config.ini: %w", err)
		}
		return nil
	}},
	{".ini", func(text []byte) error {
		if err := nodeargs.CheckINI(string(text)); err != nil {
			return fmt.Errorf("has a wrong character: %w", err)
		}
		return nil
	}},
}

// problemUnless returns nil if a text matches its kind, and otherwise the problem with its likely cause.
func problemUnless(matches bool, problem string, text []byte) error {
	if matches {
		return nil
	}
	if _, err := textfile.Decode(text); err != nil {
		return fmt.Errorf("%s: %w", problem, err)
	}
	return textfile.Explain(errors.New(problem), string(text))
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
	text, _ := textfile.Decode(start) // any file may be put, and one that is not text matches no kind
	return text, err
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
