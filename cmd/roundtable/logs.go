package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/config"
	"roundtable/internal/clock"
	"roundtable/internal/netutil"
	"roundtable/manager"
	"roundtable/manager/support"
)

const (
	followPollTimeout = 20 * time.Second       // long-poll time for new lines
	followInterval    = 250 * time.Millisecond // so that a busy log is fetched in batches
	followRetryDelay  = 2 * time.Second
	gapNotice         = "lines are missing here: they were discarded before they could be read"
	onlyBlocksNotice  = "there are only lines about blocks; to see them, add --source nodeos"
)

func logsCommand() *cobra.Command {
	var follow bool
	var since string
	var filter client.LogFilter
	cmd := remote(&cobra.Command{
		Use: "logs MEMBER", Short: "Show the log of a member's manager and nodeos", Args: cobra.ExactArgs(1),
		Long: `Shows a member's recent log. You can ask any member: it forwards the request, even without a
quorum. On the host of a stopped manager, the command shows the saved log. Needs the operate role.

The log includes what hooks and sidecars printed, with any secret of theirs. To share a log, use
"roundtable support", which leaves that out.

Unless you pass --source nodeos, the line that nodeos logs for each block does not count toward
--lines, and is left out on a terminal.`,
		Example:           "roundtable logs m2\nroundtable logs m2 --follow --source nodeos\nroundtable logs m2 --since 1h --level warn",
		ValidArgsFunction: firstArg(completeMembers),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		from, err := parseSinceTime(since, con.now())
		switch {
		case err != nil:
			return err
		case filter.Last < 1:
			return exit.Usagef("", "--lines must be 1 or more, not %d", filter.Last)
		case !slices.Contains([]string{"", "debug", "info", "warn", "error"}, filter.Level):
			return exit.Usagef("", "--level must be debug, info, warn or error, not %q", filter.Level)
		case !slices.Contains([]string{"", wire.SourceManager, wire.SourceNodeos}, filter.Source):
			return exit.Usagef("", "--source must be manager or nodeos, not %q", filter.Source)
		case since != "" && !cmd.Flags().Changed("lines"):
			filter.Last = 0
		}
		filter.Since = from
		ctx, stop := interruptible(cmd)
		defer stop()
		cfg, _ := localConfig(cl) // "roundtable support" reports config errors
		_, _ = cl.Members(ctx)    // finds the other members if the local manager is down
		_ = cl.Discover(ctx)      // on failure, use the configured servers
		err = showLog(ctx, con, &memberLog{cl: cl, member: args[0], filter: filter}, cfg, follow)
		if follow && ctx.Err() != nil {
			return nil // Ctrl-C is the normal way to exit
		}
		return err
	})
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "show new lines until Ctrl-C, even across restarts")
	cmd.Flags().IntVarP(&filter.Last, "lines", "n", 100,
		"start with the last `N` lines; --since alone shows all lines since then")
	cmd.Flags().StringVar(&since, "since", "", "start at a relative time (1h) or at a timestamp (2026-11-21T12:00:00Z)")
	cmd.Flags().StringVar(&filter.Level, "level", "", "lowest level to show: debug, info, warn or error")
	cmd.Flags().StringVar(&filter.Source, "source", "", "show only the lines of one program: manager or nodeos")
	return cmd
}

func showLog(ctx context.Context, con *console, log *memberLog, cfg *config.Config, follow bool) error {
	onTerminal := con.human() && con.out.Width > 0
	hidesBlocks := onTerminal && log.filter.Source != wire.SourceNodeos
	var fetched, shown int
	show := func(page wire.LogPage) error {
		fetched += len(page.Lines)
		if hidesBlocks {
			page.Lines = slices.DeleteFunc(page.Lines, support.IsBlockLine)
		}
		shown += len(page.Lines)
		logList.note(con.err, page.Omitted)
		if page.Gap {
			con.err.Line(gapNotice)
		}
		for _, line := range page.Lines {
			if con.human() {
				printLogLine(con.out, line)
				if line.Output != "" {
					con.out.Raw("    ", line.Output)
				}
				continue
			}
			raw, _ := json.Marshal(line) // cannot fail: only strings and a number
			if err := con.showRecord(raw); err != nil {
				return err
			}
		}
		return con.out.Err
	}
	err := log.read(ctx, show)
	if err != nil && isUnreachable(err) && cfg != nil && cfg.Manager.ID == log.member {
		con.err.Line("%s's manager does not answer; showing its saved log", log.member)
		var saved manager.Saved
		if saved, err = manager.ReadSaved(cfg); err == nil {
			err = log.readSaved(saved, show)
		}
	}
	if err == nil && fetched > 0 && shown == 0 {
		con.err.Line(onlyBlocksNotice)
	}
	if !follow {
		return err
	}
	log.filter.Wait = followPollTimeout
	for pause := followInterval; ; err = log.read(ctx, show) {
		switch {
		case err == nil:
			pause = followInterval
		case !isUnreachable(err):
			return err
		case pause != followRetryDelay:
			con.err.Line("%s does not answer; waiting for it: %s", log.member, err)
			pause = followRetryDelay
		}
		if err := clock.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

func isUnreachable(err error) bool {
	return errors.As(err, new(*client.UnreachableError)) || refusedWith(err, http.StatusServiceUnavailable)
}

// printLogLine indents continuation lines, so that they cannot be mistaken for separate messages. It leaves out
// the line's Output.
func printLogLine(w *term.Printer, l wire.LogLine) {
	first, rest, _ := strings.Cut(strings.TrimSpace(l.Message+"  "+l.Fields), "\n")
	w.Raw("", fmt.Sprintf("%s %-5s %-7s %s", l.At, strings.ToUpper(l.Level), l.Source, first))
	if rest != "" {
		w.Raw("    ", rest)
	}
}

// memberLog reads a member's log and remembers its position.
type memberLog struct {
	cl     *client.Client
	member string
	filter client.LogFilter
}

// fetchLogPage returns the first page of the lines that match a filter.
type fetchLogPage func(client.LogFilter) (wire.LogPage, error)

func (l *memberLog) read(ctx context.Context, show func(wire.LogPage) error) error {
	return l.readFrom(show, func(filter client.LogFilter) (wire.LogPage, error) {
		return tryEachServer(ctx, l.cl, l.member, filter.Wait,
			func(ctx context.Context, c *client.Client) (wire.LogPage, error) {
				return c.Logs(ctx, l.member, filter)
			})
	})
}

func (l *memberLog) readSaved(saved manager.Saved, show func(wire.LogPage) error) error {
	return l.readFrom(show, func(filter client.LogFilter) (wire.LogPage, error) {
		return saved.Logs(filter.After, filter.Last, filter.Since, filter.Level, filter.Source), nil
	})
}

// readFrom shows the lines after the current position. Block lines count toward filter.Last only if nodeos' lines were
// asked for.
func (l *memberLog) readFrom(show func(wire.LogPage) error, fetch fetchLogPage) error {
	if l.filter.Last == 0 || l.filter.Source != "" {
		return showPages(&l.filter, fetch, show)
	}
	tail, err := readTail(l.filter, fetch)
	if err != nil {
		return err
	}
	l.filter.After = tail.Next
	l.filter.Last = 0
	return show(tail)
}

// showPages fetches and shows pages until it reaches the line that was newest at the first fetch. It advances filter.
func showPages(filter *client.LogFilter, fetch fetchLogPage, show func(wire.LogPage) error) error {
	for end := int64(-1); end < 0 || filter.After < end; {
		page, err := fetch(*filter)
		if err != nil {
			return err
		}
		if end < 0 || page.Newest < end {
			end = page.Newest
		}
		filter.After = page.Next
		filter.Last = 0
		if err := show(page); err != nil {
			return err
		}
	}
	return nil
}

// nextServerDelay is how long a server has before the next is asked too.
const nextServerDelay = 2 * time.Second

// tryEachServer sends a request about a member to each known server until one succeeds, since a server may be cut off
// from that member. If all fail, an error response is preferred to a connection error. wait is how long a server may
// hold the request on purpose.
func tryEachServer[T any](ctx context.Context, cl *client.Client, member string, wait time.Duration,
	send func(context.Context, *client.Client) (T, error)) (result T, failure error) {
	type answer struct {
		value T
		err   error
	}
	race := netutil.AskRace[*client.Client, answer]{
		Members: cl.Split(), Delay: wait + nextServerDelay,
		Ask: func(ctx context.Context, c *client.Client) answer {
			value, err := send(ctx, c)
			return answer{value, err}
		},
	}
	best := 0
	for a := range race.Answers(ctx) {
		err := a.err
		if err == nil {
			return a.value, nil
		}
		rank := 1
		if _, answered := errors.AsType[*client.Error](err); answered {
			rank = 2
		}
		if rank > best {
			best = rank
			failure = err
		}
	}
	return result, cmp.Or(failure, ctx.Err())
}

// localConfig returns the configuration of the manager whose socket the client uses, or nil. It may return an invalid
// configuration together with the error.
func localConfig(cl *client.Client) (*config.Config, error) {
	for _, s := range cl.Servers() {
		if socket, local := strings.CutPrefix(s.URL, "unix://"); local {
			return loadConfig(filepath.Dir(socket))
		}
	}
	return nil, nil
}
