package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"roundtable/internal/child"
	"roundtable/internal/private"
)

// Volume is a driver for volume snapshots (ZFS, LVM, cloud disks), implemented by an executable that the operator
// provides. With a driver, a data backup stops the node only while the snapshot (the "image") is created, and then
// reads from that image. The driver is called with absolute paths, from any working directory, and inherits this
// process's environment except for ROUNDTABLE_*:
//
//	PATH take ID DIR   create an image of the folder DIR in its current state, and print the image's folder as the last
//	                   line of stdout. Repeating an ID returns the same image, or recreates it if it was not finished
//	PATH release ID    remove the image and everything created for it; an unknown ID is not an error
//
// Exit code 0 means success; otherwise the last lines of stderr give the reason. When its context ends, the driver gets
// SIGTERM, and SIGKILL ten seconds later; both commands may be called again after that. deploy/volume contains a driver
// that makes a plain copy, and examples of other drivers.
type Volume struct {
	Path string
	Env  []string     // added to this process's environment
	Log  *slog.Logger // receives what the driver prints, like child.Hook.Log; nil = discard
}

const defaultVolumeTimeout = 10 * time.Minute // if the context has no deadline

var volumeID = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// ErrVolume means that a driver failed or violated its contract. The message has details.
var ErrVolume = errors.New("volume driver failed")

// Take creates the image and returns its folder, verified to exist. After any error, call Release to remove leftovers.
func (v Volume) Take(ctx context.Context, id, dir string) (mountpoint string, err error) {
	dir, err = filepath.Abs(dir)
	if err != nil {
		return "", fmt.Errorf("node: %w: %w", ErrVolume, err)
	}
	mountpoint, err = v.run(ctx, "take", id, dir)
	if err != nil {
		return "", err
	}
	if mountpoint == "" {
		return "", fmt.Errorf("node: %w: %s take printed no folder", ErrVolume, v.Path)
	}
	if info, err := os.Stat(mountpoint); err != nil || !info.IsDir() || !filepath.IsAbs(mountpoint) {
		err := fmt.Errorf("node: %w: %s take printed a last line which is not a folder on this host", ErrVolume, v.Path)
		return "", child.LogOutput(v.Log, v.Path, private.NewOutput(mountpoint), err)
	}
	return mountpoint, nil
}

// Release removes an image.
func (v Volume) Release(ctx context.Context, id string) error {
	_, err := v.run(ctx, "release", id)
	return err
}

// run calls the driver and returns the last non-blank line of stdout.
func (v Volume) run(ctx context.Context, args ...string) (lastLine string, err error) {
	if !volumeID.MatchString(args[1]) {
		return "", fmt.Errorf("node: %w: %.200q is not a valid id", ErrVolume, args[1])
	}
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultVolumeTimeout)
		defer cancel()
	}
	var stderr child.Tail
	err = child.Helper{
		Path: v.Path, Args: args, Env: v.Env, Stderr: stderr.Add,
		Stdout: func(b []byte) {
			if text := strings.TrimSpace(string(b)); text != "" {
				lastLine = text
			}
		},
	}.Run(ctx)
	err = child.LogOutput(v.Log, v.Path, stderr.Private(), err)
	if err == nil {
		return lastLine, nil
	}
	return "", fmt.Errorf("node: %w: %s %s: %w", ErrVolume, v.Path, args[0], err)
}
