package textutil

import (
	"slices"
	"strings"
	"testing"
)

func TestTheOutputOfEachTool(t *testing.T) {
	sum := strings.Repeat("ab", 32)
	spell := strings.NewReplacer("$sum", sum, "$SUM", strings.ToUpper(sum), "$pairs", strings.Repeat("ab ", 32))
	const done = "\r\nCertUtil: -hashfile command completed successfully.\r\n"
	for text, file := range map[string]string{
		"$sum":                       "",
		"$sum  dir/a b.deb\n":        "dir/a b.deb",
		"# a comment\n$sum *a.deb":   "a.deb",
		"$sum  -":                    "",
		"$sum *stdin":                "",
		"SHA256 (a.deb) = $sum":      "a.deb",
		"SHA256(a.deb)= $sum":        "a.deb",
		"SHA2-256(a (1).deb)= $sum":  "a (1).deb",
		"SHA2-256(stdin)= $sum":      "",
		"(stdin)= $sum":              "",
		`SHA256   $SUM   C:\x\a.deb`: "C:/x/a.deb",

		"SHA256 hash of a.deb:\r\n$sum" + done:        "a.deb",
		"SHA256 hash of file a.deb:\r\n$pairs" + done: "a.deb",
		"SHA256-Hash von a.deb:\r\n$sum" + done:       "",
		"SHA3-256(b.deb)= $sum\n$sum  a.deb":          "a.deb",
	} {
		if got, want := ParseChecksums(spell.Replace(text)), []Checksum{{sum, file}}; !slices.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}
