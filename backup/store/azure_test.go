package store

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/backup"
	"roundtable/backup/backuptest"
)

// azurite implements the parts of Azure's blob service that a store needs, after
// https://learn.microsoft.com/en-us/rest/api/storageservices/blob-service-rest-api. There is no server for it that can
// be built with Go.
type azurite struct {
	mu    sync.Mutex
	blobs map[string][]byte // by container/name
	fail  string            // the error code to return
	code  int
}

func (a *azurite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	refuse := func(status int, code string) {
		w.Header().Set("x-ms-error-code", code)
		w.WriteHeader(status)
	}
	name := strings.TrimPrefix(r.URL.Path, "/account/")
	body, existing := a.blobs[name]
	switch {
	case a.fail != "":
		refuse(a.code, a.fail)
	case !slices.Equal(r.Header.Values("x-ms-version"), []string{"2026-06-06"}): // as an account without a newer API does
		refuse(http.StatusBadRequest, "InvalidHeaderValue")
	case !strings.HasPrefix(r.Header.Get("Authorization"), "SharedKey account:"):
		refuse(http.StatusForbidden, "AuthenticationFailed")
	case !strings.HasPrefix(name, "kept"):
		refuse(http.StatusNotFound, "ContainerNotFound")
	case r.Method == http.MethodGet && r.URL.Query().Get("comp") == "list":
		a.list(w, r)
	case r.Method == http.MethodPut && existing && r.Header.Get("If-None-Match") == "*":
		refuse(http.StatusConflict, "BlobAlreadyExists")
	case r.Method == http.MethodPut && r.Header.Get("x-ms-blob-type") == "BlockBlob":
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		a.blobs[name] = body
		w.WriteHeader(http.StatusCreated)
	case !existing:
		refuse(http.StatusNotFound, "BlobNotFound")
	case r.Method == http.MethodGet, r.Method == http.MethodHead:
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		_, _ = w.Write(body)
	case r.Method == http.MethodDelete:
		delete(a.blobs, name)
		w.WriteHeader(http.StatusAccepted)
	default:
		refuse(http.StatusBadRequest, "UnsupportedHttpVerb")
	}
}

func (a *azurite) list(w http.ResponseWriter, r *http.Request) {
	type blob struct {
		Name     string
		Modified string `xml:"Properties>Last-Modified"`
		Size     int    `xml:"Properties>Content-Length"`
	}
	var answer struct {
		XMLName xml.Name `xml:"EnumerationResults"`
		Blobs   []blob   `xml:"Blobs>Blob"`
		Next    string   `xml:"NextMarker"`
	}
	limit, err := strconv.Atoi(r.URL.Query().Get("maxresults"))
	if err != nil {
		limit = 5000
	}
	var names []string
	for name := range a.blobs {
		name = strings.TrimPrefix(name, "kept/")
		if strings.HasPrefix(name, r.URL.Query().Get("prefix")) && name >= r.URL.Query().Get("marker") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if len(names) > limit {
		answer.Next, names = names[limit], names[:limit]
	}
	for _, name := range names {
		answer.Blobs = append(answer.Blobs, blob{name, time.Now().UTC().Format(http.TimeFormat), len(a.blobs["kept/"+name])})
	}
	w.Header().Set("Content-Type", "application/xml")
	_ = xml.NewEncoder(w).Encode(answer)
}

const azureKey = "d3Jvbmctc2VjcmV0" // base64

func azure(t *testing.T) (*azurite, string) {
	a := &azurite{blobs: map[string][]byte{}}
	server := httptest.NewServer(a)
	t.Cleanup(server.Close)
	return a, "?storage_account=account&protocol=http&domain=" + strings.TrimPrefix(server.URL, "http://")
}

func TestAzure(t *testing.T) {
	backuptest.StoreSuite(t, func(t *testing.T) backup.Store {
		_, query := azure(t)
		o := noRetries
		o.Env = []string{"AZURE_STORAGE_KEY=" + azureKey}
		return open(t, "azblob://kept/at"+query, o)
	})
}

func TestAzureRefuses(t *testing.T) {
	a, query := azure(t)
	o := noRetries
	o.Env = []string{"AZURE_STORAGE_KEY=" + azureKey}
	for _, err := range tryAllOperations(t, open(t, "azblob://none"+query, o)) {
		expectProblem(t, err, NoBucket)
	}
	b := open(t, "azblob://kept"+query, o)
	for _, c := range []struct {
		status int
		code   string
		want   Code
	}{
		{403, "AuthenticationFailed", Credentials}, {403, "AuthorizationPermissionMismatch", Permission}, {503, "ServerBusy", Throttled},
		{500, "InternalError", Server}, {403, "", Permission}, {500, "", Server}, {400, "InvalidUri", Refused},
	} {
		a.mu.Lock()
		a.fail, a.code = c.code, c.status
		if a.fail == "" {
			a.fail = " "
		}
		a.mu.Unlock()
		if err := b.Put(t.Context(), "config", nil); CodeOf(err) != c.want {
			t.Errorf("%d %s: %v", c.status, c.code, err)
		}
	}
	o.Env = []string{"AZURE_STORAGE_ACCOUNT=account", "AZURE_STORAGE_SAS_TOKEN=sv=1&sig=wrong-secret"}
	_, err := Open(t.Context(), "azblob://kept?storage_account=other", o)
	expectProblem(t, err, BadURL)
	_, err = Open(t.Context(), "azblob://kept", noRetries)
	expectProblem(t, err, Credentials)
}

func TestAzureWithDirectoriesAndACreateOnlySignature(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			w.Header().Set("X-Ms-Error-Code", "UnauthorizedBlobOverwrite")
			w.WriteHeader(http.StatusForbidden)
			return
		}
		metadata := ""
		if r.URL.Query().Get("include") == "metadata" {
			metadata = "<Metadata><hdi_isfolder>true</hdi_isfolder></Metadata>"
		}
		fmt.Fprintf(w, "<EnumerationResults><Blobs><Blob><Name>check</Name>%s</Blob></Blobs></EnumerationResults>", metadata)
	}))
	t.Cleanup(server.Close)
	b := open(t, "azblob://kept?storage_account=account&protocol=http&domain="+server.Listener.Addr().String(),
		Options{Patience: -1, Env: []string{"AZURE_STORAGE_KEY=" + azureKey}})
	for object, err := range b.List(t.Context(), "") {
		t.Errorf("got %+v and error %v, want an empty list", object, err)
	}
	if err := b.Put(t.Context(), "format", nil); !errors.Is(err, backup.ErrExists) {
		t.Errorf("got %v, want %v", err, backup.ErrExists)
	}
}

func TestAConnectionStringMustAgreeWithTheURL(t *testing.T) {
	offline(t)
	t.Setenv("AZURE_STORAGE_CONNECTION_STRING", "AccountName=account;BlobEndpoint=http://127.0.0.1:1/account;AccountKey="+azureKey)
	for query, want := range map[string]Code{
		"": "", "storage_account=account&domain=127.0.0.1:1&protocol=http": "",
		"storage_account=other": BadURL, "domain=127.0.0.1:2": BadURL, "protocol=https": BadURL,
	} {
		_, err := Open(t.Context(), "azblob://kept?"+query, Options{}) // sends no request
		if got := CodeOf(err); got != want {
			t.Errorf("%s: got %v, want the code %q", query, err, string(want))
		}
	}
}

func TestASignatureIsRefusedOnlyForAnotherAddress(t *testing.T) {
	offline(t)
	o := Options{Env: []string{"AZURE_STORAGE_ACCOUNT=account", "AZURE_STORAGE_SAS_TOKEN=sv=1&sig=secret"}}
	for query, want := range map[string]Code{
		"protocol=https": "", "domain=blob.core.windows.net": "",
		"protocol=http": BadURL, "domain=example.invalid": BadURL, "storage_account=other": BadURL,
	} {
		_, err := Open(t.Context(), "azblob://kept?"+query, o) // sends no request
		if got := CodeOf(err); got != want {
			t.Errorf("%s: got %v, want the code %q", query, err, string(want))
		}
	}
}
