package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/internal/difference"
	"roundtable/internal/fsutil"
	"roundtable/internal/instance"
	"roundtable/manager/transfer"
)

func homeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "home", Short: "Give the local manager files, folders or settings", Args: onlyArgs(),
		Example: "roundtable home put backup.key\nroundtable home allow /mnt/backups", RunE: showHelp,
	}
	cmd.AddCommand(homePutCommand(), homeAllowCommand(), homeExportCommand(), homeImportCommand())
	return cmd
}

type homePath struct {
	Path string `json:"path"`
}

func homePutCommand() *cobra.Command {
	return withDropsYes(atHomeAsRoot(&cobra.Command{
		Use: "put FILE [NAME]", Short: "Copy a file into the home, readable only by its owner",
		Args: cobra.RangeArgs(1, 2),
		Long: `Copies FILE, or stdin for -, into the home. NAME is its path there, or a folder if it ends with a slash;
by default it keeps its name. Missing folders are created, and a program stays executable. A different
file of that name moves to the home's "replaced" folder. If that would drop a setting or a key, the
command shows the difference and asks first.`,
		Example: "roundtable home put backup.key\nroundtable home put claim.toml jobs.d/\nroundtable home put - webhook",
	}, func(cmd *cobra.Command, args []string, con *console) error {
		source := args[0]
		name := strings.Join(args[1:], "")
		if name == "" || strings.HasSuffix(name, "/") {
			name += filepath.Base(source)
		}
		if !filepath.IsLocal(name) || filepath.Base(name) == "-" {
			return exit.Usagef("example: roundtable home put - tls/ca.key", "%q does not name a file inside the home", name)
		}
		open, err := prepareInput(con, homeOf(cmd), source)
		if err != nil {
			return err
		}
		home, err := enterHome(homeOf(cmd))
		if err != nil {
			return err
		}
		var changes difference.Difference
		err = setup.PutApproved(home, name, open, func(d difference.Difference) error {
			changes = d
			return con.confirmDrops(cmd.Context(), "the new "+name, d)
		})
		if err != nil {
			return err
		}
		if con.human() {
			printDifference(con.out, changes.String())
		}
		path := filepath.Join(home, name)
		if c, _ := loadConfig(home); c != nil && !transfer.InUse(c, path) {
			return con.showLine(homePath{path}, "%s is in place, but unused until config.toml refers to it", path)
		}
		return con.showLine(homePath{path}, "%s is in place", path)
	}))
}

// prepareInput returns an opener for a file that the operator wants copied into a home; "-" is stdin, and "" gives nil.
// The file is opened now, as root, unless it is inside the home. In that case it is opened later, with the owner's
// permissions.
func prepareInput(con *console, home, path string) (setup.Input, error) {
	switch path {
	case "":
		return nil, nil
	case "-":
		return func() (io.ReadCloser, error) { return io.NopCloser(con.stdin), nil }, nil
	}
	path, err := fsutil.Abs(path)
	if err != nil || inHome(home, path) {
		return func() (io.ReadCloser, error) { return os.Open(path) }, err
	}
	file, err := os.Open(path)
	if err != nil { // the path may be a secret that was meant for stdin
		return nil, exit.Usagef("check the file's path; to paste a secret, run: roundtable home put - NAME",
			"cannot open the file: %v", errors.Unwrap(err))
	}
	return func() (io.ReadCloser, error) { return file, nil }, nil
}

func homeAllowCommand() *cobra.Command {
	return atHomeAsRoot(&cobra.Command{
		Use: "allow DIR", Short: "Let the service write to a folder outside its home", Args: cobra.ExactArgs(1),
		Long: `Gives a new or empty folder to the home's owner, and makes it writable in the service's sandbox. A
non-empty folder must already belong to that user. The command succeeds only if a test in that
sandbox can write there. It needs root, and takes effect at the service's next start.`,
		Example: "roundtable home allow /mnt/backups",
	}, func(cmd *cobra.Command, args []string, con *console) error {
		name, err := serviceOf(homeOf(cmd))
		if err != nil {
			return err
		}
		dir, err := fsutil.Abs(args[0])
		if err != nil {
			return err
		}
		if err := localSystem(con).Allow(cmd.Context(), name.Home(), dir); err != nil {
			return explainAttach(err)
		}
		return con.showLine(homePath{dir}, "%s may write to %s after: systemctl restart %s", name.Unit(), dir, name.Service())
	})
}

// serviceOf returns the instance whose systemd unit runs a home. It fails unless this process can manage that unit.
func serviceOf(home string) (instance.Name, error) {
	home, err := fsutil.Abs(home)
	name := instance.Of(home)
	_, systemdErr := os.Stat("/run/systemd/system")
	_, homeErr := os.Stat(home)
	linkErr := checkHomeLink(home)
	switch {
	case err != nil:
	case os.Geteuid() != 0:
		err = exit.Usagef("run it with sudo", "only root can change services")
	case home != name.Home():
		err = exit.Usagef("omit --home, or use --instance", "no service runs the home %s", home)
	case linkErr != nil:
		err = linkErr
	case systemdErr != nil || homeErr != nil:
		err = exit.New(exit.Failed, "this needs systemd and Roundtable's package",
			"install the package; or create a home with roundtable init --home DIR, and start it with roundtable run")
	}
	return name, err
}

// checkHomeLink fails for a home that is a link to a missing folder. Such a host may well have a member.
func checkHomeLink(home string) error {
	_, err := os.Stat(home)
	if errors.Is(err, fs.ErrNotExist) && fsutil.IsLink(filepath.Clean(home)) {
		return exit.New(exit.Failed, home+" is a link that leads nowhere",
			"mount its disk; or for a new member, create the folder that it points to")
	}
	return nil
}
