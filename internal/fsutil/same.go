package fsutil

import "os"

// SameFile reports whether two paths refer to the same existing file. On error it returns false, so that only true is
// evidence.
func SameFile(a, b string) bool {
	first, err1 := os.Stat(a)
	second, err2 := os.Stat(b)
	return err1 == nil && err2 == nil && os.SameFile(first, second)
}
