package inflate

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"

	"roundtable/internal/hint"
)

// A file in an archive that nobody uses may be the one that mattered, so such an archive is refused, unless the file is
// junk. All archives share the rules in this file, whether they hold a node's data, a chain snapshot or nodeos.

var (
	junkFolder = regexp.MustCompile(`(^|/)(lost\+found|__MACOSX)/`)
	junkName   = regexp.MustCompile(
		`(?i)(^|/)(\.|readme|licen[cs]e|notice|copy(right|ing)|changelog|checksum|(md5|sha\d*)sum)[^/]*$`)
	junkEnding = regexp.MustCompile(`(?i)\.(txt|md|html|json|asc|sig|minisig|(md5|sha\d*)(sum)?)$`)
)

// IsJunk reports whether a path in an archive names a file that may be passed over: notes, metadata, checksums,
// signatures, hidden files, and what file systems add.
func IsJunk(path string) bool {
	return junkFolder.MatchString(path) || junkName.MatchString(path) || junkEnding.MatchString(path)
}

// ReadTrailer reads what follows the last entry of a .tar: blocks of zeros, and the checksum of the compressed data.
// Anything else is an error, because it may be a second archive.
func ReadTrailer(r io.Reader) error {
	const largestRecord = 64 << 20 // tar --blocking-factor
	buffer := make([]byte, 64<<10)
	for total := 0; ; {
		n, err := r.Read(buffer)
		total += n
		switch {
		case total > largestRecord || len(bytes.TrimLeft(buffer[:n], "\x00")) > 0:
			return hint.New("there is data after the end of the archive",
				"if several archives were joined, pack their files into one")
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("it cannot be read: %w", err)
		}
	}
}
