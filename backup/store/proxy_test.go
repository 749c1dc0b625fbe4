package store

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
)

// refusingProxy forwards nothing. It answers each request with the status, or hangs up if that is 0.
func refusingProxy(t *testing.T, status int) *url.URL {
	t.Helper()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if status == 0 {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(status)
	}))
	t.Cleanup(proxy.Close)
	return &url.URL{Scheme: "http", Host: proxy.Listener.Addr().String(), User: url.UserPassword("me", "wrong-secret")}
}

// firstFault reads an object, and returns the first error and whether the store was going to retry.
func firstFault(t *testing.T, b *Bucket) (retried bool, err error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	b.options.Retry = func(r Retry) {
		retried = true
		err = r.Err
		cancel()
	}
	if _, final := b.Get(ctx, "format"); !retried {
		err = final
	}
	return retried, err
}

// TestProxyFaults: a proxy's outage is waited out and its refusal is not, on the way to a store or to a token service.
func TestProxyFaults(t *testing.T) {
	dir := offline(t)
	token := writeFile(t, filepath.Join(dir, "token"), "who-i-am")
	const server = "https://127.0.0.1:1" // never dialed, since the proxy forwards nothing
	const azure = "azblob://kept?storage_account=account&domain=127.0.0.1:1"
	const s3 = "s3://kept?region=x&endpoint=" + server
	with := func(raw string, env ...string) func(*testing.T) *Bucket {
		return func(t *testing.T) *Bucket { return open(t, raw, Options{Env: env}) }
	}
	for name, bucket := range map[string]func(*testing.T) *Bucket{
		"s3":     with(s3 + "&anonymous=true"),
		"gs":     with("gs://kept?endpoint=" + server),
		"azblob": with(azure, "AZURE_STORAGE_KEY="+azureKey),
		"s3 sign-in": with(s3, "AWS_ROLE_ARN=arn:aws:iam::123456789012:role/x", "AWS_WEB_IDENTITY_TOKEN_FILE="+token,
			"AWS_ENDPOINT_URL_STS="+server),
		"azblob sign-in": with(azure, "AZURE_AUTHORITY_HOST="+server, "AZURE_TENANT_ID=tenant", "AZURE_CLIENT_ID=client",
			"AZURE_CLIENT_SECRET=wrong-secret"),
		"gs sign-in": func(t *testing.T) *Bucket {
			return googleBucket(t, server, serviceAccount(t, server+"/token"), Options{})
		},
	} {
		for status, passes := range map[int]bool{0: true, 502: true, 503: true, 504: true, 403: false, 407: false} {
			t.Run(fmt.Sprint(name, " ", status), func(t *testing.T) {
				proxy := refusingProxy(t, status)
				b := bucket(t)
				throughProxy(b, proxy)
				retried, err := firstFault(t, b)
				if retried != passes {
					t.Errorf("retried: got %v, want %v: %v", retried, passes, err)
				}
				if status == 0 {
					return
				}
				expectProblem(t, err, Unreachable)
				if hint := Hint(err); !strings.Contains(hint, proxy.Host) || strings.Contains(hint, "wrong-secret") {
					t.Errorf("got hint %q, want the proxy's address without its password", hint)
				}
			})
		}
	}
}

// throughProxy sets a bucket's proxy. net/http reads the environment only once, and never applies it to loopback.
func throughProxy(b *Bucket, proxy *url.URL) {
	b.driver.(*cloud).transport.base.Proxy = http.ProxyURL(proxy) //nolint:forcetypeassert // it is one
}

func TestAProxyForPlainHTTPWantsALogin(t *testing.T) {
	offline(t)
	proxy := refusingProxy(t, http.StatusProxyAuthRequired)
	b := open(t, "s3://kept?region=x&anonymous=true&endpoint=http://127.0.0.1:1", Options{})
	throughProxy(b, proxy)
	retried, err := firstFault(t, b)
	if retried || !strings.Contains(Hint(err), "password in http_proxy") {
		t.Errorf("got %v with hint %q (retried: %v), want a final error about http_proxy", err, Hint(err), retried)
	}
}

func TestAWSTokenServiceFaults(t *testing.T) {
	token := writeFile(t, filepath.Join(offline(t), "token"), "who-i-am")
	for _, c := range []struct {
		status int
		code   string
		passes bool
	}{
		{400, "Throttling", true},
		{400, "IDPCommunicationError", true},
		{500, "InternalFailure", true},
		{503, "ServiceUnavailable", true},
		{400, "ExpiredTokenException", false},
	} {
		t.Run(c.code, func(t *testing.T) {
			tokens := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(c.status)
				_, _ = fmt.Fprintf(w, "<ErrorResponse><Error><Code>%s</Code></Error></ErrorResponse>", c.code)
			}))
			defer tokens.Close()
			retried, err := firstFault(t, open(t, "s3://kept?region=x&endpoint="+tokens.URL, Options{Env: []string{
				"AWS_ROLE_ARN=arn:aws:iam::123456789012:role/x", "AWS_WEB_IDENTITY_TOKEN_FILE=" + token,
				"AWS_ENDPOINT_URL_STS=" + tokens.URL,
			}}))
			if retried != c.passes || (CodeOf(err) == Credentials) == c.passes {
				t.Errorf("got %v (retried: %v), want retried: %v, and the credentials blamed only if not", err, retried, c.passes)
			}
		})
	}
}

// sourceless is a chain of Azure's default sources in which none has credentials.
type sourceless struct {
	signIn *signIn
	fault  error // of the last request; may be nil
}

func (s sourceless) GetToken(context.Context, policy.TokenRequestOptions) (azcore.AccessToken, error) {
	s.signIn.observe(s.fault)
	return azcore.AccessToken{}, azidentity.NewCredentialUnavailableError("DefaultAzureCredential: no token")
}

func TestAzureDefaultCredentialsAreRetriedIfASourceWasSilent(t *testing.T) {
	for fault, passes := range map[error]bool{nil: false, context.DeadlineExceeded: true} {
		s := &azureSignIn{}
		s.credential = sourceless{&s.signIn, fault}
		_, err := s.GetToken(t.Context(), policy.TokenRequestOptions{})
		if v, _ := classifyAzureSignIn(err); v.code != Credentials || v.temporary != passes {
			t.Errorf("after %v: got %+v, want a problem with the credentials that is temporary: %v", fault, v, passes)
		}
	}
}

func TestAzureDefaultCredentialsTrustTheRepositorysCA(t *testing.T) {
	raw, env := (&entra{}).start(t, offline(t))
	var asked atomic.Bool
	identity := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Store(true)
		_, _ = fmt.Fprintf(w, `{"access_token":"ticket","expires_on":"%d"}`, time.Now().Unix()+60)
	}))
	defer identity.Close()
	t.Setenv("AZURE_TOKEN_CREDENTIALS", "ManagedIdentityCredential")
	t.Setenv("IDENTITY_ENDPOINT", identity.URL)
	t.Setenv("IDENTITY_HEADER", "header")
	got, err := open(t, raw, Options{Env: env[:1], Patience: -1}).Get(t.Context(), "config")
	if string(got) != "content" || !asked.Load() {
		t.Errorf("got %q and %v (asked for a token: %v), want the content", got, err, asked.Load())
	}
}

func TestAWSDefaultCredentialsTrustTheRepositorysCA(t *testing.T) {
	dir := offline(t)
	tokens := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, "<ErrorResponse><Error><Code>InvalidClientTokenId</Code></Error></ErrorResponse>")
	}))
	defer tokens.Close()
	t.Setenv("AWS_ENDPOINT_URL_STS", tokens.URL)
	t.Setenv("AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/x")
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", writeFile(t, filepath.Join(dir, "token"), "who-i-am"))
	_, err := firstFault(t, open(t, "s3://kept?region=x&endpoint="+tokens.URL, Options{Env: trusting(t, tokens)}))
	if !strings.Contains(fmt.Sprint(err), "InvalidClientTokenId") {
		t.Errorf("got %v, want the token service's answer", err)
	}
}

func trusting(t *testing.T, server *httptest.Server) (env []string) {
	t.Helper()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return []string{"SSL_CERT_FILE=" + writeFile(t, filepath.Join(t.TempDir(), "ca.pem"), string(ca))}
}

// cuttingProxy connects each tunnel to the server, and hangs up after sending the client limit bytes.
func cuttingProxy(t *testing.T, server *httptest.Server, limit *atomic.Int64) *url.URL {
	t.Helper()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer client.Close()
		upstream, err := (&net.Dialer{}).DialContext(r.Context(), "tcp", server.Listener.Addr().String())
		if err != nil {
			return
		}
		defer upstream.Close()
		go func() {
			_, _ = io.Copy(upstream, client)
			_ = upstream.Close()
		}()
		all := io.MultiReader(strings.NewReader("HTTP/1.1 200 OK\r\nVia: 1.1 proxy\r\n\r\n"), upstream)
		_, _ = io.CopyN(client, all, limit.Load())
	}))
	t.Cleanup(proxy.Close)
	return &url.URL{Scheme: "http", Host: proxy.Listener.Addr().String()}
}

// TestATunnelIsCut: wherever a proxy hangs up, from its own answer to the end of a listing, the fault passes.
func TestATunnelIsCut(t *testing.T) {
	offline(t)
	const objects = 400
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close")
		entries := strings.Repeat("<Contents><Key>packs/a</Key></Contents>", objects)
		_, _ = io.WriteString(w, "<ListBucketResult>"+entries+"</ListBucketResult>")
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	b := open(t, "s3://kept?region=x&anonymous=true&endpoint="+server.URL, Options{Env: trusting(t, server)})
	var limit atomic.Int64
	throughProxy(b, cuttingProxy(t, server, &limit))
	for n := int64(0); ; n += 1 + n/8 {
		limit.Store(n)
		listed, _, err := b.driver.page(t.Context(), "packs/", "")
		if err == nil {
			if len(listed) != objects {
				t.Errorf("cut after %d bytes: got %d objects without an error, want %d", n, len(listed), objects)
			}
			return
		}
		if !b.driver.diagnose(err).temporary || n > 1<<20 {
			t.Fatalf("cut after %d bytes: got %v, want a passing fault, and in the end the listing", n, err)
		}
	}
}
