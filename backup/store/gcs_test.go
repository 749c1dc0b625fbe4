package store

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/test/fakes"
)

func TestGCSRefuses(t *testing.T) {
	server := fakes.GCS(t, "kept")
	query := "?endpoint=" + url.QueryEscape(server.URL)
	errs := tryAllOperations(t, open(t, "gs://none"+query, noRetries))
	for _, what := range []string{"put", "list", "check"} {
		// when reading an object, the emulator only reports that it does not exist
		expectProblem(t, errs[what], NoBucket)
	}
	server.Kill()
	for _, err := range tryAllOperations(t, open(t, "gs://kept"+query, noRetries)) {
		expectProblem(t, err, Unreachable)
	}
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", filepath.Join(t.TempDir(), "none"))
	_, err := Open(t.Context(), "gs://kept", noRetries)
	expectProblem(t, err, Credentials)
	_, err = Open(t.Context(), "gs://kept", Options{Env: []string{"GOOGLE_APPLICATION_CREDENTIALS=" + t.TempDir()}})
	expectProblem(t, err, Credentials)
}

// TestGCSAnswers uses a server that refuses like Google: in JSON, and in plain text for requests for an object's
// content.
func TestGCSAnswers(t *testing.T) {
	refusal := func(message, reason string) string {
		return `{"error":{"code":1,"message":"` + message + `","errors":[{"reason":"` + reason + `"}]}}`
	}
	var status int
	var body string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	defer server.Close()
	b := open(t, "gs://kept?endpoint="+url.QueryEscape(server.URL), noRetries)
	for _, c := range []struct {
		status int
		body   string
		want   Code
	}{
		{404, "No such object: kept/config", NotFound},
		{404, refusal("No such object: kept/config", "notFound"), NotFound},
		{404, "The specified bucket does not exist.", NoBucket},
		{404, refusal("The specified bucket does not exist.", "notFound"), NoBucket},
		{401, refusal("Invalid Credentials", "authError"), Credentials},
		{403, refusal("nobody does not have storage.objects.get access", "forbidden"), Permission},
		{403, refusal("Rate limit exceeded", "rateLimitExceeded"), Throttled},
		{403, refusal("Quota exceeded", "quotaExceeded"), NoSpace},
		{429, "", Throttled},
		{503, "<html>", Throttled},
		{500, refusal("Backend Error", "backendError"), Server},
		{302, "", Refused},
	} {
		status, body = c.status, c.body
		if _, err := b.Get(t.Context(), "config"); CodeOf(err) != c.want {
			t.Errorf("%d %s: %v is no %q", c.status, c.body, err, string(c.want))
		}
	}
	status, body = 200, "<html>" // a proxy's page
	for _, err := range b.List(t.Context(), "") {
		if CodeOf(err) != Refused {
			t.Errorf("a list that is none: %v", err)
		}
	}
}

// TestGoogleCredentials obtains tokens for a service account and for a workload identity, and sends them.
func TestGoogleCredentials(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch _ = r.ParseForm(); {
		case r.URL.Path == "/token" && (r.Form.Get("assertion") != "" || r.Form.Get("subject_token") == "who-i-am"):
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, `{"access_token":"ticket","token_type":"Bearer","expires_in":3600,"issued_token_type":"urn:ietf:params:oauth:token-type:access_token"}`)
		case r.Header.Get("Authorization") == "Bearer ticket":
			_, _ = io.WriteString(w, "content")
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	dir := t.TempDir()
	for name, file := range map[string]map[string]any{
		"service account": serviceAccount(t, server.URL+"/token"),
		"workload identity": {
			"type": "external_account", "audience": "//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/p/providers/q",
			"subject_token_type": "urn:ietf:params:oauth:token-type:jwt", "token_url": server.URL + "/token",
			"credential_source": map[string]any{"file": writeFile(t, filepath.Join(dir, "subject"), "who-i-am")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := googleBucket(t, server.URL, file, noRetries)
			if body, err := b.Get(t.Context(), "config"); err != nil || string(body) != "content" {
				t.Errorf("%q %v", body, err)
			}
		})
	}
}

// serviceAccount returns the content of a service account's file.
func serviceAccount(t *testing.T, tokens string) map[string]any {
	t.Helper()
	_, key, _ := strings.Cut(certificate(t), "-----END CERTIFICATE-----\n")
	return map[string]any{"type": "service_account", "client_email": "a@example.org", "token_uri": tokens, "private_key": key}
}

// googleBucket opens a bucket on a server that wants tokens, unlike the emulators that a URL may name.
func googleBucket(t *testing.T, server string, credentials map[string]any, o Options) *Bucket {
	t.Helper()
	data, err := json.Marshal(credentials)
	if err != nil {
		t.Fatal(err)
	}
	env := newEnvironment(append(o.Env, "GOOGLE_APPLICATION_CREDENTIALS="+writeFile(t, filepath.Join(t.TempDir(), "credentials"), string(data))))
	b := open(t, "gs://kept?endpoint="+url.QueryEscape(server), o)
	c := b.driver.(*cloud) //nolint:forcetypeassert // it is one
	if c.transport, err = newTransport(b.options, env.get("SSL_CERT_FILE")); err != nil {
		t.Fatal(err)
	}
	signed, err := googleAuthTransport(t.Context(), c.transport, env)
	if err != nil {
		t.Fatal(err)
	}
	c.remote = &gcsBucket{client: &http.Client{Transport: signed}, endpoint: server, name: "kept"}
	return b
}

func TestAKeyInPlaceOfItsPathIsNotPrinted(t *testing.T) {
	const key = `{"private_key":"hunter2hunter2"}`
	t.Setenv(googleKeyFile, key)
	for _, env := range [][]string{nil, {googleKeyFile + "=" + key}} {
		_, err := Open(t.Context(), "gs://kept", Options{Env: env})
		if err == nil || strings.Contains(err.Error(), "hunter2") || !strings.Contains(err.Error(), googleKeyFile) {
			t.Errorf("got %v, want an error with the variable's name and without its value", err)
		}
	}
}
