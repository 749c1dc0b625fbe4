// Package setup creates the homes of managers, for roundtable init and attach: configuration, certificates, tokens and
// keys. It is safe to run again after an interruption, because config.toml is written last. Start with setup.go;
// neighbor.go finds the other instances on the host.
package setup

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/node"
	"roundtable/node/trial"
)

// Host holds the I/O and other dependencies of this package.
type Host struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Now            func() time.Time
	// Client returns the HTTP client for a join request.
	Client func(*tls.Config) *http.Client
	// Overview queries a home's manager. If nil, init cannot change the options of a member that has ever been ready.
	Overview func(ctx context.Context, home string) (wire.Overview, error)
}

func (h Host) printf(format string, args ...any) {
	p := term.Printer{Writer: h.Stdout, Width: term.Columns(h.Stdout)}
	for line := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		p.Line("%s", line)
	}
}

// Run validates the options, and creates the homes that they describe.
func Run(ctx context.Context, host Host, opts Options) error {
	if opts.From != "" {
		return copyHome(host, opts)
	}
	if err := opts.Check(); err != nil {
		return err
	}
	opts.useHomeFiles()
	if opts.restores() {
		if err := opts.readRecord(ctx, host); err != nil {
			return err
		}
	}
	if err := checkNodeos(ctx, host, opts); err != nil {
		return err
	}
	switch {
	case opts.Dir != "":
		return createAll(host, opts)
	case opts.Join != "":
		return Join(ctx, host, opts)
	}
	return Found(host, opts)
}

// checkNodeos rejects a nodeos whose blocks the gate could not sign. If nodeos is not installed yet or its dry run is
// inconclusive, the check passes with a note. If nodeos later proves incompatible, the member becomes unfit.
func checkNodeos(ctx context.Context, host Host, opts Options) error {
	if !opts.Signs() || (opts.Dir != "" && len(opts.Witnesses)+len(opts.Readers) >= len(opts.Members)) {
		return nil
	}
	path, err := exec.LookPath(opts.Nodeos)
	if errors.Is(err, fs.ErrPermission) {
		host.printf("Not checked: this user may not run %s. A script needs chmod 755.", opts.Nodeos)
		return nil
	}
	if err != nil {
		host.printf("Not checked: whether %s works with the signing gate. It is not installed here.", opts.Nodeos)
		return nil //nolint:nilerr // homes are often created before nodeos is installed, or on another machine
	}
	warnings, err := trial.CheckProgram(ctx, node.Program{Path: path, Home: opts.Home})
	for _, warning := range warnings {
		host.printf("Warning: %s: %s", path, warning)
	}
	switch {
	case errors.Is(err, trial.ErrGateUnsupported):
		return exit.New(exit.Failed, err.Error(), "nothing was changed; choose another binary with --nodeos")
	case err != nil && ctx.Err() == nil:
		host.printf("Not checked: %v", err)
	}
	return ctx.Err()
}
