package store

import (
	"cmp"
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"

	"roundtable/internal/textfile"
	"roundtable/test/kit"
)

func TestPathsInACredentialsFile(t *testing.T) {
	dir, service := t.TempDir(), t.TempDir()
	beside := kit.WriteFile(t, filepath.Join(dir, "key.json"), "{}")
	kit.WriteFile(t, filepath.Join(service, "in-use.json"), "{}")
	t.Chdir(service)
	for line, want := range map[string]string{
		googleKeyFile + "=key.json":    googleKeyFile + "=" + beside,
		googleKeyFile + "=in-use.json": googleKeyFile + "=in-use.json",
		googleKeyFile + "=pasted":      googleKeyFile + "=pasted",
		"AWS_PROFILE=key.json":         "AWS_PROFILE=key.json",
	} {
		got, err := ReadEnv(kit.WriteFile(t, filepath.Join(dir, "store.env"), line))
		if err != nil || len(got) != 1 || got[0] != want {
			t.Errorf("%s: got %q and %v, want %s", line, got, err, want)
		}
	}
}

func TestAServiceAccountAsUsersSaveIt(t *testing.T) {
	for form, saved := range kit.AsSaved("{\n\"type\": \"service_account\"\n}\n") {
		got, err := readNamedFile(googleKeyFile, kit.WriteFile(t, filepath.Join(t.TempDir(), "key.json"), saved), textfile.ReadTidy)
		if err != nil || !json.Valid(got) {
			t.Errorf("%s: got %q and %v, want JSON", form, got, err)
		}
	}
}

func TestAPasswordAndAPathStayAsTheyAre(t *testing.T) {
	const text = "\u00a0“a”\u200bb"
	want := []string{"AZURE_CLIENT_CERTIFICATE_PASSWORD=" + text, "AWS_CONFIG_FILE=/" + text}
	env, _, err := parseEnv([]byte("AZURE_CLIENT_CERTIFICATE_PASSWORD='" + text + "'\nAWS_CONFIG_FILE='/" + text + "'"))
	if err = cmp.Or(err, CheckEnv(env)); err != nil || !slices.Equal(env, want) {
		t.Errorf("got %+q and %v, want %+q", env, err, want)
	}
}
