package store

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	azclouds "github.com/Azure/azure-sdk-for-go/sdk/azcore/cloud"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"roundtable/internal/textfile"
)

// azureAccount is an account's address.
type azureAccount struct {
	name, domain, protocol string
	emulator               bool
}

// url returns the account's URL. On localhost or an emulator, which have no DNS name for the account, its name goes in
// the path.
func (a azureAccount) url() (string, error) {
	domain := cmp.Or(a.domain, "blob.core.windows.net")
	protocol := cmp.Or(a.protocol, "https")
	if protocol != "http" && protocol != "https" {
		return "", errors.New("protocol must be http or https")
	}
	if a.emulator || strings.HasPrefix(domain, "127.0.0.1") || strings.HasPrefix(domain, "localhost") {
		return protocol + "://" + domain + "/" + a.name, nil
	}
	return protocol + "://" + a.name + "." + domain, nil
}

// azureSecrets are the variables that each grant access on their own. If Options.Env sets any of them, none is read
// from the process's environment.
var azureSecrets = []string{
	"AZURE_STORAGE_KEY", "AZURE_STORAGE_SAS_TOKEN", "AZURE_STORAGE_CONNECTION_STRING", "AZURE_STORAGEBLOB_CONNECTIONSTRING", "AZURE_CLIENT_ID",
}

// azureAPIVersion is the version of the blob service's API that we request. The library's default is the newest one,
// which accounts and emulators refuse until they are updated.
const azureAPIVersion = "2026-06-06"

// azureVersionPolicy requests azureAPIVersion. The blob client does not support ClientOptions.APIVersion.
type azureVersionPolicy struct{}

func (azureVersionPolicy) Do(req *policy.Request) (*http.Response, error) {
	req.Raw().Header["x-ms-version"] = []string{azureAPIVersion} // the library's key is lowercase; Set would add another
	return req.Next()
}

// azureContainer returns a client that authenticates with a shared key, a shared access signature, a connection string,
// or a principal.
func azureContainer(u *url.URL, env *environment, rt *transport) (*container.Client, error) {
	o := policy.ClientOptions{
		Transport: rt.client(),
		Retry:     policy.RetryOptions{MaxRetries: -1}, // the Bucket retries
	}
	account := azureAccount{name: env.get("AZURE_STORAGE_ACCOUNT"), domain: env.get("AZURE_STORAGE_DOMAIN"), protocol: env.get("AZURE_STORAGE_PROTOCOL")}
	account.emulator, _ = strconv.ParseBool(env.get("AZURE_STORAGE_IS_LOCAL_EMULATOR"))
	secret := env.get
	if env.has(azureSecrets...) {
		secret = env.fromList
	}
	connection := secret("AZURE_STORAGE_CONNECTION_STRING", "AZURE_STORAGEBLOB_CONNECTIONSTRING")
	envAccount := account
	for name, values := range u.Query() {
		switch name {
		case "storage_account":
			account.name = values[0]
		case "domain":
			account.domain = values[0]
		case "protocol":
			account.protocol = values[0]
		case "localemu":
			account.emulator, _ = strconv.ParseBool(values[0])
		}
	}
	options := &container.ClientOptions{ClientOptions: o}
	options.PerCallPolicies = []policy.Policy{azureVersionPolicy{}}
	key := secret("AZURE_STORAGE_KEY")
	sas := secret("AZURE_STORAGE_SAS_TOKEN")
	if key == "" && sas == "" && connection != "" {
		return azureConnect(u, connection, options)
	}
	if account.name == "" {
		return nil, problem(Credentials, errors.New("no storage account is set: add storage_account=... to the URL, "+
			"or set AZURE_STORAGE_ACCOUNT"), "")
	}
	accountURL, err := account.url()
	if err != nil {
		return nil, problem(BadURL, err, "")
	}
	containerURL := accountURL + "/" + u.Host
	switch {
	case key != "":
		shared, err := container.NewSharedKeyCredential(account.name, key)
		if err != nil {
			return nil, problem(Credentials, errors.New("AZURE_STORAGE_KEY is not valid base64"), "")
		}
		return container.NewClientWithSharedKeyCredential(containerURL, shared, options)
	case sas != "":
		envURL, _ := envAccount.url()                      // "" if it is invalid
		if envAccount.name != "" && envURL != accountURL { // the URL must not redirect the token to another account
			return nil, problem(BadURL, errors.New("AZURE_STORAGE_SAS_TOKEN is for a different account or host"), "")
		}
		return container.NewClientWithNoCredential(containerURL+"?"+strings.TrimPrefix(sas, "?"), options)
	}
	identity, err := newAzureSignIn(env, o, rt)
	if err != nil {
		return nil, err
	}
	return container.NewClient(containerURL, identity, options)
}

// azureConnect returns a client for a connection string. The string has an address of its own, and may be meant for
// another tool, so it is refused if it contradicts the URL.
func azureConnect(u *url.URL, connection string, options *container.ClientOptions) (*container.Client, error) {
	client, err := container.NewClientFromConnectionString(connection, u.Host, options)
	if err != nil {
		return nil, err
	}
	address, err := url.Parse(client.URL())
	if err != nil {
		return nil, problem(BadEnv, errors.New("the connection string has no valid address"), "")
	}
	q := u.Query()
	account := q.Get("storage_account")
	inAccount := strings.HasPrefix(address.Host, account+".") || strings.HasPrefix(address.Path, "/"+account+"/")
	namesAccount := slices.Contains(strings.Split(connection, ";"), "AccountName="+account) // for a custom domain
	agrees := map[string]bool{
		"storage_account": inAccount || namesAccount,
		"domain":          strings.HasSuffix("."+address.Host, "."+q.Get("domain")),
		"protocol":        address.Scheme == q.Get("protocol"),
	}
	for _, name := range slices.Sorted(maps.Keys(agrees)) {
		if q.Get(name) != "" && !agrees[name] {
			return nil, &Problem{
				Code: BadURL, Err: fmt.Errorf("the connection string is for another %s than the URL", name),
				Hint: "put the credentials for this URL into env_file, or remove " + name + " from the URL",
			}
		}
	}
	return client, nil
}

// azurePrincipal signs in as the principal specified in Options.Env.
func azurePrincipal(env *environment, client string, o policy.ClientOptions) (azcore.TokenCredential, error) {
	private := false // true if the authority is not one of Microsoft's known clouds
	if authority := env.fromList("AZURE_AUTHORITY_HOST"); authority != "" {
		o.Cloud = azclouds.Configuration{ActiveDirectoryAuthorityHost: authority}
		private = !slices.ContainsFunc([]azclouds.Configuration{azclouds.AzurePublic, azclouds.AzureChina, azclouds.AzureGovernment}, func(c azclouds.Configuration) bool {
			return strings.TrimSuffix(c.ActiveDirectoryAuthorityHost, "/") == strings.TrimSuffix(authority, "/")
		})
	}
	tenant := env.fromList("AZURE_TENANT_ID")
	if secret := env.fromList("AZURE_CLIENT_SECRET"); secret != "" {
		return azidentity.NewClientSecretCredential(tenant, client, secret, &azidentity.ClientSecretCredentialOptions{ClientOptions: o, DisableInstanceDiscovery: private})
	}
	if path := env.fromList("AZURE_CLIENT_CERTIFICATE_PATH"); path != "" {
		data, err := readNamedFile("AZURE_CLIENT_CERTIFICATE_PATH", path, readCertificate)
		if err != nil {
			return nil, err
		}
		chain, key, err := azidentity.ParseCertificates(data, []byte(env.fromList("AZURE_CLIENT_CERTIFICATE_PASSWORD")))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		sendChain, _ := strconv.ParseBool(env.fromList("AZURE_CLIENT_SEND_CERTIFICATE_CHAIN"))
		return azidentity.NewClientCertificateCredential(tenant, client, chain, key, &azidentity.ClientCertificateCredentialOptions{
			ClientOptions: o, DisableInstanceDiscovery: private, SendCertificateChain: sendChain,
		})
	}
	if path := env.fromList("AZURE_FEDERATED_TOKEN_FILE"); path != "" {
		if tenant == "" {
			return nil, errors.New("AZURE_FEDERATED_TOKEN_FILE is set without AZURE_TENANT_ID")
		}
		return azidentity.NewWorkloadIdentityCredential(&azidentity.WorkloadIdentityCredentialOptions{
			ClientOptions: o, DisableInstanceDiscovery: private, ClientID: client, TenantID: tenant, TokenFilePath: path,
		})
	}
	return azidentity.NewManagedIdentityCredential(&azidentity.ManagedIdentityCredentialOptions{ClientOptions: o, ID: azidentity.ClientID(client)})
}

// readCertificate reads a file in either of the formats that Azure's library takes: PEM, which is text, or PKCS #12.
func readCertificate(file string) ([]byte, error) {
	content, err := textfile.ReadBytes(file)
	if err != nil {
		return nil, err
	}
	if text, _ := textfile.Decode(content); !bytes.Contains(text, []byte("BEGIN ")) {
		return content, nil
	}
	return textfile.DecodeTidy(content)
}
