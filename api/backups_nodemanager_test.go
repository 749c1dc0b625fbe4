package api

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestSyncBackupCommandsReportTheOutcome(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t, func(c *Config) { c.Self = "b" })) // a standby
	post := func(path string, ends func()) (*http.Response, errorResponse) {
		t.Helper()
		before, ended := w.newest().ID, make(chan struct{})
		go func() {
			defer close(ended)
			for {
				_, changed := w.View()
				if w.newest().ID != before {
					break
				}
				select {
				case <-changed:
				case <-t.Context().Done():
					return
				}
			}
			ends()
		}()
		var a errorResponse
		resp := call(t, srv, http.MethodPost, path, "", &a)
		<-ended
		return resp, a
	}
	if resp, a := post("/v1/backup?sync=true", func() { w.completeBackup(t) }); resp.StatusCode != http.StatusOK {
		t.Errorf("%d %+v", resp.StatusCode, a)
	}
	if resp, a := post("/v1/restore?sync=true", func() {
		w.finish(t, fsm.Failed,
			"no room")
	}); resp.StatusCode != http.StatusInternalServerError || a.Error.Code != "operation.failed" {
		t.Errorf("%d %+v", resp.StatusCode, a)
	}
}

func TestRestoreSelectsNamedOrNewestBackup(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t))
	refused := func(path string, status int) {
		t.Helper()
		var a errorResponse
		if resp := call(t, srv, http.MethodPost, path, "", &a); resp.StatusCode != status || a.Error.Hint == "" {
			t.Errorf("%s: %d %+v", path, resp.StatusCode, a)
		}
	}
	restored := func(path, want string) {
		t.Helper()
		if resp := call(t, srv, http.MethodPost, path, "", nil); resp.StatusCode != http.StatusAccepted || w.newest().Task.Backup != want {
			t.Errorf("%s: %d %+v, want %s", path, resp.StatusCode, w.newest().Task, want)
		}
		if _, err := w.Cancel(context.WithoutCancel(t.Context()), w.newest().ID, ""); err != nil {
			t.Fatal(err)
		}
	}
	refused("/v1/restore", http.StatusNotFound)
	old, newest := w.backUp(t, fsm.CopiesData, "default"), w.backUp(t, fsm.CopiesData, "default")
	refused("/v1/snapshot_restore", http.StatusNotFound)
	refused("/v1/snapshot_restore?snapshotName="+old, http.StatusBadRequest)
	restored("/v1/restore", newest)
	restored("/v1/restore?backupName=latest", newest)
	restored("/v1/restore?backupName="+old, old)
	restored("/v1/restore?backupTag=default&forceVerify=true", newest)
	refused("/v1/restore?backupTag=weekly", http.StatusBadRequest)
	var page []wire.Backup
	if call(t, srv, http.MethodGet, "/v1/list_backups?offset=1&limit=1", "", &page); len(page) != 1 || page[0].ID != old {
		t.Errorf("the second page of one: %+v, want %s", page, old)
	}
	form := []string{"Content-Type", "application/x-www-form-urlencoded"}
	if resp := call(t, srv, http.MethodPost, "/v1/restore", "backupName=none", nil, form...); resp.StatusCode != http.StatusNotFound {
		t.Errorf("a form that names an unknown backup: %d", resp.StatusCode)
	}
	w.apply(t, fsm.ExpireBackup{ID: newest})
	restored("/v1/restore", old)
}

func TestRestoreSelectsABackupInARepositoryOfTheMember(t *testing.T) {
	w := newWorld(t)
	want := w.backUp(t, fsm.CopiesData, "default")
	w.backUp(t, fsm.CopiesData, "elsewhere")
	w.peer("a", func(p *health.Peer) { p.Report.Repositories = []string{"default"} })
	srv := listen(t, w.server(t))
	resp := call(t, srv, http.MethodPost, "/v1/restore", "", nil)
	if got := w.newest().Task; resp.StatusCode != http.StatusAccepted || got.Backup != want {
		t.Errorf("got %d and %+v, want a restore of %s", resp.StatusCode, got, want)
	}
	var m wire.Member
	call(t, srv, http.MethodGet, "/cluster/members/a", "", &m)
	if m.Backup == nil || len(m.Backup.Repositories) != 1 {
		t.Errorf("the member shows %+v, want one repository", m.Backup)
	}
}

// onHost sends a request through the manager's own socket, as root.
func (s *Server) onHost(method, path, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	got := httptest.NewRecorder()
	s.ServeHTTP(got, r.WithContext(context.WithValue(r.Context(), localUserKey{}, uint32(0))))
	return got
}

func TestFinalizerResetRequiresTheHost(t *testing.T) {
	w := newWorld(t)
	s, tokens := authServer(t, w)
	var resets []string
	fails := errors.New("the disk is full")
	s.cfg.ResetFinalizer = func() ([]string, error) {
		resets = append(resets, "reset")
		if len(resets) > 1 {
			return nil, fails
		}
		return []string{"PUB_BLS_x"}, nil
	}
	srv := listen(t, s)
	if resp := call(t, srv, http.MethodPost, "/v1/finalizer/reset", "", nil, "Authorization",
		"Bearer "+tokens[wire.Admin]); resp.StatusCode != http.StatusForbidden || len(resets) > 0 {
		t.Errorf("with a token: %d", resp.StatusCode)
	}
	if got := s.onHost(http.MethodPost, "/v1/finalizer/reset", ""); got.Code != http.StatusOK ||
		strings.TrimSpace(got.Body.String()) != `{"keys":["PUB_BLS_x"]}` {
		t.Errorf("on the host: %d %s", got.Code, got.Body)
	}
	if got := s.onHost(http.MethodPost, "/v1/finalizer/reset", ""); got.Code != http.StatusInternalServerError ||
		!slices.Equal(resets, []string{"reset", "reset"}) {
		t.Errorf("a full disk: %d %s", got.Code, got.Body)
	}
	s.cfg.ResetFinalizer = nil
	if got := s.onHost(http.MethodPost, "/v1/finalizer/reset", ""); got.Code != http.StatusConflict || !strings.Contains(got.Body.String(), "witness") {
		t.Errorf("a witness: %d %s", got.Code, got.Body)
	}
}
