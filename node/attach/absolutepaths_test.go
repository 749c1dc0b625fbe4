package attach

import (
	"os"
	"strings"
	"testing"
)

func TestRelativePathsAreFoundInQuotesButNotInText(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	must(t, os.WriteFile("start.sh", nil, 0o600), os.WriteFile("my start.sh", nil, 0o600))
	for line, want := range map[string]string{
		`"./my start.sh" &`:                       `'DIR/my start.sh' &`,
		`true;./start.sh`:                         `true;DIR/start.sh`,
		`su bp -c './start.sh -v'`:                `su bp -c 'DIR/start.sh -v'`,
		`sh -c "./start.sh $(cat start.sh)"`:      `sh -c "DIR/start.sh $(cat DIR/start.sh)"`,
		`echo "see ./start.sh" # ./start.sh`:      `echo "see ./start.sh" # ./start.sh`,
		`echo "no cd here" && sh ./start.sh`:      `echo "no cd here" && sh DIR/start.sh`,
		`cd; ./start.sh`:                          `cd; ./start.sh`,
		"sh \\\r\n  start.sh -v\r\nsh start.sh\n": "sh \\\r\n  DIR/start.sh -v\r\nsh DIR/start.sh\n",
	} {
		if got := strings.ReplaceAll(withAbsolutePaths(line), dir, "DIR"); got != want {
			t.Errorf("%q became %q, want %q", line, got, want)
		}
	}
}
