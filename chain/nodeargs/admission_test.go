package nodeargs

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestDifferences(t *testing.T) {
	digest := func(args, answer string) []byte {
		d, err := AdmissionDigest(Parse(strings.Fields(args)).Settings(), func(string) (a AdmissionAnswer, err error) {
			err = json.Unmarshal([]byte(answer), &a)
			return a, err
		})
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	const lists = `{"actor_blacklist":["a","b"]}`
	for _, c := range []struct{ args, answer, want string }{
		{"--http-threads 9", `{"actor_blacklist":["b","a"]}`, ""},
		{"--p2p-accept-transactions 1", lists, ""},
		{"--p2p-accept-transactions off", lists, "p2p-accept-transactions"},
		{"--sender-bypass-whiteblacklist a", lists, "sender-bypass-whiteblacklist"},
		{"--actor-blacklist a --actor-blacklist b", `{"actor_blacklist":["a"]}`, "actor-blacklist"}, // changed at run time
	} {
		if got := strings.Join(AdmissionDifferences(digest("", lists), digest(c.args, c.answer)), " "); got != c.want {
			t.Errorf("%s with %s: %q, want %q", c.args, c.answer, got, c.want)
		}
	}
}
