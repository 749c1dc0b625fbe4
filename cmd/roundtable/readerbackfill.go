package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/chain/nodeargs"
	"roundtable/cmd/roundtable/backfill"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/internal/textfile"
	"roundtable/node/reader"
)

var listComment = regexp.MustCompile(`(^|\s)#.*|^\s*(;|//).*`)

// readSnapshotList returns the entries of a list of files and URLs, without comments.
func readSnapshotList(stdin io.Reader) (entries []string, err error) {
	list, err := textfile.ReadAll(stdin, "stdin")
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(textfile.UnixLines(string(list))) {
		clean := strings.TrimSpace(listComment.ReplaceAllString(textfile.Clean(line), ""))
		switch {
		case clean == "":
		case strings.Contains(clean, "://"):
			entries = append(entries, clean)
		default: // a path stays as it is
			entries = append(entries, strings.TrimSpace(listComment.ReplaceAllString(line, "")))
		}
	}
	return entries, nil
}

func readerPlanCommand() *cobra.Command {
	var genesis, checksums string
	var stop uint32
	cmd := interactive(&cobra.Command{
		Use: "plan SNAPSHOT...|-", Short: "Divide old blocks into ranges for a backfill", Args: cobra.ArbitraryArgs,
		Long: `Prints one block range per line, as JSON. Each range begins with the first bundle after a chain
snapshot, and ends where the next begins. Without --stop-block, the newest snapshot only marks the end of the
last range.

A SNAPSHOT is a file or a URL, and is not opened. Its name must contain its block's id, or end with
its number. Otherwise, or if the number may be a date, write it as NUMBER=SNAPSHOT. With -, stdin lists
one per line. Comments and other files, such as checksums, are ignored.

An http:// URL of another host needs a checksum. --checksums takes the output of sha256sum, and finds
each file by its path or URL, or else by its name.`,
		Example: "roundtable reader plan --genesis genesis.json snapshots/* > ranges.jsonl\n" +
			"roundtable reader plan - --stop-block 449999999 < urls.txt > ranges.jsonl",
	}, func(_ *cobra.Command, snapshots []string, con *console) error {
		if len(snapshots) == 1 && snapshots[0] == "-" {
			var err error
			if snapshots, err = readSnapshotList(con.stdin); err != nil {
				return exit.From(exit.Failed, fmt.Errorf("cannot read the list of snapshots: %w", err))
			}
		}
		for i, snapshot := range snapshots {
			if err := textfile.CheckLocation(snapshot); err != nil {
				return exit.From(exit.Usage, fmt.Errorf("snapshot %d of the list: %w", i+1, err))
			}
		}
		if others := slices.DeleteFunc(slices.Clone(snapshots), backfill.IsSnapshot); len(others) > 0 {
			con.err.Line("Skipped %s without a snapshot file extension. To use one, write NUMBER=SNAPSHOT.",
				view.Plural(len(others), "name"))
		}
		plan, err := backfill.Plan(genesis, snapshots, stop)
		if err != nil {
			return exit.From(exit.Usage, err)
		}
		if checksums != "" {
			list, err := textfile.Read(checksums)
			if err != nil {
				return exit.New(exit.Failed, err.Error(), "--checksums takes a file with the output of sha256sum")
			}
			if err := backfill.AddChecksums(plan, string(list)); err != nil {
				return exit.From(exit.Usage, err)
			}
		}
		if err := backfill.CheckSources(plan); err != nil {
			return exit.From(exit.Usage, err)
		}
		out := json.NewEncoder(con.stdout)
		out.SetEscapeHTML(false)
		for _, r := range plan {
			if err := out.Encode(r); err != nil {
				return err
			}
		}
		con.err.Line("%s, with indexes 0 to %d, for blocks %d to %d.",
			view.Plural(len(plan), "range"), len(plan)-1, plan[0].First, plan[len(plan)-1].Last)
		return nil
	})
	cmd.Flags().StringVar(&genesis, "genesis", "", "the chain's genesis.json, a `FILE` or URL, for a range from block 2")
	cmd.Flags().StringVar(&checksums, "checksums", "",
		"a `FILE` with the SHA-256 of the snapshots and the genesis, as sha256sum prints them")
	cmd.Flags().Uint32Var(&stop, "stop-block", 0, "end with the bundle that contains block `NUMBER`")
	return cmd
}

func readerBackfillCommand() *cobra.Command {
	var job backfill.Job
	var index, ranges int
	var out, envFile, template string
	cmd := interactive(&cobra.Command{
		Use: "backfill PLAN", Short: "Create the bundles for one range of a plan", Args: cobra.ExactArgs(1),
		Long: `Starts a nodeos from the snapshot of one range in PLAN, the output of "reader plan". The node gets
the blocks from its peers, and their bundles go to the store. Bundles that are already stored are
read and checked, not regenerated. The command exits with 0 only when it has written or read every
bundle of the range, and can be run again after any failure.
Ranges can run at the same time: on one machine with xargs -P, or on many as an Indexed Job in
Kubernetes. Each needs enough memory and disk space for the chain state.`,
		Example: "roundtable reader backfill ranges.jsonl --index 0 --out blocks --peer archive.example.com:9876\n" +
			"roundtable reader backfill ranges.jsonl --index 7 --out s3://firehose/eos --nodeos-config nodeos.ini",
	}, func(cmd *cobra.Command, args []string, con *console) error {
		if out == "" || !cmd.Flags().Changed("index") {
			return exit.Usagef("add --out STORE and --index NUMBER", "a backfill needs a store and a range")
		}
		plan, err := textfile.Read(args[0])
		if err != nil {
			return exit.New(exit.Failed, err.Error(), "create the plan with: roundtable reader plan")
		}
		if count := backfill.Count(plan); cmd.Flags().Changed("ranges") && count != ranges {
			return exit.Usagef(fmt.Sprintf("run all %d; in Kubernetes, set the Job's completions to that number", count),
				"the plan has %s, but %d are being run", view.Plural(count, "range"), ranges)
		}
		if job.Range, err = backfill.Select(plan, index); err != nil {
			return exit.From(exit.Usage, err)
		}
		if template != "" {
			text, err := textfile.Read(template)
			if err != nil {
				return exit.New(exit.Failed, err.Error(), "--nodeos-config takes a file in the format of nodeos' config.ini")
			}
			if err := nodeargs.CheckINI(string(text)); err != nil {
				return exit.From(exit.Failed, fmt.Errorf("%s: %w", template, err))
			}
			job.Template = string(text)
		}
		if job.Store, job.Env, err = outputStore(out, envFile); err != nil {
			return err
		}
		ctx, stop := interruptible(cmd)
		defer stop()
		context.AfterFunc(ctx, stop) // so that a second signal kills the process
		return runBackfill(ctx, job, fmt.Sprint("range ", index), con)
	})
	flags := cmd.Flags()
	flags.IntVar(&index, "index", 0, "the range's `NUMBER`; the first line of PLAN is 0")
	flags.IntVar(&ranges, "ranges", 0, "fail unless PLAN has this `NUMBER` of ranges, so that none is left out")
	flags.StringVar(&out, "out", "", "write the bundles to a `DIR`, or to a store's URL: s3://, gs:// or azblob://")
	flags.StringVar(&envFile, "env-file", "", "the store's credentials, a `FILE` of NAME=value lines")
	flags.StringVar(&job.WorkDir, "work-dir", ".", "`DIR` in which the range keeps its node's state until it ends")
	flags.StringVar(&job.Nodeos, "nodeos", "nodeos", "the `PROGRAM` to run")
	flags.StringVar(&template, "nodeos-config", "",
		"a `FILE` with further options for nodeos, such as chain-state-db-size-mb")
	flags.StringSliceVar(&job.Peers, "peer", nil, "`HOST:PORT` of a node that has the range's blocks; may be repeated")
	flags.BoolVar(&job.Console, "console", false, "include contract console output in the blocks, like reader.console")
	return cmd
}

func runBackfill(ctx context.Context, job backfill.Job, name string, con *console) error {
	display := con.err.Progress()
	shown := con.now()
	job.Say = func(format string, args ...any) { display.Keep("%s: %s", name, fmt.Sprintf(format, args...)) }
	job.Progress = func(s reader.ConvertSummary, first, last uint32) {
		if !display.Live() && con.now().Sub(shown) < progressLineInterval {
			return
		}
		shown = con.now()
		text := fmt.Sprintf("waiting for block %d, after %s of deep-mind output", first, view.Size(s.Bytes))
		if s.Last != 0 {
			done := 100 * int(s.Last-first+1) / int(last-first+1)
			text = fmt.Sprintf("%s  block %d (range %d to %d)", term.Bar(done), s.Last, first, last)
		}
		if s.StoreError != nil {
			text += "; an upload failed and is being retried: " + s.StoreError.Error()
		}
		display.Show(name + ": " + text)
	}
	began := con.now()
	err := job.Run(ctx)
	display.Clear()
	switch {
	case err != nil && ctx.Err() != nil:
		return exit.New(exit.Failed, name+" was interrupted", "run it again: it skips the bundles already stored")
	case err != nil:
		return exit.From(exit.Failed, fmt.Errorf("%s: %w", name, err))
	}
	con.err.Line("%s: the store has all bundles of blocks %d to %d, after %s.",
		name, job.First, job.Last, view.Age(con.now().Sub(began).Round(time.Second)))
	return nil
}
