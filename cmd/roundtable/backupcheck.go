package main

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/backup"
	"roundtable/backup/store"
	"roundtable/backup/worker"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/internal/redact"
)

// repositoryCheck is the result of backup check for one repository.
type repositoryCheck struct {
	Repository string `json:"repository"`
	URL        string `json:"url"` // without secrets
	Store      string `json:"store"`
	State      string `json:"state"` // whether the repository exists
	Encrypted  bool   `json:"encrypted"`
	Backups    int    `json:"backups"`
	// variables in the repository's env_file that have no effect
	Unused  []string `json:"unused,omitempty"`
	Problem string   `json:"problem,omitempty"`
	Hint    string   `json:"hint,omitempty"`
	// what the bucket's lifecycle rules do
	Deletion store.DeletionFinding `json:"deletion,omitzero"`
}

func backupCheckCommand() *cobra.Command {
	var from directRepository
	cmd := atHomeAsRoot(&cobra.Command{
		Use: "check [REPOSITORY]", Short: "Test repository access from this machine: write, read, list, delete, decrypt",
		Args: cobra.MaximumNArgs(1),
		Long: `Tests every repository in the home's config.toml, or only REPOSITORY, or the repository at --url.
The test writes a small object, reads, lists and deletes it, and opens the repository with its key.
It needs no manager and changes no existing data. It fails if a lifecycle rule of the bucket deletes
or archives backups. If a bucket only keeps deleted objects forever, the command prints the rule to
set, and the exit code stays 0.

When it tests a home, it also fails if a hook cannot be run, or if the service cannot use a
repository's folder, its files or backup.scratch. Run it on every member.`,
		Example: "roundtable backup check --home /var/lib/roundtable\nroundtable backup check far\n" +
			"roundtable backup check --url s3://backups/eos --env-file s3.env",
	}, func(cmd *cobra.Command, args []string, con *console) error {
		ctx, stop := interruptible(cmd)
		defer stop()
		if err := from.validate(cmd); err != nil {
			return err
		}
		list, c, err := selectRepositories(homeOf(cmd), from, args)
		if err != nil {
			return err
		}
		var sandbox doctor.Sandbox
		var missing error // what backups need besides a repository
		if c != nil {
			host := cmp.Or(con.host, new(doctor.ThisHost()))
			sandbox = doctor.FindSandbox(ctx, *host, c)
			if len(args) == 0 {
				missing = errors.Join(c.Missing(), sandbox.CheckScratch(c))
			}
		}
		if sandbox.Err != nil {
			con.err.Line("warning: not checked whether the service can use these folders and files: %v", sandbox.Err)
		}
		views := []repositoryCheck{}
		bad := 0
		for _, r := range list {
			v := checkRepository(ctx, r)
			if v.Problem == "" {
				v.Problem, v.Hint = hint.Split(errors.Join(v.Deletion.Err(), sandbox.CheckRepository(r.settings)))
			}
			if v.Problem != "" {
				bad++
			}
			views = append(views, v)
		}
		if err := con.showValue(views, func(w *term.Printer) { printChecks(w, views) }); err != nil {
			return err
		}
		if bad == 0 {
			return missing
		}
		unusable := hint.New(view.Plural(bad, "repository")+" cannot be used", "fix what is listed above, and check again")
		return exit.From(exit.Failed, errors.Join(unusable, missing))
	})
	from.addFlags(cmd)
	return cmd
}

// selectRepositories returns the repositories to check, and the home's configuration unless --url names one.
func selectRepositories(home string, from directRepository, args []string) (list []namedRepository, _ *config.Config, _ error) {
	if from.url != "" {
		if len(args) > 0 {
			return nil, nil, exit.Usagef("use only one", "a repository name cannot be combined with --url")
		}
		return []namedRepository{{name: "", flags: from}}, nil, nil
	}
	c, err := loadConfigAsOwner(home)
	if c == nil {
		return nil, nil, err
	}
	for _, name := range c.Backup.RepositoryNames() {
		if r := c.Backup.Repositories[name]; len(args) == 0 || args[0] == name {
			list = append(list, configuredRepository(name, r))
		}
	}
	switch {
	case len(list) > 0:
		return list, c, nil
	case len(args) > 0:
		return nil, nil, exit.Usagef("available: "+view.OrDash(strings.Join(c.Backup.RepositoryNames(), ", ")),
			"no repository %q in the config.toml of %s", args[0], home)
	}
	return nil, nil, exit.New(exit.Failed, "the config.toml of "+home+" defines no repository",
		"add a [backup.repositories.NAME] section with a url; see docs/reference/config.md")
}

type namedRepository struct {
	name     string
	flags    directRepository
	settings config.Repository // empty for --url
}

func configuredRepository(name string, r config.Repository) namedRepository {
	return namedRepository{name, directRepository{r.URL, r.EncryptionKeyFile, r.EnvFile}, r}
}

// folderTimeout is how long a check waits for a folder. It lets a sleeping disk spin up.
const folderTimeout = 20 * time.Second

func checkRepository(ctx context.Context, c namedRepository) repositoryCheck {
	v := repositoryCheck{Repository: c.name, URL: redact.Hidden, Store: "not reached"}
	if store.CheckURL(c.flags.url) == nil {
		v.URL = store.Mask(c.flags.url)
	}
	fail := func(err error) repositoryCheck {
		v.Problem, v.Hint = hint.Split(err)
		return v
	}
	r, err := c.flags.repository()
	if err != nil {
		return fail(err)
	}
	options := store.Options{Env: r.Env}
	if strings.HasPrefix(r.URL, "file:") {
		options.Stall = folderTimeout
		options.Patience = folderTimeout
	}
	bucket, err := store.Open(ctx, r.URL, options)
	if err != nil {
		return fail(err)
	}
	defer func() { _ = bucket.Close() }()
	v.Unused = bucket.Unused()
	if c.settings.ReadOnly {
		v.Store = "read-only"
		if f := bucket.Deletion(ctx, ""); f.Err() != nil { // whether deleting frees space is the writer's concern
			v.Deletion = f
		}
	} else if err := bucket.Check(ctx); err != nil {
		if storeAnswered(err) {
			v.Store = "answers, but fails the test"
		}
		return fail(err)
	} else {
		v.Store = "writes, reads, lists and deletes"
		v.Deletion = bucket.Deletion(ctx, "")
	}
	v.Encrypted = r.Key != ""
	err = runJob(ctx, worker.Job{Do: worker.DoList, Repository: r}, func(l worker.Line) {
		if l.Info != nil {
			v.Backups++
		}
	})
	if err == nil && !c.settings.ReadOnly && len(c.settings.Recipients) > 0 { // a backup would refuse one that was added later
		r.Recipients = c.settings.Recipients
		ready := worker.Job{Do: worker.DoReady, Repository: r, Source: &backup.Source{}}
		err = runJob(ctx, ready, func(worker.Line) {})
	}
	switch {
	case errors.Is(err, backup.ErrNoRepository) && !c.settings.ReadOnly:
		v.State = "empty: the first backup creates the repository, unless `backup list` has backups under its name"
	case err != nil:
		return fail(err)
	default:
		v.State = "there"
	}
	return v
}

// storeAnswered reports whether an error proves that the store was reached.
func storeAnswered(err error) bool {
	answers := []store.Code{
		store.Clock, store.NoSpace, store.Permission, store.ReadOnly, store.Replaces, store.Throttled, store.Wrong,
	}
	return slices.ContainsFunc(answers, func(code store.Code) bool { return errors.Is(err, code) })
}

func printChecks(w *term.Printer, views []repositoryCheck) {
	for _, v := range views {
		w.Line("%s", cmp.Or(v.Repository, v.URL))
		w.Line("  url        %s", v.URL)
		w.Line("  store      %s", v.Store)
		if len(v.Unused) > 0 {
			w.Para(term.Yellow, "  unused     ", "settings with no effect: "+strings.Join(v.Unused, ", "))
		}
		switch {
		case v.Problem != "":
			w.Para(term.Red, "  problem    ", v.Problem)
			if v.Hint != "" {
				w.Para("", "  hint       ", v.Hint)
			}
			continue
		case v.Backups > 0:
			w.Line("  repository %s in it", view.Plural(v.Backups, "backup"))
		default:
			w.Line("  repository %s", v.State)
		}
		encrypted := "no"
		if v.Encrypted {
			encrypted = "yes"
		}
		w.Line("  encrypted  %s", encrypted)
		printDeletion(w, v.Deletion)
	}
}

func printDeletion(w *term.Printer, f store.DeletionFinding) {
	switch f.Effect {
	case store.DeletionKeeps:
		w.Para(term.Yellow, "  warning    ", f.Detail)
	case store.DeletionExpires, store.DeletionUnknown:
		w.Para("", "  deletion   ", f.Detail)
	}
	if f.Hint != "" {
		w.Para("", "  hint       ", f.Hint)
	}
	if f.Rule != "" {
		w.Raw("  rule       ", f.Rule)
	}
}
