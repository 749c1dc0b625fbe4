package store

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"roundtable/internal/netfault"
)

// azureSignIn gets tokens from a credential, and watches the requests that this takes.
type azureSignIn struct {
	signIn
	credential azcore.TokenCredential
}

// newAzureSignIn signs in as the principal specified in Options.Env, or else uses Azure's default credential sources.
func newAzureSignIn(env *environment, o policy.ClientOptions, rt *transport) (s *azureSignIn, err error) {
	s = &azureSignIn{}
	watch := []policy.Policy{s}
	if client := env.fromList("AZURE_CLIENT_ID"); client != "" {
		o.PerRetryPolicies = watch
		s.credential, err = azurePrincipal(env, client, o)
		return s, err
	}
	// The default sources have timeouts and retries of their own, and one of them needs a plain http.Transport.
	plain := &http.Transport{DisableKeepAlives: true, TLSHandshakeTimeout: rt.stall, ResponseHeaderTimeout: rt.stall}
	rt.share(plain)
	s.credential, err = azidentity.NewDefaultAzureCredential(&azidentity.DefaultAzureCredentialOptions{
		ClientOptions: policy.ClientOptions{Transport: &http.Client{Transport: plain}, PerRetryPolicies: watch},
	})
	return s, err
}

// GetToken implements azcore.TokenCredential.
func (s *azureSignIn) GetToken(ctx context.Context, o policy.TokenRequestOptions) (azcore.AccessToken, error) {
	var token azcore.AccessToken
	err := s.run(func() (err error) {
		token, err = s.credential.GetToken(ctx, o)
		return err
	})
	return token, err
}

// Do implements policy.Policy.
func (s *azureSignIn) Do(req *policy.Request) (*http.Response, error) {
	resp, err := req.Next()
	s.observe(err)
	return resp, err
}

func classifyAzureSignIn(err error) (diagnosis, bool) {
	network, unanswered := diagnoseSignIn(err)
	failed, ok := errors.AsType[*azidentity.AuthenticationFailedError](err)
	switch {
	case !ok && strings.Contains(err.Error(), "DefaultAzureCredential"):
		// No source had credentials. If one did not answer, this host may have none, or have them a moment later.
		return diagnosis{code: Credentials, temporary: network.temporary}, true
	case unanswered:
		return network, true
	case !ok:
		return diagnosis{}, false
	case failed.RawResponse == nil:
		return diagnoseAzureText(failed.Error()), true
	}
	v := diagnoseTokenResponse(failed.RawResponse)
	var details struct {
		Code        string `json:"error"`
		Description string `json:"error_description"`
	}
	if body, err := runtime.Payload(failed.RawResponse); err == nil && json.Unmarshal(body, &details) == nil {
		v.text = strings.TrimSpace(details.Code + " " + details.Description)
	}
	return v, true
}

// diagnoseAzureText interprets a failed sign-in of which the library has kept only the text.
func diagnoseAzureText(text string) diagnosis {
	if kind := netfault.OfText(text); kind.Passes() {
		return diagnoseKind(kind)
	}
	return diagnosis{code: Credentials}
}
