package relays

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// expectAnswer posts to a manager's socket, and checks the status and a part of the body.
func expectAnswer(t *testing.T, home, path string, status int, text string) {
	t.Helper()
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(home, "api.sock"))
	}
	client := http.Client{Timeout: patience, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://localhost"+path, nil)
	box.Must(t, err)
	resp, err := client.Do(req)
	box.Must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	box.Must(t, err)
	if resp.StatusCode != status || !strings.Contains(string(body), text) {
		t.Fatalf("POST %s: got %d %s, want %d with %q", path, resp.StatusCode, body, status, text)
	}
}

func TestNodeManagerCommandsOnARelayWithoutCover(t *testing.T) {
	t.Parallel()
	c := startChain(t)
	archive := c.addRelay("archive", nil, "", "enable-account-queries = true\n")
	archive.awaitHealth("synced")
	short := c.addRelay("short", archive, c.snapshot(), "")
	short.awaitHealth("synced")
	repository := fmt.Sprintf("[backup.repositories.main]\nurl = \"file://%s\"\n", kit.Mkdir(t, c.dir, "backups"))
	for _, r := range []*relay{archive, short} {
		box.EditConfig(t, &drill.Member{Home: r.home}, map[string]string{`\z`: repository})
		r.command("reload")
		r.awaitStatus("serving +archive, short")
	}

	expectAnswer(t, archive.home, "/v1/reload?accept_downtime=false", http.StatusConflict, "account queries")
	expectAnswer(t, archive.home, "/v1/reload?sync=true", http.StatusOK, "Success")
	expectAnswer(t, archive.home, "/v1/snapshot?sync=true", http.StatusOK, "done")

	shortBackup := regexp.MustCompile(`\d{8}-\d{6}-\w+`).FindString(archive.command("backup create --member short --wait"))
	expectAnswer(t, archive.home, "/v1/backup?sync=true", http.StatusOK, "done")
	expectAnswer(t, archive.home, "/v1/restore?sync=true", http.StatusOK, "done")
	oldBlock := func() error {
		return post(t.Context(), archive.http, "chain/get_block_info", `{"block_num":3}`, new(any))
	}
	box.Must(t, oldBlock())

	shorten := "/v1/restore?sync=true&backupName=" + shortBackup
	expectAnswer(t, archive.home, shorten, http.StatusConflict, "accept_history_loss")
	expectAnswer(t, archive.home, shorten+"&accept_history_loss=maybe", http.StatusBadRequest, "true or false")
	expectAnswer(t, archive.home, shorten+"&accept_history_loss=true", http.StatusOK, "done")
	if oldBlock() == nil {
		t.Error("got block 3, want the shorter log of the backup")
	}
}
