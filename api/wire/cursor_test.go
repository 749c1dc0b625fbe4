package wire

import "testing"

func FuzzCursor(f *testing.F) {
	for _, s := range []string{"1.1", "0", "", ".", "18446744073709551616.1", "1.-1", "1.1.1", "1.\x00"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, ok := ParseCursor(text)
		if again, _ := ParseCursor(c.String()); ok && again != c {
			t.Fatalf("%q parses as %+v, which round-trips to %+v", text, c, again)
		}
	})
}
