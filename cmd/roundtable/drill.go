package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"roundtable/cmd/roundtable/exit"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/internal/fsutil"
	"roundtable/node/trial"
)

// errDrill is returned by a drill that ran and found a problem.
var errDrill = errors.New("the drill did not pass")

// stallHelp explains how machine stalls affect a drill's result.
const stallHelp = `Slots missed during a measured stall of this machine are excused, and counted. If an excuse
is needed although stalls covered more than half of the slots, the missed slots cannot be judged, and
the exit code is 5. A slot that was signed twice is never excused.`

func drillCommand() *cobra.Command {
	var p drill.Plan
	var file, page string
	c := &cobra.Command{
		Use:   "drill SCENARIO...",
		Short: "Repeat scenarios on a sandbox cluster; count missed and double-signed slots",
		Long: `Starts clusters of real processes on loopback and runs each SCENARIO --runs times, with timing drawn
from --seed. An independent checker reads the nodes' ledgers, the chain and the raft logs, and
counts the slots that were due, missed and signed twice.

The scenario "all" runs every scenario that works with the chosen nodeos. --baselines also tests two
conventional setups: one in which the raft leader signs ("leader signs"), and the installed
keepalived. Without root, keepalived is skipped.

Scenarios:
` + drill.Describe() + `
The exit code is 0 if the drill passes, 1 if it fails, and 2 for a usage error. It passes if:

  - no slot was signed twice, and the cluster recovered in every run
  - planned operations, needless failovers and the loss of a leader or standby cost no slot
  - no fault cost more slots than its limit

These are the limits. Those in parentheses apply with --fixed-lease, or with --latency above 20ms.

  the holder is killed, frozen or cut off           2 (7)
  the holder's node freezes, or its signer fails    3 (6)
  either of these with --full-blocks                3 (12)
  the holder's or the leader's disk hangs           0 (4, or 12 with --full-blocks)

Before one of these faults of the holder, the drill waits up to 45 s for a holder that is not the
leader and has a fit standby. It fails if that does not happen on a quiet machine. Without a standby
or a third voter, the holder's limits are 7. Slots missed because of other faults are reported, but
do not fail the drill.

` + stallHelp,
		Args:      cobra.MinimumNArgs(1),
		Example:   "roundtable drill handoff --runs 50",
		ValidArgs: append(drill.Scenarios(), "all"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && args[0] == "all" {
				args = drill.ScenariosFor(p.Sandbox.Nodeos)
			}
			if err := cmp.Or(checkDrill(args, p),
				checkReportFile("--json", file, p.Sandbox.Dir), checkReportFile("--html", page, p.Sandbox.Dir)); err != nil {
				return err
			}
			if !cmd.Flags().Changed("seed") {
				p.Seed = time.Now().UnixNano()
			}
			p.Progress = cmd.ErrOrStderr()
			ctx, stop := interruptible(cmd)
			defer stop()
			keep := p.Sandbox.Dir != ""
			if !keep {
				dir, err := os.MkdirTemp(trial.ChoosePlace(trial.Places("")...), "roundtable-")
				if err != nil {
					return err
				}
				p.Sandbox.Dir = dir
			}
			var reports []drill.Report
			var failed error
			for _, name := range args {
				p.Scenario = name
				r, err := drill.Run(ctx, p)
				if r.Runs > 0 {
					reports = append(reports, r)
				}
				failed = err
				if err != nil {
					break
				}
			}
			if len(reports) > 0 {
				drill.WriteTable(cmd.OutOrStdout(), reports)
				fmt.Fprintf(cmd.OutOrStdout(), "seed %d\n", p.Seed)
				failed = errors.Join(failed,
					writeReport(file, func(w io.Writer) error { return drill.WriteJSON(w, reports) }),
					writeReport(page, func(w io.Writer) error { return drill.WriteHTML(w, reports) }))
			}
			if len(reports) > 0 {
				fmt.Fprintln(cmd.OutOrStdout(), drillVerdict(reports, failed))
			}
			failed = drillError(reports, failed)
			if !keep && os.Remove(p.Sandbox.Dir) != nil { // only runs that did not pass leave files behind
				fmt.Fprintf(cmd.ErrOrStderr(), "logs and ledgers of runs that did not pass are left in %s\n", p.Sandbox.Dir)
			}
			return failed
		},
	}
	f := c.Flags()
	f.IntVar(&p.Runs, "runs", 10, "number of runs")
	f.IntVar(&p.Only, "only", 0, "repeat only the run with this number")
	durationVar(f, &p.Length, "length", 0, "fault duration (default: random)")
	durationVar(f, &p.Longest, "longest", 0, "maximum fault duration (default: no cap)")
	f.IntVar(&p.Parallel, "parallel", 1, "number of clusters that share the runs, in parallel")
	f.BoolVar(&p.Baselines, "baselines", false, "compare with conventional setups")
	f.BoolVar(&p.InWindow, "in-window", false,
		"with several producers, inject faults during the cluster's window (default: between its windows)")
	f.Int64Var(&p.Seed, "seed", 0, "random seed, to repeat a drill (default: the clock)")
	f.BoolVar(&p.Sandbox.Namespaces, "netns", false,
		"one network namespace per member, with kernel-level partitions (needs root, iproute2 and nftables)")
	f.StringVar(&file, "json", "", "write a JSON report to this file")
	f.StringVar(&page, "html", "", "write an HTML report, with each run's timeline, to this file")
	sandboxFlags(c, &p.Sandbox)
	c.AddCommand(drillReportCommand(), drillComposeCommand(), drillChainCommand(), drillSoakCommand())
	return c
}

// drillVerdict returns a drill's last line of output. err is the error that ended the drill early, if any.
func drillVerdict(reports []drill.Report, err error) string {
	var failed, notJudged []string
	excuses := 0
	for _, r := range reports {
		excuses += len(r.Excuses())
		if drillFailed(r) {
			failed = append(failed, r.Scenario)
		} else if !r.Passed() {
			notJudged = append(notJudged, r.Scenario)
		}
	}
	switch {
	case len(failed) > 0:
		return "FAILED: " + strings.Join(failed, ", ")
	case len(notJudged) > 0:
		return fmt.Sprintf("NOT JUDGED: %s: no slot was signed twice, but %v",
			strings.Join(notJudged, ", "), stall.ErrNotJudged)
	case err != nil:
		return "INCOMPLETE: the runs above passed, but the drill ended with an error"
	case excuses > 0:
		return fmt.Sprintf("PASSED, %d excused: no slot was signed twice, and limits were exceeded only during stalls "+
			"of this machine", excuses)
	}
	return "PASSED: no slot was signed twice, and no run exceeded its limit of missed slots"
}

// drillError returns the error that the drill exits with. err is as in drillVerdict.
func drillError(reports []drill.Report, err error) error {
	switch {
	case slices.ContainsFunc(reports, drillFailed):
		return errors.Join(err, errDrill)
	case err == nil && slices.ContainsFunc(reports, func(r drill.Report) bool { return !r.Passed() }):
		return markNotJudged(stall.ErrNotJudged)
	}
	return err
}

func drillFailed(r drill.Report) bool { return !r.OK() || len(r.Broken()) > 0 }

// markNotJudged attaches an exit code to stall.ErrNotJudged, and returns other errors unchanged.
func markNotJudged(err error) error {
	if !errors.Is(err, stall.ErrNotJudged) {
		return err
	}
	return exit.New(exit.NotJudged, err.Error(), "run it again on an idle machine")
}

func checkDrill(names []string, p drill.Plan) error {
	for _, name := range names {
		if !slices.Contains(drill.Scenarios(), name) {
			return exit.Usagef("available: "+strings.Join(drill.Scenarios(), ", ")+"; or all", "no scenario %q", name)
		}
	}
	switch {
	case p.Runs < 1:
		return exit.Usagef("use at least 1 run", "--runs %d is too low", p.Runs)
	case p.Only < 0 || p.Only > p.Runs:
		return exit.Usagef("give a run number, along with the original drill's --runs and --seed",
			"--only %d is outside the %d runs", p.Only, p.Runs)
	case p.Length < 0 || p.Longest < 0:
		return exit.Usagef("use a duration such as 5s", "a fault cannot last %s", min(p.Length, p.Longest))
	case p.Baselines && (p.Sandbox.FullBlocks || p.Sandbox.Witnesses > 0):
		return exit.Usagef("omit --baselines", "the baselines support neither full blocks nor witnesses")
	}
	return nil
}

// checkReportFile fails if a report could not be written to file, so that no drill runs in vain. It leaves the file as
// it is. A file in a drill's --dir is accepted although that folder does not exist yet.
func checkReportFile(flag, file, dir string) error {
	if file == "" {
		return nil
	}
	info, err := os.Stat(file)
	switch {
	case err == nil && info.IsDir():
		err = errors.New("it is a folder")
	case err == nil:
		err = unix.Access(file, unix.W_OK)
	case errors.Is(err, fs.ErrNotExist):
		err = unix.Access(filepath.Dir(file), unix.W_OK)
		if errors.Is(err, fs.ErrNotExist) && willBeCreated(filepath.Dir(file), dir) {
			return nil
		}
	}
	if err != nil {
		return exit.Usagef("name a file in a folder that exists and is writable", "%s: cannot write %s: %v", flag, file, err)
	}
	return nil
}

// willBeCreated reports whether creating dir, which may be "", also creates folder.
func willBeCreated(folder, dir string) bool {
	current, _ := os.Getwd() // if it is unknown, relative paths stay relative
	folder = fsutil.Resolve(fsutil.Under(current, folder))
	return dir != "" && fsutil.InsideByName(folder, fsutil.Resolve(fsutil.Under(current, dir)))
}

// writeReport writes a report to file, unless file is "".
func writeReport(file string, write func(io.Writer) error) error {
	if file == "" {
		return nil
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Close())
}

// sandboxFlags adds the flags for starting a sandbox.
func sandboxFlags(c *cobra.Command, o *drill.Options) {
	clusterFlags(c, o)
	c.Flags().BoolVar(&o.FixedLease, "fixed-lease", false, "use the fixed lease instead of the default one")
}

// clusterFlags adds the sandbox flags that do not concern the lease.
func clusterFlags(c *cobra.Command, o *drill.Options) {
	f := c.Flags()
	f.IntVar(&o.Managers, "managers", 3, "number of managers")
	f.IntVar(&o.Witnesses, "witnesses", 0, "number of additional members that vote but have no node")
	f.StringVar(&o.Profile, "profile", "",
		"imitate a mainnet node, with each minute scaled to a second: `NAME` is mainnet or bad-day")
	f.BoolVar(&o.FullBlocks, "full-blocks", false, "fill every block, so that the nodes sign ahead of the clock")
	f.IntVar(&o.Producers, "producers", 1,
		"number of producers; the cluster runs one of them, and an extra node runs the rest")
	f.BoolVar(&o.Savanna, "savanna", false,
		"enable instant finality on a real Spring nodeos (always on with several producers or network faults)")
	f.StringVar(&o.Dir, "dir", "", "working directory (default: temporary, removed on exit)")
	f.StringVar(&o.Nodeos, "nodeos", "", "nodeos binary (default: the built-in simulator)")
	f.StringVar(&o.NodeosNext, "nodeos-next", "",
		"nodeos binary to upgrade to (default: another simulator version, or the same nodeos under a new tag)")
	f.BoolVar(&o.Secure, "tls", false, "use TLS, tokens and encrypted gossip, as in production")
	durationVar(f, &o.Latency, "latency", 0, "one-way latency between members")
	f.StringVar(&o.LogLevel, "log-level", "info", "manager log level: debug, info, warn, error")
}

func drillReportCommand() *cobra.Command {
	var markdown bool
	c := &cobra.Command{
		Use:   "report FILE...",
		Short: "Combine drill --json reports into one table",
		Args:  cobra.MinimumNArgs(1), Example: "roundtable drill report bin/drills/*.json --markdown",
		RunE: func(cmd *cobra.Command, files []string) error {
			var reports []drill.Report
			for _, file := range files {
				list, err := readReports(file)
				if err != nil {
					return fmt.Errorf("%s: %w", file, err)
				}
				reports = append(reports, list...)
			}
			if !markdown {
				drill.WriteTable(cmd.OutOrStdout(), reports)
			} else if err := drill.WriteMarkdown(cmd.OutOrStdout(), reports); err != nil {
				return err
			}
			return drillError(reports, nil)
		},
	}
	c.Flags().BoolVar(&markdown, "markdown", false, "print Markdown")
	return c
}

func readReports(file string) ([]drill.Report, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return drill.ReadJSON(f)
}
