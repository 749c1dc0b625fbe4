package store

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/backup"
	"roundtable/test/fakes"
)

// expectProblem checks an error's code, that it has a hint, and that it contains no secret.
func expectProblem(t *testing.T, err error, want Code) {
	t.Helper()
	if !errors.Is(err, want) || Hint(err) == "" {
		t.Errorf("%v (%s) is no %q (hint: %q)", err, CodeOf(err), string(want), Hint(err))
		return
	}
	for _, secret := range []string{fakes.S3RootSecret, "wrong-secret", "reader-secret", "writer-secret", "keeper-secret"} {
		if strings.Contains(fmt.Sprintf("%v %+v", err, err), secret) {
			t.Errorf("a secret is in it: %v", err)
		}
	}
}

// tryAllOperations performs each operation once, on an existing object and on missing ones.
func tryAllOperations(t *testing.T, b *Bucket) map[string]error {
	errs := map[string]error{"put": b.Put(t.Context(), "packs/new", make([]byte, 100_000)), "delete": b.Delete(t.Context(), "packs/there")}
	_, errs["get"] = b.Get(t.Context(), "packs/there")
	for _, err := range b.List(t.Context(), "packs/") {
		errs["list"] = errors.Join(errs["list"], err)
	}
	errs["check"] = b.Check(t.Context())
	return errs
}

func TestS3Refuses(t *testing.T) {
	reader, writer := fakes.S3User{Key: "reader", Secret: "reader-secret"}, fakes.S3User{Key: "writer", Secret: "writer-secret"}
	keeper := fakes.S3User{Key: "keeper", Secret: "keeper-secret"}
	server := fakes.S3(t, reader, writer, keeper)
	policy := func(bucket string) string {
		return fmt.Sprintf(`{"Version":"2012-10-17","Statement":[
			{"Effect":"Allow","Principal":{"AWS":["keeper"]},"Action":["s3:ListBucket"],"Resource":["arn:aws:s3:::%[1]s"]},
			{"Effect":"Allow","Principal":{"AWS":["keeper"]},"Action":["s3:PutObject","s3:GetObject","s3:DeleteObject"],"Resource":["arn:aws:s3:::%[1]s/roundtable/*"]},
			{"Effect":"Allow","Principal":{"AWS":["reader","writer"]},"Action":["s3:GetObject","s3:ListBucket"],"Resource":["arn:aws:s3:::%[1]s","arn:aws:s3:::%[1]s/*"]},
			{"Effect":"Allow","Principal":{"AWS":["writer"]},"Action":["s3:PutObject"],"Resource":["arn:aws:s3:::%[1]s/*"]}]}`, bucket)
	}
	makeBucket(t, server, "kept", policy("kept"))
	as := func(bucket, key, secret string) *Bucket {
		o := noRetries
		o.Env = envOf(key, secret)
		return open(t, s3URL(server, bucket), o)
	}
	if err := as("kept", fakes.S3RootKey, fakes.S3RootSecret).Put(t.Context(), "packs/there", []byte("x")); err != nil {
		t.Fatal(err)
	}
	t.Run("wrong secret", func(t *testing.T) {
		for _, err := range tryAllOperations(t, as("kept", fakes.S3RootKey, "wrong-secret")) {
			expectProblem(t, err, Credentials)
		}
	})
	t.Run("unknown key", func(t *testing.T) {
		for _, err := range tryAllOperations(t, as("kept", "nobody", "wrong-secret")) {
			expectProblem(t, err, Credentials)
		}
	})
	t.Run("no bucket", func(t *testing.T) {
		for _, err := range tryAllOperations(t, as("none", fakes.S3RootKey, fakes.S3RootSecret)) {
			expectProblem(t, err, NoBucket)
		}
	})
	t.Run("may only read", func(t *testing.T) {
		errs := tryAllOperations(t, as("kept", reader.Key, reader.Secret))
		for _, what := range []string{"put", "delete", "check"} {
			expectProblem(t, errs[what], Permission)
		}
		if errs["get"] != nil || errs["list"] != nil {
			t.Errorf("%v", errs)
		}
	})
	t.Run("has the rights of the manual", func(t *testing.T) {
		if err := as("kept/roundtable", keeper.Key, keeper.Secret).Check(t.Context()); err != nil {
			t.Error(err)
		}
	})
	t.Run("may not delete", func(t *testing.T) {
		errs := tryAllOperations(t, as("kept", writer.Key, writer.Secret))
		for _, what := range []string{"delete", "check"} {
			expectProblem(t, errs[what], Permission)
		}
		if !strings.Contains(Hint(errs["check"]), "delete") {
			t.Errorf("%v (%s)", errs["check"], Hint(errs["check"]))
		}
		if errs["put"] != nil || errs["get"] != nil {
			t.Errorf("%v", errs)
		}
	})
	t.Run("https to a server of http", func(t *testing.T) {
		o := noRetries
		o.Env = rootOf()
		for _, err := range tryAllOperations(t, open(t, strings.Replace(s3URL(server, "kept"), "http%3A", "https%3A", 1), o)) {
			expectProblem(t, err, TLS)
		}
	})
	t.Run("nobody answers", func(t *testing.T) {
		server.Kill()
		for _, err := range tryAllOperations(t, as("kept", fakes.S3RootKey, fakes.S3RootSecret)) {
			expectProblem(t, err, Unreachable)
		}
	})
}

// TestS3Clock uses a proxy that makes the server's clock appear half an hour ahead.
func TestS3Clock(t *testing.T) {
	server := fakes.S3(t)
	makeBucket(t, server, "kept", "")
	to, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	const ahead = 30 * time.Minute
	const form = "20060102T150405Z"
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(to)
			if at, err := time.Parse(form, r.In.Header.Get("X-Amz-Date")); err == nil {
				seen := at.Add(-ahead)
				r.Out.Header.Set("X-Amz-Date", seen.Format(form))
				day := func(t time.Time) string { return t.Format("/20060102/") } // in the credential's scope
				r.Out.Header.Set("Authorization", strings.Replace(r.In.Header.Get("Authorization"), day(at), day(seen), 1))
			}
		},
		ModifyResponse: func(r *http.Response) error {
			r.Header.Set("Date", time.Now().Add(ahead).UTC().Format(http.TimeFormat))
			return nil
		},
	})
	defer proxy.Close()
	server.URL = proxy.URL
	o := noRetries
	o.Env = rootOf()
	for _, err := range tryAllOperations(t, open(t, s3URL(server, "kept"), o)) {
		expectProblem(t, err, Clock)
		if err != nil && !strings.Contains(err.Error(), "behind the store's") {
			t.Error(err)
		}
	}
}

// TestS3IsKilled kills the server while an object is written, and restarts it.
func TestS3IsKilled(t *testing.T) {
	server := fakes.S3(t)
	makeBucket(t, server, "kept", "")
	var retries atomic.Int32
	down := make(chan error, 1)
	limits := NewLimits(2<<20, 0)
	b := open(t, s3URL(server, "kept"), Options{Env: rootOf(), Limits: limits, Retry: func(r Retry) {
		if retries.Add(1) == 2 { // the first attempt was cut off, the second one found no server
			down <- server.Start()
		}
	}})
	body := bytes.Repeat([]byte("0123456789abcdef"), 4<<16) // 4 MiB: two seconds
	go func() {
		// The server writes to an unnamed or temporary file: wait until about half of it is written.
		time.Sleep(time.Second)
		server.Kill()
	}()
	if err := b.Put(t.Context(), "packs/a/1", body); err != nil {
		t.Fatal(err)
	}
	if err := <-down; err != nil {
		t.Fatal(err)
	}
	if got, err := b.Get(t.Context(), "packs/a/1"); err != nil || !bytes.Equal(got, body) {
		t.Errorf("%d bytes %v", len(got), err)
	}
}

func TestS3Full(t *testing.T) {
	server := fakes.S3In(t, mountSmallFS(t, "2m"))
	makeBucket(t, server, "kept", "")
	o := noRetries
	o.Env = rootOf()
	b := open(t, s3URL(server, "kept"), o)
	err := b.Put(t.Context(), "packs/a/1", make([]byte, 8<<20))
	expectProblem(t, err, NoSpace)
	if err := b.Put(t.Context(), "packs/a/1", make([]byte, 64<<10)); err != nil { // nothing is left of the first one
		t.Error(err)
	}
}

// TestLostAnswer uses a proxy that drops the response to a successful write: the second attempt recognises the object
// as its own.
func TestLostAnswer(t *testing.T) {
	server := fakes.S3(t)
	makeBucket(t, server, "kept", "")
	to, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	var lost atomic.Int32
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(to); r.Out.Host = r.In.Host /* it is signed */ },
		ModifyResponse: func(r *http.Response) error {
			if r.Request.Method == http.MethodPut && r.StatusCode == http.StatusOK {
				lost.Add(1)
				return http.ErrAbortHandler
			}
			return nil
		},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }, // close the connection
	})
	defer proxy.Close()
	direct := s3URL(server, "kept")
	server.URL = proxy.URL
	b, d := open(t, s3URL(server, "kept"), Options{Env: rootOf()}), open(t, direct, Options{Env: rootOf()})
	if err := b.Put(t.Context(), "manifests/a", []byte("one")); err != nil || lost.Load() != 1 {
		t.Errorf("%v, %d answers lost", err, lost.Load())
	}
	if err := d.Put(t.Context(), "manifests/b", []byte("another's")); err != nil {
		t.Fatal(err)
	}
	if err := b.Put(t.Context(), "manifests/b", []byte("one")); !errors.Is(err, backup.ErrExists) {
		t.Error(err)
	}
}

func TestS3WithoutCredentials(t *testing.T) {
	server := fakes.S3(t)
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_PROFILE"} {
		t.Setenv(name, "")
	}
	home := t.TempDir()
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(home, "none"))
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(home, "none"))
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	expectProblem(t, open(t, s3URL(server, "kept"), noRetries).Put(t.Context(), "config", nil), Credentials)
	if err := os.WriteFile(filepath.Join(home, "env"), []byte("AWS_ACCESS_KEY_ID="+fakes.S3RootKey+"\nAWS_SECRET_ACCESS_KEY='"+fakes.S3RootSecret+"'\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	env, err := ReadEnv(filepath.Join(home, "env"))
	if err != nil {
		t.Fatal(err)
	}
	makeBucket(t, server, "kept", "")
	if err := open(t, s3URL(server, "kept"), Options{Env: env, Patience: -1}).Check(t.Context()); err != nil {
		t.Error(err)
	}
}
