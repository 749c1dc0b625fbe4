package nodeargs

import "testing"

func TestPublicINIShowsOnlyHarmlessValues(t *testing.T) {
	const key = "5HpHagT65TZzG1PH3CSu63k8DbpvD8s5ip4nEB3kEsreAnchuDf"
	for line, want := range map[string]string{
		"max-clients = 25 # the password is swordfish":   "max-clients = 25",
		"actor-blacklist = frozena":                      "actor-blacklist = frozena",
		"blocks-dir = /srv/blocks":                       "blocks-dir = /srv/blocks",
		"kafka-tls = true":                               "kafka-tls = true",
		"kafka-sasl-password = swordfish":                "kafka-sasl-password = ***",
		"kafka-sasl-password = 481516":                   "kafka-sasl-password = ***",
		"agent-name = anything":                          "agent-name = ***",
		"p2p-peer-address = bob:swordfish@peer.org:9876": "p2p-peer-address = ***",
		"peer-key = " + key:                              "peer-key = ***",
		"https://bob:swordfish@db.org/?tls=true":         "***",
	} {
		settings, err := ParseINI(line)
		if got := PublicINI(settings); err != nil || got != want+"\n" {
			t.Errorf("%s: got %q, %v; want %q", line, got, err, want)
		}
	}
}
