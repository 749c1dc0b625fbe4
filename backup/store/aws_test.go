package store

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// expectAccessKey writes an object, and checks which access key signed the request.
func expectAccessKey(t *testing.T, query string, env []string, want string) {
	t.Helper()
	var signature atomic.Value
	mock := &s3Mock{conditions: true, before: func(_ http.ResponseWriter, r *http.Request) bool {
		signature.Store(r.Header.Get("Authorization"))
		return false
	}}
	raw := strings.Replace(mock.url(t, "kept"), "&anonymous=true", query, 1)
	if err := open(t, raw, Options{Env: env, Patience: -1}).Put(t.Context(), "packs/one", nil); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(signature.Load()); !strings.Contains(got, "Credential="+want+"/") {
		t.Errorf("%q: signed by %.50s, want %s", env, got, want)
	}
}

func TestTheRoleInTheURLIsAssumedWithAnyKeys(t *testing.T) {
	shared := writeFile(t, filepath.Join(offline(t), "credentials"),
		"[default]\naws_access_key_id=OWN\naws_secret_access_key=x\n")
	tokens := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>ROLE</AccessKeyId>
			<SecretAccessKey>x</SecretAccessKey><SessionToken>t</SessionToken><Expiration>%s</Expiration>
			</Credentials></AssumeRoleResult></AssumeRoleResponse>`, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	}))
	defer tokens.Close()
	for _, env := range [][]string{
		{"AWS_SHARED_CREDENTIALS_FILE=" + shared},
		{"AWS_ACCESS_KEY_ID=OWN", "AWS_SECRET_ACCESS_KEY=x"},
	} {
		env = append(env, "AWS_ENDPOINT_URL_STS="+tokens.URL)
		expectAccessKey(t, "&role=arn:aws:iam::123456789012:role/backup", env, "ROLE")
	}
}

func TestTheHostsProfileAppliesOnlyToTheHostsFiles(t *testing.T) {
	shared := writeFile(t, filepath.Join(offline(t), "credentials"),
		"[default]\naws_access_key_id=DEFAULT\naws_secret_access_key=x\n"+
			"[other]\naws_access_key_id=OTHER\naws_secret_access_key=x\n")
	t.Setenv("AWS_PROFILE", "other")
	expectAccessKey(t, "", []string{"AWS_SHARED_CREDENTIALS_FILE=" + shared}, "DEFAULT")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", shared)
	expectAccessKey(t, "", nil, "OTHER")
}
