package finalizer

import (
	"path/filepath"
	"regexp"

	"roundtable/internal/textfile"
)

var privateKey = regexp.MustCompile(`PVT_BLS_[\w-]+`)

// Proofs returns the proofs of possession of the keys in a home's File and in a template file, by public key. Proofs
// are not secret: regfinkey publishes them.
func Proofs(home, template string) map[string]string {
	proofs := map[string]string{}
	for _, path := range []string{filepath.Join(home, File), template} {
		text, _ := textfile.Read(path) // either may be missing
		for _, private := range privateKey.FindAllString(string(text), -1) {
			if key, err := ParseKey(private); err == nil {
				proofs[key.Public] = key.Proof
			}
		}
	}
	return proofs
}
