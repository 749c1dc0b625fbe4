package main

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/doctor"
)

func newReaderPatient(t *testing.T) *patient {
	p := newPatient(t)
	p.edit("\n[manager]\n", "\n[manager]\nreader = true\n")
	return p
}

func TestDoctorChecksAReadersFolder(t *testing.T) {
	p := newReaderPatient(t)
	p.expect(doctor.OK, "reader store", "will be created")
	if _, err := os.Stat(filepath.Join(p.home, "reader")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("doctor created the reader's folder: %v", err)
	}

	dir := filepath.Join(t.TempDir(), "blocks")
	p.add("[reader]\nstore = \"file://" + dir + "\"")
	p.expect(doctor.Failed, "reader store", dir)
	must(t, os.Mkdir(dir, 0o700))
	p.expect(doctor.OK, "reader store", "can be listed")
	p.host.Access = func(path string, _ uint32) error { return map[string]error{dir: syscall.EACCES}[path] }
	p.expect(doctor.Failed, "permissions", dir)
}

func TestDoctorChecksTheBucketOfARunningReader(t *testing.T) {
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("doctor sent %s %s", r.Method, r.URL)
		}
		http.Error(w, "<Error><Code>InvalidAccessKeyId</Code></Error>", http.StatusForbidden)
	}))
	defer s3.Close()
	p := newReaderPatient(t)
	p.write("store.env", "AWS_ACCESS_KEY_ID=revoked\nAWS_SECRET_ACCESS_KEY=not-a-secret\n")
	p.add("[reader]\nenv_file = \"store.env\"\nstore = \"s3://blocks?region=test&endpoint=" + s3.URL + "\"")
	p.run(func(*wire.Overview) {})
	p.expect(doctor.Failed, "reader store", "InvalidAccessKeyId")
}

func TestDoctorChecksThatPruningFreesSpace(t *testing.T) {
	for _, c := range []struct {
		status int
		rules  string
		want   doctor.Status
		detail string
	}{
		{http.StatusNotFound, "<Error><Code>NoSuchLifecycleConfiguration</Code></Error>", doctor.Warning, "nothing"},
		{http.StatusForbidden, "<Error><Code>AccessDenied</Code></Error>", doctor.Unknown, "s3:GetLifecycle"},
		{http.StatusOK, "<Rules><Rule><Status>Enabled</Status><Prefix>one-blocks/</Prefix>" +
			"<NoncurrentVersionExpiration><NoncurrentDays>3</NoncurrentDays></NoncurrentVersionExpiration>" +
			"</Rule></Rules>", doctor.OK, "3-day"},
	} {
		t.Run(string(c.want), func(t *testing.T) {
			s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.Method != http.MethodGet:
					t.Errorf("doctor sent %s %s, want only GET", r.Method, r.URL)
				case r.URL.Query().Has("lifecycle"):
					http.Error(w, c.rules, c.status)
				case r.URL.Query().Has("versioning"):
					_, _ = io.WriteString(w, "<Versioning><Status>Enabled</Status></Versioning>")
				}
			}))
			defer s3.Close()
			p := newReaderPatient(t)
			p.add("[reader]\none_blocks = true\nprune_one_blocks = true\n" +
				"store = \"s3://blocks?region=test&anonymous=true&endpoint=" + s3.URL + "\"")
			p.expect(c.want, "deletion", c.detail)
			if r := (doctor.Report{Checks: []doctor.Check{{Name: "deletion", Status: c.want}}}); r.Fails(true) {
				t.Error("doctor --strict fails, want success for a bucket that works")
			}
		})
	}
}
