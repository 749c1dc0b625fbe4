package drill

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/internal/netutil"
)

// Show runs the sandbox for interactive use until ctx is canceled or a nonzero length has elapsed. page is optional: it
// serves the web page for the given servers and returns its address.
func (s *Sandbox) Show(ctx context.Context, w io.Writer, length time.Duration, page func(ctx context.Context, servers []string) (string, error)) error {
	return s.withCluster(ctx, func(d *drill) error {
		o, err := d.Overview(ctx)
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "the cluster is up; the holder is %s\n", o.Holder())
		if page != nil {
			var sockets []string
			for _, m := range s.Members {
				sockets = append(sockets, netutil.SocketURL(filepath.Join(m.Home, "api.sock")))
			}
			if address, err := page(ctx, sockets); err != nil {
				fmt.Fprintf(w, "its web page cannot be served: %v\n", err)
			} else {
				fmt.Fprintf(w, "\nIts web page:\n  %s\n", address)
			}
		}
		exports, err := s.exports()
		if err != nil {
			return err
		}
		job, err := s.suggestJob()
		if err != nil {
			return err
		}
		fmt.Fprintln(w, "\nIn another terminal:")
		program, alias := s.invocation()
		fmt.Fprintf(w, "  %s\n\n", strings.Join(append(alias, exports...), "\n  "))
		fmt.Fprintf(w, "  %s\n", strings.Join(s.suggestions(o.Holder()), "\n  "))
		fmt.Fprintln(w, "\nTry a job. It runs every 5 s on the standbys in turn, and keeps running if you kill one:")
		fmt.Fprintf(w, "  %s\n", strings.Join(job, "\n  "))
		if len(s.Readers) > 0 {
			fmt.Fprintf(w, "\nFollow the blocks of a reader:\n  %s\n", strings.Join(s.suggestStream(), "\n  "))
		}
		fmt.Fprintf(w, "\nEverything is in %s. ^C ends it.\n", s.Dir)
		if length > 0 {
			var done context.CancelFunc
			ctx, done = context.WithTimeout(ctx, length)
			defer done()
		}
		s.reportExits(ctx, w, program)
		return nil
	})
}

// exports returns the shell commands that point the CLI at this cluster.
func (s *Sandbox) exports() ([]string, error) {
	var servers []string
	for _, m := range s.Members {
		_, address, _ := strings.Cut(m.API, "://")
		servers = append(servers, address)
	}
	lines := []string{"export ROUNDTABLE_SERVER=" + strings.Join(servers, ",")}
	if s.secure == nil {
		return lines, nil
	}
	token := filepath.Join(s.Dir, "admin.token")
	if err := os.WriteFile(token, []byte(s.Token(fsm.RoleAdmin)+"\n"), 0o600); err != nil {
		return nil, fmt.Errorf("drill: %w", err)
	}
	return append(lines, "export ROUNDTABLE_CA="+hint.Quote(s.Members[0].Files().CA), "export ROUNDTABLE_TOKEN_FILE="+hint.Quote(token)), nil
}

func (s *Sandbox) suggestions(holder string) []string {
	lines := []string{"roundtable status --watch", "roundtable handoff --wait"}
	if n := len(s.versions); n > 0 {
		lines = append(lines, "roundtable upgrade "+s.versions[n-1].tag+" --wait")
	}
	lines = append(lines, "roundtable backup create --wait")
	if m, err := s.Member(holder); err == nil {
		lines = append(lines, fmt.Sprintf("kill -9 %-15d # %s: another member takes over", m.pid.Load(), m.ID))
	}
	return lines
}

// invocation returns the shell command that runs the binary, and an alias for it if it is not on PATH.
func (s *Sandbox) invocation() (program string, alias []string) {
	found, err := exec.LookPath("roundtable")
	if err == nil {
		is, err1 := os.Stat(found)
		own, err2 := os.Stat(s.opts.Roundtable)
		if err1 == nil && err2 == nil && os.SameFile(is, own) {
			return "roundtable", nil
		}
	}
	program = hint.Quote(s.opts.Roundtable)
	return program, []string{"alias roundtable=" + program}
}

// reportExits prints a message whenever a manager exits, until ctx is canceled.
func (s *Sandbox) reportExits(ctx context.Context, w io.Writer, program string) {
	exited := make(chan *Member)
	for _, m := range s.Managers() {
		go func() {
			select {
			case <-m.process.done:
				select {
				case exited <- m:
				case <-ctx.Done():
				}
			case <-ctx.Done():
			}
		}()
	}
	for {
		select {
		case m := <-exited:
			fmt.Fprintf(w, "%s  %s exited: %s. Start it again in another terminal:\n  %s run --home %s\n",
				time.Now().UTC().Format(time.TimeOnly), m.ID, m.process.cmd.ProcessState, program, hint.Quote(m.Home))
		case <-ctx.Done():
			return
		}
	}
}
