package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/cmd/roundtable/exit"
	"roundtable/internal/durable"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
)

// copyHome installs a home that was created elsewhere. It copies only once, since a second copy would undo the
// manager's certificate renewal and restore the initial tokens. The member's key is copied last, to mark completion.
func copyHome(host Host, opts Options) error {
	describesMembers := opts.ID != "" || opts.Join != "" || opts.Dir != "" || len(opts.Members) > 0
	if opts.Home == "" || describesMembers {
		return exit.Usagef("for example: --home /var/lib/roundtable --from /seed", "--from can be combined only with --home")
	}
	memberKey := security.InHome("").Key
	if _, err := os.Stat(filepath.Join(opts.Home, memberKey)); err == nil {
		host.printf("nothing to do: %s is a manager's home already", opts.Home)
		return nil
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	files, err := listFiles(opts.From, "")
	if err != nil {
		return err
	}
	i := slices.Index(files, memberKey)
	if i < 0 {
		return exit.New(exit.Failed, opts.From+" holds no member's home: it has no "+memberKey,
			"create one with: roundtable init --dir DIR --members ...")
	}
	for _, name := range append(slices.Delete(files, i, i+1), memberKey) {
		content, err := textfile.ReadBytes(filepath.Join(opts.From, name))
		if err != nil {
			return err
		}
		if err := durable.Write(filepath.Join(opts.Home, name), content); err != nil {
			return err
		}
	}
	host.printf("%s was copied from %s", opts.Home, opts.From)
	return nil
}

// listFiles lists the files of a home recursively, following links. Names that start with two dots belong to
// Kubernetes' volume mounts.
func listFiles(root, dir string) ([]string, error) {
	entries, err := os.ReadDir(filepath.Join(root, dir))
	if err != nil {
		return nil, err
	}
	var list []string
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		if strings.HasPrefix(e.Name(), "..") || name == "current" { // the manager creates its own link to a version
			continue
		}
		info, err := os.Stat(filepath.Join(root, name))
		switch {
		case err != nil:
			return nil, err
		case info.IsDir():
			below, err := listFiles(root, name)
			if err != nil {
				return nil, err
			}
			list = append(list, below...)
		case info.Mode().IsRegular():
			list = append(list, name)
		default:
			return nil, fmt.Errorf("%s is not a regular file", filepath.Join(root, name))
		}
	}
	return list, nil
}
