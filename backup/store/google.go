package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"roundtable/internal/netfault"
	"roundtable/internal/textfile"
)

// googleScope permits a token to read, write and delete objects.
const googleScope = "https://www.googleapis.com/auth/devstorage.read_write"

const googleKeyFile = "GOOGLE_APPLICATION_CREDENTIALS"

// googleAuthTransport adds a token to each request.
func googleAuthTransport(ctx context.Context, rt *transport, env *environment) (http.RoundTripper, error) {
	s := &signIn{}
	client := rt.client()
	client.Transport = signInTransport{rt, s}
	found, err := googleCredentials(context.WithValue(context.WithoutCancel(ctx), oauth2.HTTPClient, client), env)
	if err != nil {
		return nil, err
	}
	return &oauth2.Transport{Base: rt, Source: taggedTokenSource{found.TokenSource, s}}, nil
}

// googleCredentials loads the credentials file named in Options.Env, or else Google's default credentials.
func googleCredentials(ctx context.Context, env *environment) (*google.Credentials, error) {
	path := env.fromList(googleKeyFile)
	if path == "" {
		path = os.Getenv(googleKeyFile) // read it here; the library's error would quote the value
	}
	if path == "" {
		return google.FindDefaultCredentials(ctx, googleScope)
	}
	data, err := readNamedFile(googleKeyFile, path, textfile.ReadTidy)
	if err != nil {
		return nil, err
	}
	var kind struct {
		Type google.CredentialsType `json:"type"`
	}
	if json.Unmarshal(data, &kind) != nil {
		return nil, errors.New(path + " is not a Google credentials file") // Unmarshal's error may contain parts of the file
	}
	return google.CredentialsFromJSONWithType(ctx, data, kind.Type, googleScope)
}

// taggedTokenSource wraps a token source's errors, to distinguish them from bucket errors.
type taggedTokenSource struct {
	oauth2.TokenSource
	signIn *signIn
}

// Token implements oauth2.TokenSource.
func (t taggedTokenSource) Token() (*oauth2.Token, error) {
	var token *oauth2.Token
	err := t.signIn.run(func() (err error) {
		token, err = t.TokenSource.Token()
		return err
	})
	if err != nil {
		return nil, &tokenError{err}
	}
	return token, nil
}

type tokenError struct{ error }

func (e *tokenError) Unwrap() error { return e.error }

// tokenStatus extracts the HTTP status from library errors that include it only as text. The library also flattens
// network errors into text.
var tokenStatus = regexp.MustCompile(`(?:status code|compute: Received) (\d{3})|cannot fetch token: `)

func (e *tokenError) classify() diagnosis {
	if v, ok := diagnoseSignIn(e.error); ok {
		return v
	}
	if answer, ok := errors.AsType[*oauth2.RetrieveError](e.error); ok {
		details := struct {
			Code        string `json:"error"`
			Description string `json:"error_description"`
		}{answer.ErrorCode, answer.ErrorDescription}
		if details.Code == "" {
			_ = json.Unmarshal(answer.Body, &details) // on failure, the status is enough
		}
		v := diagnoseTokenResponse(answer.Response)
		v.text = cmp.Or(strings.TrimSpace(details.Code+" "+details.Description), answer.Response.Status)
		if strings.Contains(details.Description, "iat") {
			// "Token must be a short-lived token ... Check your iat and exp values"
			v.code = Clock
		}
		return v
	}
	if v, ok := diagnoseNetwork(e.error); ok { // the metadata server has a client of its own
		return v
	}
	switch found := tokenStatus.FindStringSubmatch(e.Error()); {
	case found == nil:
	case found[1] == "":
		return diagnosis{code: Unreachable, temporary: true}
	default:
		code, _ := strconv.Atoi(found[1])
		if kind := netfault.OfStatus(code); kind.Passes() {
			return diagnoseKind(kind)
		}
		return diagnosis{code: Credentials}
	}
	if kind := netfault.OfText(e.Error()); kind.Passes() {
		return diagnoseKind(kind)
	}
	return diagnosis{code: Credentials}
}
