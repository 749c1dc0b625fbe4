package tomlfile

import "testing"

func TestACommentThatHidesALineIsFound(t *testing.T) {
	for text, hides := range map[string]bool{
		"# a\u2028B = 1":                     true,
		"A = 1 # a\u2029B = 1":               true,
		"[A] # a\u2028[B]":                   true,
		"A = [\n# a\n# b\u2028 1,\n2]":       true,
		"A = [1, # a\u2028 2,\n]":            true,
		"# a\u2028# b\u2028\nA = 1":          false,
		"A = '''\n# a\u2028B = 1\n''' # end": false,
	} {
		if err := CheckComments([]byte(text)); (err != nil) != hides {
			t.Errorf("%+q: got %v, want an error: %t", text, err, hides)
		}
	}
}
