package redact

import "testing"

func TestMask(t *testing.T) {
	for given, want := range map[string]string{
		"https://user:secret@host:1/a?key=secret#secret": "https://host:1/a",
		"https://secret@host/":                           "https://host",
		"https://sec/ret@host":                           "***",
		"https://user:123?secret@host":                   "***",
		"secret@host":                                    "***",
		"unix:///run/keosd@test.sock":                    "unix:///run/keosd@test.sock",
		"https://user:sec/ret@host":                      "***",
		"https://user:sec?ret@host":                      "***",
		"user:secret@host":                               "***",
		"unix:///run/keosd.sock":                         "unix:///run/keosd.sock",
		"snapshot.bin":                                   "***",
		"https://user:secret":                            "***",
		"https:///user:secret@host":                      "***",
		"//user:secret@host/?to=a://b":                   "***",
		"https://host/a&key=secret":                      "https://host/***",
	} {
		if got := URL(given); got != want {
			t.Errorf("Mask(%q) = %q, want %q", given, got, want)
		}
	}
}

func TestLabelKeepsThePath(t *testing.T) {
	const given, want = "https://user:secret@host/nodeos@1.2.tar?by=a@b", "https://host/nodeos@1.2.tar"
	if got := URLLabel(given); got != want {
		t.Errorf("Label(%q) = %q, want %q", given, got, want)
	}
}
