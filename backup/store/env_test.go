package store

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// offline keeps the cloud libraries from using metadata servers or this machine's own credentials.
func offline(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, value := range map[string]string{
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": filepath.Join(dir, "none"), "AWS_SHARED_CREDENTIALS_FILE": filepath.Join(dir, "none"),
		"AWS_PROFILE": "", "AWS_REGION": "", "AWS_DEFAULT_REGION": "", "AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "",
		"AZURE_TOKEN_CREDENTIALS": "EnvironmentCredential", "AZURE_STORAGE_KEY": "", "GOOGLE_APPLICATION_CREDENTIALS": filepath.Join(dir, "none"),
	} {
		t.Setenv(name, value)
	}
	return dir
}

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestEnvS3: a repository's variables determine the region, checksums and credentials, regardless of the process's
// environment.
func TestEnvS3(t *testing.T) {
	dir := offline(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "PROCESS")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong-secret")
	t.Setenv("AWS_REGION", "process-region")
	var last http.Header
	mock := &s3Mock{conditions: true, before: func(_ http.ResponseWriter, r *http.Request) bool { last = r.Header; return false }}
	raw := strings.Replace(mock.url(t, "kept"), "region=x&anonymous=true&", "", 1)
	var asked url.Values
	tokens := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = r.ParseForm()
		asked = r.Form
		_, _ = fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>BORROWED</AccessKeyId>
			<SecretAccessKey>x</SecretAccessKey><SessionToken>ticket</SessionToken><Expiration>%s</Expiration></Credentials>
			</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	}))
	defer tokens.Close()
	shared := writeFile(t, filepath.Join(dir, "credentials"), "[default]\naws_access_key_id=SHARED\naws_secret_access_key=x\n[far]\naws_access_key_id=FAR\naws_secret_access_key=x\n")
	config := writeFile(t, filepath.Join(dir, "config"), "[profile far]\nregion = far-region\n")
	token := writeFile(t, filepath.Join(dir, "token"), "who-i-am")
	keys := []string{"AWS_ACCESS_KEY_ID=OWN", "AWS_SECRET_ACCESS_KEY=x"}
	for name, c := range map[string]struct {
		env         []string
		key, region string
		sum         bool
	}{
		"keys":                        {keys, "OWN", "process-region", false},
		"region":                      {append(keys, "AWS_DEFAULT_REGION=eu-central-1"), "OWN", "eu-central-1", false},
		"checksums":                   {append(keys, "AWS_REQUEST_CHECKSUM_CALCULATION=when_supported"), "OWN", "process-region", true},
		"no checksums":                {append(keys, "AWS_REQUEST_CHECKSUM_CALCULATION=when_required"), "OWN", "process-region", false},
		"a shared file":               {[]string{"AWS_SHARED_CREDENTIALS_FILE=" + shared}, "SHARED", "process-region", false},
		"a profile of a shared file":  {[]string{"AWS_SHARED_CREDENTIALS_FILE=" + shared, "AWS_PROFILE=far"}, "FAR", "process-region", false},
		"a profile of a config file":  {[]string{"AWS_SHARED_CREDENTIALS_FILE=" + shared, "AWS_CONFIG_FILE=" + config, "AWS_PROFILE=far", "AWS_REGION=own"}, "FAR", "own", false},
		"a role with a web identity":  {[]string{"AWS_ROLE_ARN=arn:aws:iam::123456789012:role/x", "AWS_WEB_IDENTITY_TOKEN_FILE=" + token, "AWS_ENDPOINT_URL_STS=" + tokens.URL}, "BORROWED", "process-region", false},
		"nothing but a metadata stop": {[]string{"AWS_EC2_METADATA_DISABLED=true"}, "PROCESS", "process-region", false},
	} {
		t.Run(name, func(t *testing.T) {
			b := open(t, raw, Options{Env: c.env, Patience: -1})
			if err := b.Put(t.Context(), "packs/"+strings.ReplaceAll(name, " ", "-"), []byte("x")); err != nil {
				t.Fatal(err)
			}
			if got := last.Get("Authorization"); !strings.Contains(got, "Credential="+c.key+"/") || !strings.Contains(got, "/"+c.region+"/s3/") {
				t.Errorf("signed by %s", got)
			}
			if sum := last.Get("X-Amz-Checksum-Crc32") != "" || last.Get("X-Amz-Trailer") != ""; sum != c.sum {
				t.Errorf("with a checksum: %v", sum)
			}
			if b.Unused() != nil {
				t.Errorf("without effect: %v", b.Unused())
			}
		})
	}
	if asked.Get("WebIdentityToken") != "who-i-am" || asked.Get("RoleArn") != "arn:aws:iam::123456789012:role/x" {
		t.Errorf("the token was asked for with %v", asked)
	}
}

// certificate makes a certificate and its key, in PEM.
func certificate(t *testing.T) string {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	about := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "roundtable"}, NotAfter: time.Now().Add(time.Hour)}
	signed, err := x509.CreateCertificate(rand.Reader, about, about, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	pkcs8, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})) + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}))
}

// entra implements Microsoft's sign-in for a tenant, and a blob service that accepts its tokens, on one TLS server.
type entra struct {
	refuse func(w http.ResponseWriter) bool // instead of a token; may be nil

	mu    sync.Mutex
	asked url.Values
}

func (e *entra) start(t *testing.T, dir string) (raw string, env []string) {
	t.Helper()
	server := httptest.NewTLSServer(e)
	t.Cleanup(server.Close)
	ca := writeFile(t, filepath.Join(dir, "ca.pem"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	return "azblob://kept?storage_account=account&domain=" + strings.TrimPrefix(server.URL, "https://"),
		[]string{"SSL_CERT_FILE=" + ca, "AZURE_AUTHORITY_HOST=" + server.URL, "AZURE_TENANT_ID=tenant", "AZURE_CLIENT_ID=client"}
}

func (e *entra) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e.mu.Lock()
	defer e.mu.Unlock()
	base := "https://" + r.Host + "/tenant"
	w.Header().Set("Content-Type", "application/json")
	switch {
	case strings.HasSuffix(r.URL.Path, "/openid-configuration"):
		_ = json.NewEncoder(w).Encode(map[string]string{
			"issuer": base + "/v2.0", "authorization_endpoint": base + "/oauth2/v2.0/authorize", "token_endpoint": base + "/oauth2/v2.0/token",
		})
	case strings.HasSuffix(r.URL.Path, "/token"):
		_ = r.ParseForm()
		e.asked = r.Form
		if e.refuse == nil || !e.refuse(w) {
			_, _ = io.WriteString(w, `{"token_type":"Bearer","expires_in":3600,"access_token":"ticket"}`)
		}
	case r.Header.Get("Authorization") == "Bearer ticket":
		_, _ = io.WriteString(w, "content")
	default:
		w.Header().Set("X-Ms-Error-Code", "AuthenticationFailed")
		w.WriteHeader(http.StatusForbidden)
	}
}

// TestEnvAzure signs in as a service principal with a secret or a certificate, and with a workload identity.
func TestEnvAzure(t *testing.T) {
	dir := offline(t)
	t.Setenv("AZURE_STORAGE_KEY", azureKey) // another account's
	pair, token := writeFile(t, filepath.Join(dir, "certificate.pem"), certificate(t)), writeFile(t, filepath.Join(dir, "token"), "who-i-am")
	for name, c := range map[string]struct {
		env  string
		sent func(url.Values) bool
	}{
		"secret":            {"AZURE_CLIENT_SECRET=wrong-secret", func(v url.Values) bool { return v.Get("client_secret") == "wrong-secret" }},
		"certificate":       {"AZURE_CLIENT_CERTIFICATE_PATH=" + pair, func(v url.Values) bool { return strings.Count(v.Get("client_assertion"), ".") == 2 }},
		"workload identity": {"AZURE_FEDERATED_TOKEN_FILE=" + token, func(v url.Values) bool { return v.Get("client_assertion") == "who-i-am" }},
	} {
		t.Run(name, func(t *testing.T) {
			e := &entra{}
			raw, env := e.start(t, dir)
			b := open(t, raw, Options{Env: append(env, c.env), Patience: -1})
			if got, err := b.Get(t.Context(), "config"); err != nil || string(got) != "content" {
				t.Errorf("%q %v", got, err)
			}
			if !c.sent(e.asked) || e.asked.Get("client_id") != "client" {
				t.Errorf("the token was asked for with %v", e.asked)
			}
			if b.Unused() != nil {
				t.Errorf("without effect: %v", b.Unused())
			}
		})
	}
	t.Run("refused", func(t *testing.T) {
		e := &entra{refuse: func(w http.ResponseWriter) bool {
			w.WriteHeader(http.StatusUnauthorized)
			_, _ = io.WriteString(w, `{"error":"invalid_client","error_description":"AADSTS7000215: Invalid client secret provided."}`)
			return true
		}}
		raw, env := e.start(t, dir)
		_, err := open(t, raw, Options{Env: append(env, "AZURE_CLIENT_SECRET=wrong-secret"), Patience: -1}).Get(t.Context(), "config")
		expectProblem(t, err, Credentials)
		if !strings.Contains(err.Error(), "AADSTS7000215") {
			t.Error(err)
		}
	})
}

// TestEnvStays: a repository's variables leak neither to another repository nor to the process.
func TestEnvStays(t *testing.T) {
	offline(t)
	var signed []string
	mock := &s3Mock{conditions: true, before: func(_ http.ResponseWriter, r *http.Request) bool {
		_, key, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
		key, _, _ = strings.Cut(key, "/")
		signed = append(signed, key)
		return false
	}}
	raw := strings.Replace(mock.url(t, "kept"), "anonymous=true&", "", 1)
	before := os.Environ()
	one, two := open(t, raw, Options{Env: envOf("ONE", "wrong-secret"), Patience: -1}), open(t, raw, Options{Env: envOf("TWO", "wrong-secret"), Patience: -1})
	for _, b := range []*Bucket{one, two, one} {
		if _, err := b.Get(t.Context(), "config"); CodeOf(err) != NotFound {
			t.Error(err)
		}
		if !slices.Equal(os.Environ(), before) {
			t.Error("the process's environment has changed")
		}
	}
	if !slices.Equal(signed, []string{"ONE", "TWO", "ONE"}) {
		t.Errorf("signed by %v", signed)
	}
	_, err := open(t, raw, noRetries).Get(t.Context(), "config")
	expectProblem(t, err, Credentials)
}

// TestUnused: ignored variables are listed, also in the errors that they may have caused.
func TestUnused(t *testing.T) {
	offline(t)
	env := append(envOf("ONE", "x"), "AWS_ROLE_ARN=arn:aws:iam::123456789012:role/x", "AWS_SECRET_KEY_ID=wrong-secret", "AZURE_TENANT_ID=y")
	b := open(t, "s3://kept?region=x&endpoint=http%3A%2F%2F127.0.0.1:1", Options{Env: env, Patience: -1})
	if want := []string{"AWS_ROLE_ARN", "AWS_SECRET_KEY_ID", "AZURE_TENANT_ID"}; !slices.Equal(b.Unused(), want) {
		t.Errorf("%v, want %v", b.Unused(), want)
	}
	_, err := Open(t.Context(), "s3://kept", Options{Env: append(env, "AWS_REGIO=x")})
	expectProblem(t, err, Region)
	if !strings.Contains(Hint(err), "AWS_REGIO") {
		t.Error(Hint(err))
	}
	if b := open(t, "file://"+t.TempDir(), Options{Env: env}); len(b.Unused()) != len(env) {
		t.Errorf("for a folder: %v", b.Unused())
	}
}

func TestARepositorysEndpointWinsOverTheHosts(t *testing.T) {
	for _, setting := range []string{"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_CONFIG_FILE"} {
		for _, place := range []string{"URL", "env_file"} {
			t.Run(setting+" against the "+place, func(t *testing.T) {
				dir := offline(t)
				ours := &s3Mock{conditions: true}
				other := &s3Mock{conditions: true}
				address, ourEndpoint := splitEndpoint(t, ours.url(t, "bucket"))
				_, value := splitEndpoint(t, other.url(t, "bucket"))
				if setting == "AWS_CONFIG_FILE" {
					value = writeFile(t, filepath.Join(dir, "config"),
						"[default]\nservices = host\n[services host]\ns3 =\n  endpoint_url = "+value+"\n")
				}
				t.Setenv(setting, value)
				o := Options{Patience: -1}
				if place == "URL" {
					address += "&endpoint=" + ourEndpoint
				} else {
					o.Env = []string{"AWS_ENDPOINT_URL=" + ourEndpoint}
				}
				if err := open(t, address, o).Put(t.Context(), "packs/one", []byte("x")); err != nil {
					t.Fatal(err)
				}
				if len(ours.objects["packs/one"]) != 1 || len(other.objects) != 0 {
					t.Errorf("our store has %d objects and the other %d, want the object only in ours",
						len(ours.objects), len(other.objects))
				}
			})
		}
	}
}

// splitEndpoint takes the endpoint out of a store's URL.
func splitEndpoint(t *testing.T, raw string) (rest, endpoint string) {
	t.Helper()
	u, err := url.Parse(raw)
	if err != nil {
		t.Fatal(err)
	}
	q := u.Query()
	endpoint = q.Get("endpoint")
	q.Del("endpoint")
	u.RawQuery = q.Encode()
	return u.String(), endpoint
}
