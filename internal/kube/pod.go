package kube

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"roundtable/internal/hint"
)

// Error says why a ConfigMap cannot be read, and what to do. It contains no token or ConfigMap data.
type Error struct{ Text, Hint string }

func (e *Error) Error() string { return hint.Format(e.Text, e.Hint) }

// accountFolder is where Kubernetes mounts a service account.
const accountFolder = "/var/run/secrets/kubernetes.io/serviceaccount"

// Pod holds what a pod needs to reach its cluster's API.
type Pod struct {
	URL    string // of the API server
	Folder string // contains token, ca.crt and namespace, which may change
}

// Here returns the pod that this process runs in.
func Here() (Pod, error) {
	host := os.Getenv("KUBERNETES_SERVICE_HOST")
	port := os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return Pod{}, &Error{"this manager is not running in a Kubernetes pod: KUBERNETES_SERVICE_HOST is not set", ""}
	}
	return Pod{"https://" + net.JoinHostPort(host, port), accountFolder}, nil
}

// file reads a service account file. It is never cached, because the kubelet replaces the token long before it expires.
func (p Pod) file(name string) (string, error) {
	text, err := os.ReadFile(filepath.Join(p.Folder, name))
	text = bytes.TrimSpace(text)
	if err == nil && len(text) == 0 {
		err = fmt.Errorf("%s is empty", filepath.Join(p.Folder, name))
	}
	if err != nil {
		return "", &Error{"the pod has no service account: " + err.Error(), "mount its token into the manager's container: deploy/kubernetes/configmap"}
	}
	return string(text), nil
}

const (
	dialTimeout  = 5 * time.Second
	pingIdleTime = 10 * time.Second // idle time before a ping
	pingTimeout  = 5 * time.Second
)

// client trusts only the cluster's CA. Pings detect a connection that died silently.
func (p Pod) client() (*http.Client, error) {
	ca, err := p.file("ca.crt")
	if err != nil {
		return nil, err
	}
	trusted := x509.NewCertPool()
	if !trusted.AppendCertsFromPEM([]byte(ca)) {
		return nil, &Error{filepath.Join(p.Folder, "ca.crt") + " has no certificate", "it is mounted with the service account's token"}
	}
	return &http.Client{
		Transport: &http.Transport{
			DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, TLSHandshakeTimeout: dialTimeout,
			ResponseHeaderTimeout: responseTimeout,
			TLSClientConfig:       &tls.Config{RootCAs: trusted, MinVersion: tls.VersionTLS12}, ForceAttemptHTTP2: true,
			IdleConnTimeout: time.Second, // a canceled request may release its connection after CloseIdleConnections
			HTTP2:           &http.HTTP2Config{SendPingTimeout: pingIdleTime, PingTimeout: pingTimeout},
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return errors.New("the API server redirects") }, // protects the token
	}, nil
}

func (m ConfigMap) statusError(status int, detail string) error {
	detail = strings.Join(strings.Fields(detail), " ")
	detail = detail[:min(len(detail), 300)]
	switch status {
	case http.StatusUnauthorized:
		return &Error{"the API server refuses the service account's token (401)", "does the account still exist? A new pod gets a new token"}
	case http.StatusForbidden:
		return &Error{"the API server denies access (403): " + detail, fmt.Sprintf(
			"the service account needs a Role in namespace %s with the rule {apiGroups: [\"\"], resources: [configmaps], resourceNames: [%s], verbs: [list, watch]}, and a RoleBinding", m.Namespace, m.Name)}
	case http.StatusNotFound:
		return &Error{"the API server does not serve ConfigMaps (404): " + detail,
			"does KUBERNETES_SERVICE_HOST point to the API server?"}
	}
	return &Error{fmt.Sprintf("the API server returned status %d: %s", status, detail), ""}
}
