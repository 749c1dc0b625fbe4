package textfile

import (
	"errors"
	"testing"
)

func TestDecode(t *testing.T) {
	for name, c := range map[string]struct{ in, want string }{
		"plain":            {"a = \"ü\"\r\n", "a = \"ü\"\r\n"},
		"empty":            {"", ""},
		"UTF-8 with mark":  {"\xef\xbb\xbfa\n", "a\n"},
		"Notepad, Unicode": {"\xff\xfea\x00\xfc\x00\r\x00\n\x00", "aü\r\n"},
		"big endian":       {"\xfe\xff\x00a\xd8\x3d\xde\x00", "a😀"},
	} {
		if got, err := Decode([]byte(c.in)); err != nil || string(got) != c.want {
			t.Errorf("%s: %q %v", name, got, err)
		}
	}
	for name, in := range map[string]string{
		"UTF-16 without mark": "a\x00b\x00", "half a character": "\xff\xfea\x00b", "binary": "\x7fELF\x00",
	} {
		if got, err := Decode([]byte(in)); !errors.Is(err, ErrEncoding) {
			t.Errorf("%s: %q %v", name, got, err)
		}
	}
}
