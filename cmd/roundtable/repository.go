package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/backup"
	"roundtable/backup/store"
	"roundtable/backup/worker"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/internal/durable"
	"roundtable/internal/redact"
	"roundtable/internal/stuck"
	"roundtable/internal/textfile"
	"roundtable/internal/textutil"
)

// directRepository identifies a repository that is accessed without a manager.
type directRepository struct{ url, keyFile, envFile string }

func (f *directRepository) addFlags(cmd *cobra.Command) {
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return enterHomeOfFlags(cmd, "key-file", "env-file", "to") }
	cmd.Flags().StringVar(&f.url, "url", "",
		"use the repository at `URL` directly, without a manager: file:///folder, s3://bucket/prefix?region=..., "+
			"gs:// or azblob://")
	cmd.Flags().StringVar(&f.keyFile, "key-file", "", "with --url: `FILE` with the encryption key from backup keygen")
	cmd.Flags().StringVar(&f.envFile, "env-file", "",
		"with --url: `FILE` with credentials as NAME=value lines (default: the environment and the cloud provider's files)")
}

// validate rejects flags that would have no effect: repository flags without --url, and managerFlags with --url.
func (f *directRepository) validate(cmd *cobra.Command, managerFlags ...string) error {
	unused := []string{"key-file", "env-file"}
	problem := "requires --url"
	hint := "this flag applies to direct access; a member's settings are in its config.toml"
	if f.url != "" {
		unused = managerFlags
		problem = "cannot be combined with --url"
		hint = "this flag applies to managers; --url accesses a repository without one"
	}
	for _, name := range unused {
		if cmd.Flags().Changed(name) {
			return exit.Usagef(hint, "--%s %s", name, problem)
		}
	}
	return nil
}

func (f directRepository) repository() (worker.Repository, error) {
	r := worker.Repository{URL: f.url}
	if f.keyFile != "" {
		var text []byte
		err := redact.CheckPath(f.keyFile)
		if err == nil {
			text, err = textfile.Read(f.keyFile)
		}
		if err != nil {
			return r, exit.Usagef("check the path in --key-file or encryption_key_file, and that this user can read the file",
				"encryption key: %v", err)
		}
		r.Key = string(text)
	}
	if f.envFile != "" {
		env, err := store.ReadEnv(f.envFile)
		if err == nil {
			err = store.CheckEnv(env)
		}
		if err != nil {
			return r, exit.From(exit.Usage, fmt.Errorf("--env-file: %w", err))
		}
		r.Env = env
	}
	return r, nil
}

// workerStopTimeout is how long an interrupted job may take to save its progress.
const workerStopTimeout = 10 * time.Second

// runJob runs a repository job in this process and passes each reported line to handle. A failed job returns a
// *worker.Failure.
func runJob(ctx context.Context, job worker.Job, handle func(worker.Line)) error {
	text, err := json.Marshal(job)
	if err != nil {
		return err
	}
	out, in := io.Pipe()
	defer func() { _ = out.Close() }()
	go func() { // the folder of a restore may hang
		_, err := stuck.Call(ctx, job.Folder, workerStopTimeout, func() (struct{}, error) {
			return struct{}{}, worker.Run(ctx, bytes.NewReader(text), in)
		})
		in.CloseWithError(err)
	}()
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		l, err := worker.ReadLine(lines.Bytes())
		switch {
		case err != nil:
			return err
		case l.Failed != nil:
			return l.Failed
		}
		handle(l)
	}
	return lines.Err()
}

// run runs a job and shows its progress. found receives the lines that report results.
func (f directRepository) run(cmd *cobra.Command, con *console, job worker.Job, what string, found func(worker.Line)) error {
	var err error
	if job.Repository, err = f.repository(); err != nil {
		return err
	}
	ctx, stop := interruptible(cmd)
	defer stop()
	p := con.err.Progress()
	defer p.Clear()
	var reported time.Time
	err = runJob(ctx, job, func(l worker.Line) {
		switch {
		case l.Say != "":
			p.Keep("%s", l.Say)
		case l.Progress != nil && p.Live():
			p.Show(what, "  "+term.Bar(l.Progress.Percent)+"  "+progressText(*l.Progress))
		case l.Progress != nil && time.Since(reported) >= view.ReportEvery:
			reported = time.Now()
			p.Show(fmt.Sprintf("%s: %d %%, %s", what, l.Progress.Percent, progressText(*l.Progress)))
		case l.Progress == nil:
			found(l)
		}
	})
	if f, ok := errors.AsType[*worker.Failure](err); ok {
		return repositoryFailure(ctx, job, f)
	}
	return err
}

func progressText(p backup.Progress) string {
	if p.Total == 0 {
		return p.Text
	}
	text := fmt.Sprintf("%s of %s", textutil.FormatSize(p.Done), view.Size(p.Total))
	if p.Text != "" {
		text += ", " + p.Text
	}
	return text
}

func repositoryFailure(ctx context.Context, job worker.Job, f *worker.Failure) error {
	switch {
	case ctx.Err() != nil && job.Do == worker.DoRestore:
		return exit.New(exit.Failed, "interrupted", "run it again: files that are already there are not fetched again")
	case ctx.Err() != nil:
		return exit.New(exit.Failed, "interrupted",
			"run it again; if the repository seems to hang, test it with: roundtable backup check --url URL")
	case f.Code == worker.CodeDamaged:
		return exit.New(exit.Failed, f.Text, "choose another backup: roundtable backup list --url URL")
	case f.Code == string(store.Unreachable):
		return exit.New(exit.Unreachable, f.Text, f.Hint)
	}
	return exit.New(exit.Failed, f.Text, f.Hint)
}

// listRepository lists the backups in a repository, newest first. If some are damaged, it shows the rest and fails.
func listRepository(cmd *cobra.Command, con *console, f directRepository) error {
	list := []backup.Info{}
	damaged := []string{}
	err := f.run(cmd, con, worker.Job{Do: worker.DoList}, "reading the list", func(l worker.Line) {
		switch {
		case l.Info != nil:
			list = append(list, *l.Info)
		case l.Damaged != nil:
			damaged = append(damaged, l.Damaged.Text)
		}
	})
	if len(damaged) == 0 && err != nil {
		return err
	}
	if err := showRepository(con, list); err != nil || len(damaged) == 0 {
		return err
	}
	return exit.New(exit.Failed, strings.Join(damaged, "\n"),
		"the listed backups are not affected; a damaged one cannot be restored: create a new one")
}

func showRepository(con *console, list []backup.Info) error {
	slices.SortFunc(list, func(a, b backup.Info) int {
		return cmp.Or(cmp.Compare(b.Meta.Created, a.Meta.Created), cmp.Compare(b.ID, a.ID))
	})
	return con.showValue(list, func(w *term.Printer) {
		if len(list) == 0 {
			w.Line("no backups")
			return
		}
		rows := [][]any{}
		for _, i := range list {
			rows = append(rows, []any{
				i.ID, i.Meta.Kind, view.OrDash(i.Meta.Cluster), view.OrDash(i.Meta.Member), i.Meta.Head,
				view.Relative(view.Stamp(time.UnixMilli(i.Meta.Created)), con.now()), view.Size(i.Data), view.Size(i.Stored),
				view.OrDash(i.Meta.NodeVersion), view.OrDash(view.ShortHash(i.Meta.ChainID)),
			})
		}
		w.Table([]string{"id", "kind", "cluster?", "member", "block?", "created", "data?", "stored", "nodeos?", "chain?"}, rows)
	})
}

func verifyDirectly(cmd *cobra.Command, con *console, f directRepository, id string) error {
	if id == latestBackup {
		return errLatestWithURL
	}
	if err := f.run(cmd, con, worker.Job{Do: worker.DoVerify, ID: id}, "reading "+id, func(worker.Line) {}); err != nil {
		return err
	}
	return con.showLine(struct {
		ID    string `json:"id"`
		Whole bool   `json:"whole"`
	}{id, true}, "backup %s is intact", id)
}

func restoreDirectly(cmd *cobra.Command, con *console, f directRepository, id, folder string) error {
	if id == latestBackup {
		return errLatestWithURL
	}
	var info backup.Info
	if err := f.run(cmd, con, worker.Job{Do: worker.DoRestore, ID: id, Folder: folder}, "restoring "+id, func(l worker.Line) {
		if l.Info != nil {
			info = *l.Info
		}
	}); err != nil {
		return err
	}
	if err := backup.Settle(folder); err != nil {
		return err
	}
	return con.showLine(struct {
		Data   int64  `json:"data"`
		Files  int    `json:"files"`
		Folder string `json:"folder"`
		ID     string `json:"id"`
	}{info.Data, info.Files, folder, id},
		"backup %s is in %s: %s, %s, block %d of chain %s", id, folder, view.Plural(info.Files, "file"), view.Size(info.Data),
		info.Meta.Head, view.OrDash(info.Meta.ChainID))
}

func backupKeygenCommand() *cobra.Command {
	var classic bool
	cmd := withoutManager(&cobra.Command{
		Use: "keygen FILE", Short: "Generate a repository encryption key", Args: cobra.ExactArgs(1),
		Long: `Writes a new encryption key (an age identity) to FILE, and prints its public key (the age
recipient). FILE must not exist yet, and is readable only by its owner. On every member, set the
repository's encryption_key_file to a copy of FILE. Keep another copy away from the backups: without
the key, they cannot be read.`,
		Example: "roundtable backup keygen /var/lib/roundtable/backup.key",
	}, func(_ *cobra.Command, args []string, con *console) error {
		generate := worker.NewKey
		if classic {
			generate = backup.NewClassicAgeKey
		}
		text, recipient, err := generate(con.now())
		if err != nil {
			return err
		}
		err = durable.Create(args[0], text)
		if errors.Is(err, os.ErrExist) {
			return exit.New(exit.Failed, args[0]+" already exists",
				"nothing was changed: overwriting a key would make its backups unreadable")
		}
		if err != nil {
			return exit.New(exit.Failed, err.Error(), "choose another file, in a folder that you can write to")
		}
		if con.human() {
			con.err.Line("the key is in %s; its public key (the age recipient):", args[0])
		}
		err = con.showLine(struct {
			File      string `json:"file"`
			Recipient string `json:"recipient"`
		}{args[0], recipient}, "%s", recipient)
		if con.human() { // last, since a post-quantum public key fills the screen
			con.err.Line("\nKeep a copy of the private key, %s, away from the members and from the backups. "+
				"Without it, no backup can be restored.", args[0])
		}
		return err
	})
	cmd.Flags().BoolVar(&classic, "classic", false,
		"make an X25519 key instead of a post-quantum one, for a repository that already has such a key")
	return cmd
}
