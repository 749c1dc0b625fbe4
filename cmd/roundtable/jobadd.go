package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/fsm"
	"roundtable/internal/textfile"
	"roundtable/internal/tomlfile"
)

// maxJobFileSize is the largest job definition that a manager accepts.
const maxJobFileSize = 64 << 10

func jobAddCommand() *cobra.Command {
	cmd := remote(&cobra.Command{
		Use: "add FILE", Aliases: []string{"put"}, Short: "Add or change a job from a TOML file, or from stdin with -",
		Args: cobra.MatchAll(cobra.ExactArgs(1), checkJobInput),
		Long: `Adds the job that FILE defines, and names it after the file. An existing job of that name is
replaced, but keeps its cursor and results. If that would drop a setting or an action, the command
shows the difference and asks first. Needs the admin role.

An action's key_file must be in jobs.d on each member that may send the action. The member that
answers first checks the key, its permission and the action's data against the chain, and has its
node try the action. Missing authority is an error; any other rejection is a warning.

A job with a [command] section is refused, because no token may start a program on a member. Copy
such a file to jobs.d instead.`,
		Example: "roundtable job add claim.toml\nroundtable job add - --name claim",
		ValidArgsFunction: firstArg(
			cobra.FixedCompletions([]string{"toml"}, cobra.ShellCompDirectiveFilterFileExt)),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		text, err := readJobFile(args[0], con.stdin)
		if err != nil {
			return err
		}
		send := bind(cl.AddJob, wire.JobRequest{ID: jobName(cmd, args[0]), TOML: text})
		return changeJob(cmd.Context(), con, confirmingDrops(con, send), func(w *term.Printer, v wire.JobSet) {
			w.Line("job %s: %s; next run: %s", v.Job.ID, view.JobSummary(v.Job), view.JobNext(v.Job, con.now()))
			printDifference(w, v.Difference)
			if v.Warning != "" {
				w.Para(term.Yellow, "warning: ", v.Warning)
			}
		})
	})
	cmd.Flags().String("name", "", "the job's `NAME` (default: the file name without .toml)")
	return withDropsYes(cmd)
}

func jobName(cmd *cobra.Command, file string) string {
	return cmp.Or(stringFlag(cmd, "name"), strings.TrimSuffix(filepath.Base(file), ".toml"))
}

func checkJobInput(cmd *cobra.Command, args []string) error {
	switch name := jobName(cmd, args[0]); {
	case args[0] == "-" && stringFlag(cmd, "name") == "":
		return exit.Usagef("example: roundtable job add - --name claim", "a job from stdin needs --name")
	case args[0] == "-" && stringFlag(cmd, "token-file") == "-":
		return exit.Usagef("put one of them in a file", "the job and the token cannot both come from stdin")
	case !fsm.IsValidJobName(name):
		return exit.Usagef(fmt.Sprintf("give --name with up to %d lowercase letters, digits, '-' or '_'", fsm.MaxJobID),
			"%q is not a valid name for a job", name)
	}
	return nil
}

// readJobFile returns a file's contents as UTF-8, the only encoding that a JSON request can carry.
func readJobFile(file string, stdin io.Reader) (string, error) {
	name := "stdin"
	input := stdin
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return "", exit.New(exit.Failed, err.Error(), "specify the job's TOML file, or - for stdin")
		}
		defer func() { _ = f.Close() }()
		name = file
		input = f
	}
	text, err := io.ReadAll(io.LimitReader(input, maxJobFileSize+1))
	switch {
	case err != nil:
		return "", exit.New(exit.Failed, err.Error(), "specify the job's TOML file, or - for stdin")
	case len(text) > maxJobFileSize:
		return "", exit.New(exit.Failed, fmt.Sprintf("%s is larger than %d KiB", name, maxJobFileSize>>10),
			"is it the right file?")
	}
	if text, err = textfile.Decode(text); err != nil {
		return "", exit.New(exit.Failed, name+": "+err.Error(), "is it the right file?")
	}
	if !utf8.Valid(text) { // that is harmless only in comments
		if e, failed := errors.AsType[*tomlfile.Error](tomlfile.Unmarshal(text, new(map[string]any))); failed {
			return "", exit.New(exit.Failed, e.In(name)+": "+e.Cause, e.Advice)
		}
		text = bytes.ToValidUTF8(text, []byte("?"))
	}
	if err := tomlfile.CheckComments(text); err != nil {
		return "", exit.New(exit.Failed, name+": "+err.Error(), "")
	}
	if strings.TrimSpace(string(text)) == "" {
		return "", exit.New(exit.Failed, name+" is empty", "a job needs an [action] or [worker] section")
	}
	return string(text), nil
}
