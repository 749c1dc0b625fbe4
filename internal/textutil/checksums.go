package textutil

import (
	"regexp"
	"strings"
)

// This file reads SHA-256 checksums as the usual tools print them.

// Checksum is one checksum.
type Checksum struct {
	Sum  string // 64 hex digits, in lower case
	File string // with forward slashes; "" if the tool named none, or read its standard input
}

const (
	sumGroup  = `(?P<sum>[0-9a-fA-F]{64})`
	fileGroup = `(?P<file>.*)`
)

var (
	lineFormats = []*regexp.Regexp{
		regexp.MustCompile(`^\\?` + sumGroup + `(?:[ \t]+\*?` + fileGroup + `)?$`),            // sha256sum
		regexp.MustCompile(`^(?:SHA(?:2-)?256 ?)?\(` + fileGroup + `\) ?= ` + sumGroup + `$`), // BSD, openssl dgst
		regexp.MustCompile(`^SHA256[ \t]+` + sumGroup + `(?:[ \t]+` + fileGroup + `)?$`),      // Get-FileHash
		regexp.MustCompile(`^(?P<sum>(?:[0-9a-fA-F]{2} ){31}[0-9a-fA-F]{2})(?P<file>)$`),      // older certutil
	}
	// certutil names the file in the line before its checksum.
	certutilHeading = regexp.MustCompile(`(?i)^SHA256 hash of (?:file )?(.*):$`)
)

// ParseChecksums returns the checksums in a text. Other lines, such as comments and signatures, are skipped.
func ParseChecksums(text string) (entries []Checksum) {
	previous := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if entry, ok := parseLine(line, previous); ok {
			entries = append(entries, entry)
		}
		previous = line
	}
	return entries
}

func parseLine(line, previous string) (Checksum, bool) {
	for _, format := range lineFormats {
		match := format.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		file := match[format.SubexpIndex("file")]
		if heading := certutilHeading.FindStringSubmatch(previous); heading != nil && file == "" {
			file = heading[1]
		}
		if file == "-" || file == "stdin" || file == "/dev/stdin" {
			file = ""
		}
		sum := strings.ReplaceAll(match[format.SubexpIndex("sum")], " ", "")
		return Checksum{Sum: strings.ToLower(sum), File: strings.ReplaceAll(file, `\`, "/")}, true
	}
	return Checksum{}, false
}
