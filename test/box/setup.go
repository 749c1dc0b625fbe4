package box

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"roundtable/drill"
	"roundtable/internal/proc"
	"roundtable/test/fakes"
	"roundtable/test/setup"
)

// customSetup is what a box needs for the custom setup of test/setup. The sandbox's repository stays in its folder,
// which an S3 server offers as a bucket.
type customSetup struct {
	t            *testing.T // the box's own, which outlasts its subtests
	credentials  string     // the text of a member's env_file
	proxyAddress string     // the same in every network namespace
	proxy        *setup.Proxy

	mu      sync.Mutex
	started map[*drill.Member]bool
}

// newCustomSetup returns nil in the default setup. It adds the proxy to the managers' environment.
func newCustomSetup(t *testing.T, o *drill.Options) *customSetup {
	t.Helper()
	if !setup.IsCustom() {
		return nil
	}
	c := &customSetup{t: t, proxyAddress: FreeAddress(t), started: map[*drill.Member]bool{}}
	c.proxy = setup.NewProxy(t, fakes.S3In(t, o.Dir).URL)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", c.proxyAddress)
	Must(t, err)
	c.proxy.Serve(listener)
	authority := setup.Save(t, filepath.Join(o.Dir, "store-ca.pem"), c.proxy.Certificate)
	c.credentials = fmt.Sprintf("AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\nSSL_CERT_FILE=%s\n",
		fakes.S3RootKey, fakes.S3RootSecret, authority)
	o.Env = append(c.environment(), o.Env...)
	return c
}

// environment is what the manual puts into /etc/roundtable/environment.
func (c *customSetup) environment() []string {
	return []string{"https_proxy=http://" + c.proxyAddress, "no_proxy=10.0.0.0/8,172.16.0.0/12,192.168.0.0/16"}
}

// Environment returns the variables that an operator's shell needs on the box's hosts.
func (b *Box) Environment() []string {
	if b.custom == nil {
		return nil
	}
	return b.custom.environment()
}

// Proxy returns the proxy in front of the repository, or nil in the default setup.
func (b *Box) Proxy() *setup.Proxy {
	if b.custom == nil {
		return nil
	}
	return b.custom.proxy
}

// Start starts every manager, in the chosen setup.
func (b *Box) Start() error {
	return b.startWith(b.Sandbox.Start, b.Managers()...)
}

// StartMember starts one manager, in the chosen setup. Any goroutine may call it for a member that has run before.
func (b *Box) StartMember(m *drill.Member) error {
	return b.startWith(func() error { return b.Sandbox.StartMember(m) }, m)
}

// startWith applies the setup at a member's first start, so that it covers all that the test has configured.
func (b *Box) startWith(start func() error, members ...*drill.Member) error {
	c := b.custom
	if c == nil {
		return start()
	}
	fresh := c.markStarted(members)
	for _, m := range fresh {
		c.moveRepositoryBehindProxy(m, b.Repository())
		setup.Apply(c.t, m.Home)
	}
	if len(fresh) > 0 {
		setup.Resave(c.t, filepath.Join(b.Dir, "*.key"), filepath.Join(b.JobsDir(), "*.toml"), filepath.Join(b.JobsDir(), "*.key"))
	}
	err := start()
	if err != nil || !b.hasNamespaces {
		return err
	}
	for _, m := range fresh {
		err = errors.Join(err, c.serveProxyTo(m))
	}
	return err
}

// markStarted returns the members that start for the first time.
func (c *customSetup) markStarted(members []*drill.Member) (fresh []*drill.Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range members {
		if !c.started[m] {
			c.started[m] = true
			fresh = append(fresh, m)
		}
	}
	return fresh
}

// moveRepositoryBehindProxy changes a member's configuration, unless the test has given it another repository.
func (c *customSetup) moveRepositoryBehindProxy(m *drill.Member, folder string) {
	inFolder := fmt.Sprintf("url = %q\n", (&url.URL{Scheme: "file", Path: folder}).String())
	config := ReadConfig(c.t, m)
	if !strings.Contains(config, inFolder) {
		return
	}
	setup.Save(c.t, filepath.Join(m.Home, "store.env"), c.credentials)
	inBucket := fmt.Sprintf("url = \"s3://%s?endpoint=https://%s\"\nenv_file = \"store.env\"\n",
		filepath.Base(folder), setup.StoreHost)
	WriteConfig(c.t, m, strings.Replace(config, inFolder, inBucket, 1))
}

// serveProxyTo lets a running member reach the proxy from its network namespace.
func (c *customSetup) serveProxyTo(m *drill.Member) error {
	namespace, err := os.Open(proc.Default.Path(m.PID(), "ns/net"))
	if err != nil {
		return err
	}
	defer namespace.Close()
	var listener net.Listener
	var inside sync.WaitGroup
	inside.Go(func() {
		runtime.LockOSThread() // never unlocked, so that the thread ends with this goroutine
		err = unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			listener, err = new(net.ListenConfig).Listen(c.t.Context(), "tcp", c.proxyAddress)
		}
	})
	inside.Wait()
	if err != nil {
		return fmt.Errorf("serving the proxy to %s: %w", m.ID, err)
	}
	c.proxy.Serve(listener)
	return nil
}

// ReadConfig returns a member's config.toml, for a test that edits or searches it.
func ReadConfig(t *testing.T, m *drill.Member) string {
	t.Helper()
	return setup.Load(t, filepath.Join(m.Home, "config.toml"))
}

// WriteConfig replaces a member's config.toml, as the setup's user would save it.
func WriteConfig(t *testing.T, m *drill.Member, text string) {
	t.Helper()
	setup.Save(t, filepath.Join(m.Home, "config.toml"), text)
}

// DataPath returns where a member has a file or folder that is at name below a data folder with the default layout.
func DataPath(m *drill.Member, name string) string { return setup.FoldersOf(m.Home).Path(name) }

// DeleteData deletes all folders of a member's node.
func DeleteData(m *drill.Member) error { return setup.FoldersOf(m.Home).Delete() }
