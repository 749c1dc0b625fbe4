package nodeargs

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"roundtable/internal/textfile"
)

// nodeos' JSON parser refuses a byte order mark and UTF-16. This file hands it a user's genesis.json in a form that it
// reads, and never changes the user's file.

const (
	genesisOption   = "genesis-json"
	genesisCopyName = "genesis.decoded.json"
)

// WithReadableGenesis returns nodeos' arguments with a genesis that nodeos can read. If the file needs decoding, they
// name a copy in dir. A file that is missing or is not text is left for nodeos to report.
func WithReadableGenesis(args []string, dir string) ([]string, error) {
	line := Parse(args)
	text, differs := decoded(line.Value(genesisOption))
	if !differs {
		return args, nil
	}
	copyPath := filepath.Join(dir, genesisCopyName)
	if err := os.WriteFile(copyPath, text, 0o600); err != nil {
		return nil, fmt.Errorf("copy the genesis without its byte order mark: %w", err)
	}
	line = line.MapValues(func(name, value string) string {
		if name == genesisOption {
			return quoteIfNeeded(copyPath)
		}
		return value
	})
	return line.Args(), nil
}

// decoded returns the text of the file that the option's value names, and whether it differs from the file's bytes.
func decoded(value string) (text []byte, differs bool) {
	file, err := Path(value)
	if err != nil {
		return nil, false
	}
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil, false // reading a pipe would leave nothing for nodeos
	}
	content, err := textfile.ReadBytes(file)
	if err != nil {
		return nil, false
	}
	text, err = textfile.Decode(content)
	return text, err == nil && !bytes.Equal(text, content)
}

func quoteIfNeeded(path string) string {
	if _, err := Path(path); err != nil {
		return QuotePath(path)
	}
	return path
}
