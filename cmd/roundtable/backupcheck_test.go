package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"roundtable/api/wire"
	"roundtable/chain/nodefiles"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/exit"
)

// bucketWithRule serves an empty S3 bucket without versioning that has one lifecycle rule, and returns its URL.
func bucketWithRule(t *testing.T, action string) string {
	var mu sync.Mutex
	objects := map[string][]byte{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		name := strings.TrimPrefix(r.URL.Path, "/bucket/")
		body, exists := objects[name]
		switch q := r.URL.Query(); {
		case q.Has("lifecycle"):
			fmt.Fprintf(w, "<Rules><Rule><ID>tidy</ID><Status>Enabled</Status>%s</Rule></Rules>", action)
		case q.Has("versioning"):
			fmt.Fprint(w, "<Versioning/>")
		case q.Has("list-type"):
			fmt.Fprint(w, "<Result>")
			for name, body := range objects {
				if strings.HasPrefix(name, q.Get("prefix")) {
					fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", name, len(body))
				}
			}
			fmt.Fprint(w, "</Result>")
		case r.Method == http.MethodPut && exists:
			http.Error(w, "<Error><Code>PreconditionFailed</Code></Error>", http.StatusPreconditionFailed)
		case r.Method == http.MethodPut:
			objects[name], _ = io.ReadAll(r.Body)
		case r.Method == http.MethodDelete:
			delete(objects, name)
		case exists:
			_, _ = w.Write(body)
		default:
			http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
		}
	}))
	t.Cleanup(server.Close)
	return "s3://bucket?region=test&anonymous=true&endpoint=" + server.URL
}

const expireAll = "<Expiration><Days>7</Days></Expiration>"

func TestChecksFailForARuleThatDestroysBackups(t *testing.T) {
	for action, destroys := range map[string]bool{
		expireAll: true,
		"<Transition><Days>7</Days><StorageClass>GLACIER</StorageClass></Transition>":                   true,
		"<Prefix>logs/</Prefix>" + expireAll:                                                            false,
		"<NoncurrentVersionExpiration><NoncurrentDays>3</NoncurrentDays></NoncurrentVersionExpiration>": false,
	} {
		p := newPatient(t)
		p.add(fmt.Sprintf("[backup.repositories.far]\nurl = %q", bucketWithRule(t, action)))
		code, out, errs := command("backup", "check", "--home", p.home)
		if failed := code == exit.Failed; failed != destroys || strings.Contains(out, `"tidy"`) != destroys {
			t.Errorf("%s: backup check ended with %d: %s%s", action, code, out, errs)
		}
		if r := p.examine(); r.Fails(false) != destroys {
			t.Errorf("%s: doctor says:\n%s", action, printed(r, false))
		}
	}
}

func TestDoctorFailsForARuleThatDestroysWhatItOnlyReads(t *testing.T) {
	p := newReaderPatient(t)
	url := bucketWithRule(t, expireAll)
	p.add(fmt.Sprintf("[reader]\nstore = %q\n[backup.repositories.theirs]\nread_only = true\nurl = %[1]q", url))
	p.expect(doctor.Failed, "deletion", "reader store: lifecycle rule")
	p.expect(doctor.Failed, "deletion", "theirs: lifecycle rule")
}

// backupCheck runs backup check with the patient's systemd and mounts.
func (p *patient) backupCheck() (code int, output string) {
	var out strings.Builder
	code = run([]string{"backup", "check", "--home", p.home}, machine{
		stdout: &out, stderr: &out, getenv: os.Getenv, socket: "/nowhere", host: &p.host,
	})
	return code, out.String()
}

func TestChecksFailForAFolderThatTheServiceCannotWrite(t *testing.T) {
	// mountReadOnly lets the running manager have a folder read-only.
	mountReadOnly := func(p *patient, dir string) {
		own, err := nodefiles.ReadMounts(nodefiles.OwnMountInfo)
		must(p.t, err)
		m, _ := own.Of(nodefiles.Resolve(dir))
		line := fmt.Sprintf("2 1 %s / %s ro,relatime - ext4 disk rw\n", m.Device, nodefiles.Resolve(dir))
		added, err := nodefiles.ReadMounts(p.write("mountinfo", line))
		must(p.t, err)
		p.host.ServerMounts = func(context.Context, string) (nodefiles.Mounts, error) {
			return slices.Concat(own, added), nil
		}
	}
	allow := func(p *patient, dirs ...string) {
		p.service("ProtectSystem=strict\nReadWritePaths=-" + strings.Join(dirs, " -"))
	}
	for name, c := range map[string]struct {
		prepare func(p *patient, dir string)
		want    string // "" if the checks pass
	}{
		"allowed":           {func(p *patient, dir string) { allow(p, p.home, dir) }, ""},
		"a running manager": {func(p *patient, _ string) { p.run(func(*wire.Overview) {}) }, ""},
		"not allowed":       {func(p *patient, _ string) { allow(p, p.home) }, "may not write to"},
		"not restarted since it was allowed": {func(p *patient, dir string) {
			allow(p, p.home, dir)
			mountReadOnly(p, dir)
		}, "systemctl restart roundtable"},
		"confined without systemd": {mountReadOnly, "read-only for the running manager"},
		"the scratch folder": {func(p *patient, dir string) {
			p.add("[backup]\nscratch = \"/srv/rt-test\"")
			allow(p, p.home, dir)
		}, "may not write to /srv/rt-test"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPatient(t)
			dir := filepath.Join(filepath.Dir(p.home), "backups")
			must(t, os.Mkdir(dir, 0o700))
			p.add("[backup.repositories.share]\nurl = \"file://" + dir + "\"")
			c.prepare(p, dir)
			code, out := p.backupCheck()
			if passed := code == exit.OK; passed != (c.want == "") || !strings.Contains(out, c.want) ||
				strings.Contains(out, "not checked") {
				t.Errorf("backup check ended with %d, want %q in: %s", code, c.want, out)
			}
			if c.want != "" {
				p.expect(doctor.Failed, "service", c.want)
			}
		})
	}
}

func TestChecksFailForAScratchFolderOfAnotherUser(t *testing.T) {
	p := newPatient(t)
	scratch := t.TempDir()
	p.add(fmt.Sprintf("[backup]\nscratch = %q\n[backup.repositories.share]\nurl = %q", scratch, "file://"+t.TempDir()))
	if code, out := p.backupCheck(); code != exit.OK {
		t.Errorf("with a writable folder, backup check ended with %d: %s", code, out)
	}
	p.host.Access = func(path string, _ uint32) error { return map[string]error{scratch: syscall.EACCES}[path] }
	if code, out := p.backupCheck(); code != exit.Failed || !strings.Contains(out, "cannot write to "+scratch) {
		t.Errorf("backup check ended with %d: %s", code, out)
	}
	p.expect(doctor.Failed, "permissions", scratch)
}
