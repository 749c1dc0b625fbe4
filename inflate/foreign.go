package inflate

import (
	"bytes"
	"strconv"
	"strings"
)

// unsupportedFormats lists the magic numbers of archive and compression formats that Open does not support.
var unsupportedFormats = []struct{ magic, name string }{
	{"\x04\x22\x4d\x18", "lz4"},
	{"\x02\x21\x4c\x18", "lz4"},
	{"PK\x03\x04", "zip"},
	{"PK\x05\x06", "zip"},
	{"PK\x07\x08", "zip"},
	{"7z\xbc\xaf\x27\x1c", "7z"},
	{"Rar!\x1a\x07", "rar"},
	{"LZIP", "lzip"},
	{"LRZI", "lrzip"},
	{"\x89LZO\x00", "lzop"},
	{"\x5d\x00\x00", "lzma"},
	{"\x1f\x9d", "compress (.Z)"},
	{"BZ3v1", "bzip3"},
	{"\xff\x06\x00\x00sNaPpY", "snappy"},
	{"\xff\x06\x00\x00S2sTwO", "s2"},
	{"07070", "cpio"},
	{"hsqs", "squashfs"},
	{"age-encryption.org/", "age"},
}

// Foreign identifies an unsupported archive or compression format by a file's first bytes. It returns "" for anything
// else.
func Foreign(head []byte) string {
	for _, f := range unsupportedFormats {
		if bytes.HasPrefix(head, []byte(f.magic)) && Format(head) == "" {
			return f.name
		}
	}
	return ""
}

// tarBlock is the size of a tar header.
const tarBlock = 512

// isTar recognizes a header by its magic or, since the v7 format has none, by its checksum.
func isTar(head []byte) bool {
	if len(head) >= Head && string(head[257:Head]) == "ustar" {
		return true
	}
	if len(head) < tarBlock {
		return false
	}
	const from, to = 148, 156 // the checksum field, summed as spaces
	sum := int64(' ' * (to - from))
	for i, b := range head[:tarBlock] {
		if i < from || i >= to {
			sum += int64(b)
		}
	}
	want, err := strconv.ParseInt(strings.Trim(string(head[from:to]), " \x00"), 8, 64)
	return err == nil && want == sum
}
