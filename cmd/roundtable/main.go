// Command roundtable runs one manager of a cluster, or sends requests to a running one.
//
// This package holds the commands. Most are built with local (console.go) or remote (remote.go), and none has state
// beyond its own flags. wait.go follows operations. Under internal/, target finds the cluster, view renders responses
// and term writes to the terminal. Read run.go for a manager's lifecycle.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/exit"
	"roundtable/drill"
	"roundtable/drill/standin"
	"roundtable/manager"
)

const exitHelp = "Exit codes: 0 done, 1 refused or failed, 2 usage, 3 unreachable, 4 timed out (still running)"

func main() {
	manager.RunJobHelper()
	// A sandbox runs its simulated nodes through a link to this program.
	if filepath.Base(os.Args[0]) == drill.StandIn {
		os.Exit(standin.Main(os.Args[1:]))
	}
	os.Exit(run(os.Args[1:], thisMachine()))
}

// run executes a command line and returns the exit code.
func run(args []string, m machine) int {
	started := false
	m.result = &document{}
	root := rootCommand()
	root.SetIn(m.stdin)
	root.SetOut(m.stdout)
	root.SetErr(m.stderr)
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		started = true
		if err := checkNotEmpty(cmd, args); err != nil {
			return err
		}
		return selectInstance(cmd)
	}
	root.SetArgs(args)
	root.SetFlagErrorFunc(flagErrorHandler(args))
	cmd, err := root.ExecuteContextC(context.WithValue(context.Background(), machineKey{}, m))
	if _, ok := errors.AsType[*exit.Error](err); err != nil && !started && !ok { // cobra rejected the command line
		err = exit.Usagef("see: "+cmd.CommandPath()+" --help", "%v", err)
	}
	if format := machineReadableFormat(cmd, args, !started); format != "" {
		if failed := m.result.finish(m.stdout, format, machineReadableError(err)); failed != nil && err == nil {
			err = outputWriteError(failed)
		}
	}
	code := report(err, m.stderr, clusterSelectorOf(cmd))
	if err != nil {
		fmt.Fprint(m.stderr, instanceNote(cmd, m, failures(err)[0]))
	}
	return code
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "roundtable",
		Short: "A cluster of block producing nodes that never signs a slot twice",
		Long: "Roundtable keeps one producer account signing on one of several nodes, hands production over without a missed slot,\n" +
			"fails over automatically, and never lets two nodes sign for the same slot.",
		SilenceUsage: true, SilenceErrors: true, Args: onlyArgs(),
		Version: version,
		RunE:    showHelp,
	}
	root.SetHelpFunc(printHelp)
	root.AddGroup(groups...)
	for group, commands := range map[string][]*cobra.Command{
		"week": {
			statusCommand(), reportCommand(), historyCommand(), logsCommand(), doctorCommand(), handoffCommand(),
			maintenanceCommand(), restartCommand(), upgradeCommand(), configCommand(), backupCommand(), jobCommand(),
		},
		"begin": {initCommand(), attachCommand(), takeoverCommand(), sandboxCommand()},
		"inspect": {
			clustersCommand(), watchNodeCommand(), dashboardCommand(), membersCommand(), leaseCommand(), roundCommand(),
			raftCommand(), operationsCommand(), eventsCommand(), blockCommand(), supportCommand(),
		},
		"change": {
			yieldCommand(), nodeCommand(), rolloutCommand(), planCommand(), leaderCommand(), finalizerCommand(),
			tokenCommand(), clusterVersionCommand(),
		},
		"run": {
			withClusterName(detachCommand()), runCommand(), certificateCommand(),
			healthcheckCommand(), notifyCommand(), withClusterName(recoverCommand()), readerCommand(),
			homeCommand(), instanceCommand(), withClusterName(reloadCommand()),
		},
		"try":  {drillCommand()},
		"self": {contextCommand(), versionCommand()},
	} {
		for _, c := range commands {
			c.GroupID = group
			root.AddCommand(c)
		}
	}
	root.AddCommand(manageCommand(), workerCommand(), readerWorkerCommand(), manPagesCommand())
	addInstanceFlags(root)
	useDecimalFlags(root)
	root.SetHelpCommandGroupID("self")
	root.SetCompletionCommandGroupID("self")
	return root
}
