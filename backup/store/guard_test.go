package store

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"roundtable/backup"
	"roundtable/backup/backuptest"
	"roundtable/test/fakes"
)

// TestWithoutConditions runs the suite on buckets that refuse If-None-Match: Alibaba's have a header of their own,
// Backblaze's have versions.
func TestWithoutConditions(t *testing.T) {
	for name, mock := range map[string]func() *s3Mock{
		"a header of its own": func() *s3Mock { return &s3Mock{header: true} },
		"versions":            func() *s3Mock { return &s3Mock{versioned: true} },
	} {
		t.Run(name, func(t *testing.T) {
			backuptest.StoreSuite(t, func(t *testing.T) backup.Store { return open(t, mock().url(t, "kept/at"), Options{}) })
		})
	}
}

// TestCheckWithoutConditions also covers buckets that accept If-None-Match and ignore it, and those whose versions void
// their own header.
func TestCheckWithoutConditions(t *testing.T) {
	for name, c := range map[string]struct {
		mock  *s3Mock
		query string
	}{
		"a header of its own":        {&s3Mock{header: true}, ""},
		"versions":                   {&s3Mock{versioned: true}, ""},
		"versions void the header":   {&s3Mock{versioned: true, header: true}, ""},
		"versions, and no header":    {&s3Mock{versioned: true, strict: true}, ""},
		"ignored, and told about it": {&s3Mock{versioned: true, ignores: true}, "&conditional_writes=false"},
	} {
		t.Run(name, func(t *testing.T) {
			if err := open(t, c.mock.url(t, "kept")+c.query, noRetries).Check(t.Context()); err != nil {
				t.Error(err)
			}
			for name, versions := range c.mock.objects {
				if !versions[len(versions)-1].deleted {
					t.Errorf("%s is left", name)
				}
			}
		})
	}
	expectProblem(t, open(t, (&s3Mock{versioned: true, ignores: true}).url(t, "kept"), noRetries).Check(t.Context()), Replaces)
}

// TestUnguarded: a bucket without any guard is not written to.
func TestUnguarded(t *testing.T) {
	mock := &s3Mock{}
	b := open(t, mock.url(t, "kept"), noRetries)
	err := b.Put(t.Context(), "config", []byte("x"))
	expectProblem(t, err, Replaces)
	if !strings.Contains(Hint(err), "versioning") {
		t.Error(Hint(err))
	}
	if len(mock.objects) > 0 {
		t.Errorf("left: %v", mock.objects)
	}
}

// TestLateVersion: a writer that saw no object, but writes after another writer did, withdraws its version.
func TestLateVersion(t *testing.T) {
	mock := &s3Mock{versioned: true}
	raw := mock.url(t, "kept")
	late, other := open(t, raw, Options{}), open(t, raw, noRetries)
	for _, b := range []*Bucket{late, other} { // each finds out first that there are no conditions
		if err := b.Put(t.Context(), "packs/"+fmt.Sprintf("%p", b), nil); err != nil {
			t.Fatal(err)
		}
	}
	var once atomic.Bool
	mock.before = func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut && once.CompareAndSwap(false, true) {
			if err := other.Put(t.Context(), "format", []byte("other")); err != nil {
				t.Error(err)
			}
		}
		return false
	}
	if err := late.Put(t.Context(), "format", []byte("late")); !errors.Is(err, backup.ErrExists) {
		t.Errorf("the late one: %v", err)
	}
	if got, err := late.Get(t.Context(), "format"); err != nil || string(got) != "other" {
		t.Errorf("%q %v", got, err)
	}
	if n := len(mock.objects["format"]); n != 1 {
		t.Errorf("%d versions are left", n)
	}
}

// TestLeftVersions: writers that were interrupted before comparing versions leave theirs behind. The oldest version
// wins.
func TestLeftVersions(t *testing.T) {
	mock := &s3Mock{versioned: true}
	b := open(t, mock.url(t, "kept"), noRetries)
	if err := b.Put(t.Context(), "packs/first", nil); err != nil { // finds out that there are no conditions
		t.Fatal(err)
	}
	bucket := b.driver.(*cloud).remote.(*s3Bucket)
	for _, body := range []string{"oldest", "newer", "newest"} {
		if _, err := bucket.put(t.Context(), "format", []byte(body), byVersion); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.Put(t.Context(), "format", []byte("late")); !errors.Is(err, backup.ErrExists) {
		t.Error(err)
	}
	if got, err := b.Get(t.Context(), "format"); err != nil || string(got) != "oldest" {
		t.Errorf("%q %v", got, err)
	}
	if n := len(mock.objects["format"]); n != 1 {
		t.Errorf("%d versions are left", n)
	}
}

// TestVersionAlreadyGone: two writers may delete the same version, and some stores answer the second one with an error.
func TestVersionAlreadyGone(t *testing.T) {
	for _, gone := range []bool{true, false} {
		mock := &s3Mock{versioned: true}
		b := open(t, mock.url(t, "kept"), noRetries)
		if err := b.Put(t.Context(), "packs/first", nil); err != nil { // finds out that there are no conditions
			t.Fatal(err)
		}
		bucket := b.driver.(*cloud).remote.(*s3Bucket)
		for _, body := range []string{"oldest", "newer"} {
			if _, err := bucket.put(t.Context(), "format", []byte(body), byVersion); err != nil {
				t.Fatal(err)
			}
		}
		var once atomic.Bool
		mock.before = func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodDelete || !once.CompareAndSwap(false, true) {
				return false
			}
			if gone {
				if err := bucket.eraseVersion(t.Context(), "format", r.URL.Query().Get("versionId")); err != nil {
					t.Error(err)
				}
			}
			s3Refuse(w, http.StatusBadRequest, "InvalidArgument")
			return true
		}
		if err := b.Put(t.Context(), "format", []byte("late")); err == nil || errors.Is(err, backup.ErrExists) != gone {
			t.Errorf("gone: %v: %v", gone, err)
		}
	}
}

// TestTwoWriters: two processes create the same repository and backup concurrently, on buckets without conditional
// writes. The result is one intact backup.
func TestTwoWriters(t *testing.T) {
	source := t.TempDir()
	for i := range 5 {
		writeFile(t, filepath.Join(source, fmt.Sprintf("file-%d", i)), strings.Repeat(fmt.Sprint(i), 100_000))
	}
	for name, mock := range map[string]*s3Mock{"a header of its own": {header: true}, "versions": {versioned: true}} {
		t.Run(name, func(t *testing.T) {
			raw := mock.url(t, "kept")
			var writers sync.WaitGroup
			for range 2 {
				writers.Go(func() {
					r, err := backup.Open(t.Context(), open(t, raw, Options{}), backup.Options{Create: true, PackBytes: 1 << 10})
					if err != nil {
						t.Error(err)
						return
					}
					if _, err := r.Backup(t.Context(), "one", backup.Source{Dir: source}, nil); err != nil {
						t.Error(err)
					}
				})
			}
			writers.Wait()
			r, err := backup.Open(t.Context(), open(t, raw, Options{}), backup.Options{})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := r.Commit(t.Context(), "one"); err != nil {
				t.Fatal(err)
			}
			if err := r.Verify(t.Context(), "one", nil); err != nil {
				t.Error(err)
			}
			if _, err := r.Sweep(t.Context(), backup.Keep{Keep: []string{"one"}}, nil); err != nil {
				t.Error(err)
			}
			to := filepath.Join(t.TempDir(), "to")
			if _, err := r.Restore(t.Context(), "one", to, nil); err != nil {
				t.Fatal(err)
			}
			if got, err := os.ReadFile(filepath.Join(to, "file-4")); err != nil || string(got) != strings.Repeat("4", 100_000) {
				t.Errorf("%d bytes %v", len(got), err)
			}
		})
	}
}

// TestVersionsOnServer uses a real server with versions, and a proxy that refuses conditions as Backblaze does.
func TestVersionsOnServer(t *testing.T) {
	server := fakes.S3Versioned(t)
	makeBucket(t, server, "kept", "")
	enableVersions(t, server, "kept")
	to, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(to); r.Out.Host = r.In.Host /* it is signed */ }}
	var oneRequest sync.Mutex
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.Header.Get("If-None-Match") != "" {
			s3Refuse(w, http.StatusNotImplemented, "NotImplemented")
			return
		}
		// Each S3 request is atomic, but versitygw deletes a version in several steps, without a lock. Writers still
		// interleave between requests.
		if r.Method == http.MethodPut || r.Method == http.MethodDelete || r.URL.Query().Has("versions") {
			oneRequest.Lock()
			defer oneRequest.Unlock()
		}
		forward.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	server.URL = proxy.URL
	var count atomic.Int32
	backuptest.StoreSuite(t, func(t *testing.T) backup.Store {
		return open(t, s3URL(server, fmt.Sprintf("kept/at/%d", count.Add(1))), Options{Env: rootOf()})
	})
	if err := open(t, s3URL(server, "kept"), Options{Env: rootOf()}).Check(t.Context()); err != nil {
		t.Error(err)
	}
}
