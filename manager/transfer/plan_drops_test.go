package transfer

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestAnImportListsWhatItDrops(t *testing.T) {
	source := newFullHome(t, "")
	target := newHome(t, withNode)
	if drops := target.importFrom(source).Drops; len(drops) > 0 {
		t.Errorf("a first import: got the drops %q, want none", drops)
	}
	source.put("config.toml", strings.Replace(source.read("config.toml"), "keep_within = \"30d\"\n", "", 1))
	target.put("s3.env", target.read("s3.env")+"\nAWS_SESSION_TOKEN=hunter2\n")
	want := []string{"config.toml: backup.repositories.main.keep_within = ***", "s3.env: AWS_SESSION_TOKEN = ***"}
	if diff := cmp.Diff(want, target.importFrom(source).Drops); diff != "" {
		t.Errorf("drops (-want +got):\n%s", diff)
	}
}
