package main

import (
	"context"
	"net/url"
	"os"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/setup"
	"roundtable/internal/instance"
)

// restoreFiles are the paths in init's flags for a restore.
type restoreFiles struct{ caKey, env string }

func (r *restoreFiles) addFlags(cmd *cobra.Command, o *setup.Options) {
	f := cmd.Flags()
	f.StringVar(&o.Restore.URL, "restore", "",
		"found a lost cluster again from its record in the repository at `URL`; with --join, take only the settings")
	f.StringVar(&r.caKey, "ca-key", "", "with --restore: `FILE` with the lost cluster's CA key, which opens the record")
	f.StringVar(&r.env, "env-file", "", "with --restore: `FILE` with the repository's credentials")
	f.StringVar(&o.Restore.Record, "record", "", "with --restore: use the record with this `NAME`, not the newest")
	f.BoolVar(&o.FromBackup, "from-backup", false, "start the node from the newest snapshot backup, in place of --snapshot")
}

// open opens the files while the process may still be root.
func (r *restoreFiles) open(cmd *cobra.Command, o *setup.Options) error {
	con, err := newConsole(cmd)
	if err != nil {
		return err
	}
	if o.Restore.CAKey, err = prepareInput(con, o.Home, r.caKey); err != nil {
		return err
	}
	o.Restore.Env, err = prepareInput(con, o.Home, r.env)
	return err
}

// allowRepository lets the service write to a repository in a folder, as home allow does. It leaves an empty or missing
// folder alone: that is not the repository, and reading the record will say so.
func allowRepository(ctx context.Context, con *console, name instance.Name, address string) error {
	u, _ := url.Parse(address) // reading the record reports an invalid one
	if u == nil || u.Scheme != "file" {
		return nil
	}
	if entries, _ := os.ReadDir(u.Path); len(entries) == 0 {
		return nil
	}
	if err := localSystem(con).Allow(ctx, name.Home(), u.Path); err != nil {
		return explainAttach(err)
	}
	return nil
}

// waitsForRepository reports whether a new member is to start from a backup, but has no repository yet. If so, it says
// what to do next.
func waitsForRepository(con *console, home string) bool {
	c, _ := loadConfig(home) // the wait for the member reports an error
	if c == nil || !c.Bootstrap.Latest || len(c.Backup.Repositories) > 0 {
		return false
	}
	flag := instance.Flag(home)
	con.printf("The node starts from the newest snapshot backup as soon as this member has a repository.")
	if len(c.Manager.Join) > 0 {
		con.printf("Next, on a member that has one: roundtable home export | ssh %s roundtable home import%s",
			c.Manager.Advertise, flag)
	} else {
		con.printf("Next, add the repository to %s, with its key and credentials.", c.File())
	}
	con.printf("To wait until the member is ready: roundtable init --start%s", flag)
	return true
}
