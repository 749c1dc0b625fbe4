package setup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"roundtable/durable"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
)

// Allow gives a folder to the owner of an instance's home, and lets its service write there. It needs root.
func Allow(ctx context.Context, name instance.Name, dir string) error {
	home, err := os.Stat(name.Home())
	if err != nil {
		return err
	}
	if err := giveFolder(dir, home.Sys().(*syscall.Stat_t)); err != nil {
		return err
	}
	dropIn := fmt.Sprintf("/etc/systemd/system/%s.d/allow-%.4x.conf", name.Unit(), sha256.Sum256([]byte(dir)))
	// With the dash, a folder that is missing does not keep the manager from starting.
	text := fmt.Sprintf("[Service]\nReadWritePaths=%q\n", "-"+strings.ReplaceAll(dir, "%", "%%"))
	if err := os.MkdirAll(filepath.Dir(dropIn), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(dropIn, []byte(text), 0o644); err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "systemctl", "daemon-reload").CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl daemon-reload: %w: %s", err, out)
	}
	return nil
}

func giveFolder(dir string, to *syscall.Stat_t) error {
	if info, err := os.Stat(dir); err == nil && info.IsDir() && info.Sys().(*syscall.Stat_t).Uid == to.Uid {
		return nil
	}
	err := durable.Walk(dir, func(at string, info fs.FileInfo) error {
		if info.Sys().(*syscall.Stat_t).Uid != 0 { // who could turn it into a link to anywhere
			return hint.With(fmt.Errorf("%s does not belong to root", at), "choose a folder below one of root's")
		}
		return nil
	})
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
		return hint.With(fmt.Errorf("%s is not empty", dir), "choose a new folder")
	}
	return os.Chown(dir, int(to.Uid), int(to.Gid))
}

// PrepareStart returns a function that enables and starts an instance's service, and works even after this process has
// given up root: a shell waits with root's rights for that one order, until ctx ends.
func PrepareStart(ctx context.Context, name instance.Name) (start func() error, err error) {
	var output bytes.Buffer
	shell := exec.CommandContext(ctx, "sh", "-c", `read -r _ && exec systemctl enable --now "$0"`, name.Service())
	shell.Stdout, shell.Stderr = &output, &output
	order, err := shell.StdinPipe()
	if err != nil {
		return nil, err
	}
	shell.Cancel = order.Close
	return func() error {
		_, err := io.WriteString(order, "\n")
		if err = errors.Join(err, shell.Wait()); err != nil {
			return hint.With(fmt.Errorf("%s did not start: %w\n%s", name.Unit(), err, &output),
				"see why with journalctl -u "+name.Service()+", then run this command again")
		}
		return nil
	}, shell.Start()
}
