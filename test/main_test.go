package test

import (
	"os"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/drill"
	"roundtable/test/binaries"
	"roundtable/test/box"
)

var built string

func TestMain(m *testing.M) {
	binaries.Parallel(5)
	os.Exit(binaries.Main(m, &built, "cmd/roundtable", "cmd/simnodeos"))
}

// sandbox is a sandbox of real processes.
type sandbox struct{ *box.Box }

// layOut creates a sandbox without starting it.
func layOut(t *testing.T, o drill.Options) *sandbox {
	t.Helper()
	return &sandbox{box.New(t, built, o)}
}

// start starts a sandbox and waits until it produces.
func start(t *testing.T, o drill.Options) *sandbox {
	t.Helper()
	b := layOut(t, o)
	b.Up()
	return b
}

// direct returns a client that sends each request once, to one member.
func (b *sandbox) direct(c client.Config) *client.Client {
	b.T.Helper()
	c.Direct, c.Timeout = true, 10*time.Second
	direct, err := client.New(c)
	box.Must(b.T, err)
	b.T.Cleanup(direct.Close)
	return direct
}
