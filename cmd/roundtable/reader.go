package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"roundtable/backup/store"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/child"
	"roundtable/internal/fsutil"
	"roundtable/internal/security"
	"roundtable/node/reader"
)

// pipeGracePeriod is how long an interrupted reader waits for the last blocks of a nodeos that is stopping too.
const pipeGracePeriod = 3 * time.Second

type readerFlags struct {
	out, workDir, envFile, suffix string
	json, fire, oneBlocks         bool
	start, stop                   uint32
}

func readerCommand() *cobra.Command {
	var f readerFlags
	cmd := interactive(&cobra.Command{
		Use: "reader FILE|-", Short: "Convert nodeos' deep-mind output to Firehose blocks, and inspect block files",
		Args: cobra.MaximumNArgs(1),
		Long: `Decodes nodeos' deep-mind output from FILE, or from stdin with -, without a cluster. The input must
begin where nodeos started. It may be compressed with gzip or zstd, and may contain other log lines.
Without --out, --json or --fire, the input is only checked. A summary goes to stderr. The command
fails if the blocks have a gap.

--out writes bundles of 100 irreversible blocks to merged-blocks/, blocks of abandoned forks to
forked-blocks/, and blocks that do not fill a bundle to one-blocks/. It never overwrites a file, and
a later run continues where this one ended.

If you pipe nodeos into this command, blocks are lost when the command dies while nodeos keeps
running. A member with reader = true does not lose them.`,
		Example: "roundtable reader deep-mind.log.gz --out blocks\n" +
			"roundtable reader deep-mind.log --json --start-block 100 --stop-block 199\n" +
			"roundtable reader - --fire --out s3://firehose/eos --env-file s3.env",
	}, func(cmd *cobra.Command, args []string, con *console) error {
		if len(args) == 0 {
			if cmd.Flags().NFlag() == 0 {
				return cmd.Help()
			}
			return exit.Usagef("specify a file, or - for stdin", "there is no input")
		}
		if err := f.validate(cmd); err != nil {
			return err
		}
		return f.run(cmd, args[0], con)
	})
	flags := cmd.Flags()
	flags.StringVar(&f.out, "out", "", "write the block files to a `DIR`, or to a store's URL: s3://, gs:// or azblob://")
	flags.BoolVar(&f.json, "json", false,
		"print each accepted block as a line of protobuf JSON, including blocks of abandoned forks")
	flags.BoolVar(&f.fire, "fire", false, "print the FIRE INIT and FIRE BLOCK lines that firehose-core reads")
	flags.Uint32Var(&f.start, "start-block", 0, "skip the blocks before block `NUMBER`")
	flags.Uint32Var(&f.stop, "stop-block", 0,
		"skip the blocks after block `NUMBER`, and exit once that block is irreversible")
	flags.BoolVar(&f.oneBlocks, "one-blocks", false, "with --out: also write every block to one-blocks/, for a merger")
	flags.StringVar(&f.suffix, "suffix", "default", "with --out: `WORD` to append to the names of one-block files")
	flags.StringVar(&f.envFile, "env-file", "", "with --out: the store's credentials, a `FILE` of NAME=value lines")
	flags.StringVar(&f.workDir, "work-dir", "",
		"with --out: `DIR` that keeps the state between runs (default: .reader in the output folder, or in "+
			"~/.cache for a URL)")
	cmd.AddCommand(readerStatusCommand(), readerPrintCommand(), readerCheckCommand(),
		readerPlanCommand(), readerBackfillCommand())
	return cmd
}

var suffixPattern = regexp.MustCompile(`^\w{1,64}$`)

func (f *readerFlags) validate(cmd *cobra.Command) error {
	for _, name := range []string{"one-blocks", "suffix", "env-file", "work-dir"} {
		if f.out == "" && cmd.Flags().Changed(name) {
			return exit.Usagef("add --out DIR", "--%s requires --out", name)
		}
	}
	switch {
	case f.out == "" && cmd.Flags().Changed("out"):
		return exit.Usagef("specify a folder or a store's URL", "--out is empty")
	case f.json && f.fire:
		return exit.Usagef("use only one", "--json and --fire both print to stdout")
	case !suffixPattern.MatchString(f.suffix):
		return exit.Usagef("use up to 64 letters, digits and underscores: Firehose's merger cannot read a dash",
			"--suffix %.80q is not valid", f.suffix)
	}
	return checkBlockRange(f.start, f.stop)
}

func checkBlockRange(start, stop uint32) error {
	switch {
	case stop == 1:
		return exit.Usagef("the first block that nodeos executes is 2", "--stop-block 1 selects no block")
	case stop != 0 && stop < start:
		return exit.Usagef("", "--stop-block %d is before --start-block %d", stop, start)
	}
	return nil
}

func (f *readerFlags) run(cmd *cobra.Command, input string, con *console) error {
	o := reader.ConvertOptions{Name: input, Start: f.start, Stop: f.stop, Suffix: f.suffix, OneBlocks: f.oneBlocks}
	in, size, err := openDeepMind(input, con)
	if err != nil {
		return err
	}
	defer in.Close()
	if input == "-" {
		o.Name = "stdin"
	}
	if size == 0 {
		o.Grace = pipeGracePeriod
	}
	if f.json {
		o.JSON = con.stdout
	}
	if f.fire {
		o.Fire = con.stdout
	}
	if f.out != "" {
		if err := f.prepareStore(&o, con); err != nil {
			return err
		}
		// A closed stdout must cause an error rather than kill the process, so that decoded blocks still reach the
		// store.
		broken := make(chan os.Signal, 1)
		signal.Notify(broken, syscall.SIGPIPE)
		defer signal.Stop(broken)
	}
	progress := newReaderProgress(con, in, size, f.json || f.fire)
	o.Progress = progress.show

	ctx, stop := interruptible(cmd)
	defer stop()
	context.AfterFunc(ctx, stop) // so that a second signal kills the process
	summary, err := reader.Convert(ctx, progress, o)
	progress.finish(summary, f.out)
	if failure, ok := errors.AsType[*reader.ConvertError](err); ok {
		return exit.New(exit.Failed, err.Error(), failure.Hint)
	}
	if err == nil && summary.Interrupted && size > 0 { // for a pipe, Ctrl-C is the normal way to stop
		return exit.New(exit.Failed, "interrupted before the end of "+o.Name, "run it again to convert the rest")
	}
	return err
}

// openDeepMind opens a file, or stdin for "-". size is 0 unless it is a regular file.
func openDeepMind(name string, con *console) (in io.ReadCloser, size int64, err error) {
	file, _ := con.stdin.(*os.File)
	if name == "-" {
		if term.Columns(con.stdin) > 0 {
			return nil, 0, exit.Usagef("pipe nodeos' stdout into this command, or specify a file", "stdin is a terminal")
		}
		in = io.NopCloser(con.stdin)
	} else {
		if strings.HasSuffix(name, ".dbin.zst") {
			return nil, 0, exit.Usagef("to show its blocks: roundtable reader print "+name,
				"%s is a block file, not a deep-mind log", name)
		}
		if file, err = os.Open(name); err != nil {
			return nil, 0, exit.New(exit.Failed, err.Error(),
				"specify a deep-mind log file, or - for stdin. For the subcommands see: roundtable reader --help")
		}
		in = file
	}
	switch info, err := file.Stat(); {
	case err == nil && info.IsDir():
		in.Close()
		return nil, 0, exit.New(exit.Failed, name+" is a folder",
			"specify a deep-mind log file. To look for gaps in a store: roundtable reader check "+name)
	case err == nil && info.Mode().IsRegular():
		size = info.Size()
	}
	return in, size, nil
}

// prepareStore sets the store options from --out, and creates the output folder.
func (f *readerFlags) prepareStore(o *reader.ConvertOptions, con *console) (err error) {
	if o.Store, o.Env, err = outputStore(f.out, f.envFile); err != nil {
		return err
	}
	switch cache, home := con.getenv("XDG_CACHE_HOME"), con.getenv("HOME"); {
	case f.workDir != "":
		o.WorkDir = f.workDir
	case !isURL(f.out):
		o.WorkDir = filepath.Join(f.out, ".reader")
	case cache == "" && home == "":
		return exit.Usagef("add --work-dir DIR", "there is no folder for the reader's state: HOME is not set")
	default:
		if cache == "" {
			cache = filepath.Join(home, ".cache")
		}
		o.WorkDir = filepath.Join(cache, "roundtable", fmt.Sprintf("reader-%.8x", sha256.Sum256([]byte(o.Store))))
	}
	return nil
}

// outputStore is like storeAccess, but creates a missing folder.
func outputStore(out, envFile string) (storeURL string, env []string, err error) {
	if storeURL, env, err = storeAccess(out, envFile); err != nil || isURL(out) {
		return storeURL, env, err
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return "", nil, exit.New(exit.Failed, err.Error(), "--out must name a folder that this user can write to")
	}
	return storeURL, env, nil
}

func isURL(location string) bool { return strings.Contains(location, "://") }

// storeAccess returns a store's URL and credentials. location may be a URL or a folder.
func storeAccess(location, envFile string) (storeURL string, env []string, err error) {
	storeURL = location
	if !isURL(location) {
		path, err := fsutil.Abs(location)
		if err != nil {
			return "", nil, err
		}
		storeURL = (&url.URL{Scheme: "file", Path: path}).String()
	}
	if err := store.CheckURL(storeURL); err != nil {
		return "", nil, exit.From(exit.Usage, err)
	}
	if envFile != "" {
		if env, err = store.ReadEnv(envFile); err != nil {
			return "", nil, exit.From(exit.Failed, err)
		}
		if err := store.CheckEnv(env); err != nil {
			return "", nil, exit.From(exit.Failed, fmt.Errorf("%s: %w", envFile, err))
		}
	}
	return storeURL, env, nil
}

// readerWorkerCommand is the child process of a reader member.
func readerWorkerCommand() *cobra.Command {
	return &cobra.Command{
		Use: reader.Subcommand, Short: "Run the reader of a manager", Hidden: true, Args: cobra.NoArgs,
		Long: "Reads its configuration as JSON lines from stdin, and reports its status in JSON lines on stdout. " +
			"It is started by a manager, and exits when stdin is closed.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			_ = child.Expendable(os.Getpid()) // no data is lost if it is killed
			if err := security.NoCoreDumps(); err != nil {
				return err
			}
			signal.Ignore(syscall.SIGPIPE) // shut down cleanly when the manager dies
			ctx, stop := interruptible(cmd)
			defer stop()
			return reader.RunChild(ctx, cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
}
