package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/wire"
	"roundtable/backup/store"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/node/reader"
)

const blockFileHint = "specify a complete .dbin.zst file from merged-blocks/, one-blocks/ or forked-blocks/"

func readerPrintCommand() *cobra.Command {
	var whole bool
	var selected []string
	cmd := withoutManager(&cobra.Command{
		Use: "print FILE|-", Short: "Show the blocks in a bundle or a one-block file", Args: cobra.ExactArgs(1),
		Long: `Lists the blocks in a .dbin.zst file, whether Roundtable or Firehose wrote it. --output changes the
format of that list. --json and --block print whole blocks instead, each as a line of protobuf JSON.`,
		Example: "roundtable reader print blocks/merged-blocks/0000000100.dbin.zst\n" +
			"roundtable reader print blocks/merged-blocks/0000000100.dbin.zst --block 123",
	}, func(cmd *cobra.Command, args []string, con *console) error {
		var numbers []uint32
		for _, text := range selected {
			number, err := strconv.ParseUint(text, 10, 32)
			if err != nil {
				return exit.Usagef("", "--block needs a block number, not %.32q", text)
			}
			numbers = append(numbers, uint32(number))
		}
		whole = whole || len(numbers) > 0
		if whole && con.format == "yaml" {
			return exit.Usagef("omit --output", "whole blocks are printed only as JSON")
		}
		in := con.stdin
		if args[0] != "-" {
			file, err := os.Open(args[0])
			if err != nil {
				return exit.New(exit.Failed, err.Error(), blockFileHint)
			}
			defer file.Close()
			in = file
		}
		if !whole {
			return listBlocks(con, args[0], in)
		}
		if err := reader.Print(con.out, in, numbers...); err != nil && con.out.Err == nil {
			return exit.New(exit.Failed, args[0]+": "+err.Error(), "to list its blocks: roundtable reader print "+args[0])
		}
		return nil
	})
	cmd.Flags().BoolVar(&whole, "json", false, "print all blocks in full")
	cmd.Flags().StringSliceVar(&selected, "block", nil, "print the block with this `NUMBER` in full; may be repeated")
	return cmd
}

// listBlocks lists a file's blocks, stopping at the first damaged one.
func listBlocks(con *console, name string, in io.Reader) error {
	blocks := []reader.BlockSummary{}
	var damage error
	for b, err := range reader.Summaries(in) {
		if err != nil {
			damage = exit.New(exit.Failed, name+": "+err.Error(), blockFileHint)
			break
		}
		blocks = append(blocks, b)
	}
	if damage != nil && len(blocks) == 0 {
		return damage
	}
	return cmp.Or(con.showValue(blocks, func(w *term.Printer) {
		var rows [][]any
		for _, b := range blocks {
			rows = append(rows, []any{b.Number, wire.FormatTime(b.Time), b.Producer, b.Transactions, b.LIB, b.ID})
		}
		w.Table([]string{"block", "time", "producer", "transactions", "lib", "id?"}, rows)
	}), damage)
}

func readerCheckCommand() *cobra.Command {
	var o reader.CheckOptions
	var envFile string
	cmd := withoutManager(&cobra.Command{
		Use: "check STORE", Short: "Find gaps and damaged bundles in a store", Args: cobra.ExactArgs(1),
		Long: `Reads every bundle under merged-blocks/ in STORE, which is a folder or a URL, and verifies that the
bundles form one chain. The command changes nothing and needs no manager.

It fails if a bundle is missing or damaged, or if there are no bundles. Blocks before the first
bundle or after the last one count as missing only if --start-block or --stop-block includes them.`,
		Example: "roundtable reader check blocks\n" +
			"roundtable reader check s3://firehose/eos --env-file s3.env --start-block 2 --list-only",
	}, func(cmd *cobra.Command, args []string, con *console) (err error) {
		if err := checkBlockRange(o.From, o.To); err != nil {
			return err
		}
		if o.Store, o.Env, err = storeAccess(args[0], envFile); err != nil {
			return err
		}
		ctx, stop := interruptible(cmd)
		defer stop()
		progress := con.err.Progress()
		shown := con.now()
		o.Progress = func(done, total int) {
			since := con.now().Sub(shown)
			if since >= progressLineInterval || (progress.Live() && since >= time.Second/5) {
				shown = con.now()
				progress.Show(fmt.Sprintf("%s  %d of %s", term.Bar(100*done/max(total, 1)), done, view.Plural(total, "bundle")))
			}
		}
		report, err := reader.Check(ctx, o)
		progress.Clear()
		if err == nil || report.Bundles > 0 {
			if err := con.showValue(report, func(w *term.Printer) { printStoreCheck(w, report) }); err != nil {
				return err
			}
		}
		switch {
		case err != nil && ctx.Err() != nil:
			return exit.New(exit.Failed, "interrupted before the check was complete", "")
		case store.CodeOf(err) == store.NoBucket && !isURL(args[0]):
			return exit.New(exit.Failed, "there is no folder "+args[0], "specify the folder that contains merged-blocks/")
		case err != nil:
			return exit.From(exit.Failed, err)
		case report.Bundles == 0:
			return exit.New(exit.Failed, "no bundle was found",
				"specify the folder that contains merged-blocks/. A bundle needs 100 irreversible blocks")
		case slices.ContainsFunc(report.Problems, func(p reader.CheckProblem) bool { return p.Kind == "unknown_format" }):
			return exit.New(exit.Failed, "the store has "+view.Plural(len(report.Problems), "problem"),
				"keep the files of an unknown format: check that the store is for an Antelope chain, or use a newer Roundtable")
		case len(report.Problems) > 0:
			return exit.New(exit.Failed, "the store has "+view.Plural(len(report.Problems), "problem"),
				"move any bad bundles aside. Then copy the missing ones from another store, or create them with: "+
					"roundtable reader backfill")
		}
		return nil
	})
	flags := cmd.Flags()
	flags.Uint32Var(&o.From, "start-block", 0, "start at the bundle that contains block `NUMBER`")
	flags.Uint32Var(&o.To, "stop-block", 0, "stop at the bundle that contains block `NUMBER`")
	flags.BoolVar(&o.ListOnly, "list-only", false, "only look for missing and empty bundles, without reading any")
	flags.StringVar(&envFile, "env-file", "", "the store's credentials, a `FILE` of NAME=value lines")
	return cmd
}

func printStoreCheck(w *term.Printer, r reader.CheckReport) {
	if r.Bundles > 0 {
		found := fmt.Sprintf("%s, blocks %d to %d", view.Plural(r.Bundles, "bundle"), r.First, r.Last)
		switch {
		case r.OK():
			w.Line("%s: %s", found, term.Green.Paint("no gap and no damage"))
		case r.Read == 0 && len(r.Problems) == 0:
			w.Line("%s: none is missing; their contents were not read", found)
		default:
			w.Line("%s; %d of them read", found, r.Read)
		}
	}
	if len(r.Problems) == 0 {
		return
	}
	var rows [][]any
	for _, p := range r.Problems {
		rows = append(rows, []any{term.Red.Paint(p.Kind), p.First, p.Last, view.OrDash(p.Detail)})
	}
	w.Table([]string{"problem", "first", "last", "detail"}, rows)
}
