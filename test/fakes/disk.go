package fakes

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// Killing a process does not lose the page cache, as a power cut does. So a Disk gives a folder a file system of its
// own, whose power a test can cut: only what was synced is sure to be there afterwards. It needs root and loop devices.

const diskSize = 16 << 30 // the image is sparse

// With noauto_da_alloc, ext4 does not rescue a file that was renamed without a sync; nor do other file systems.
// Barriers would only flush the image, whose own cache is never lost.
const mountOptions = "noauto_da_alloc,nobarrier,noinit_itable"

// A Disk is an ext4 file system in an image file. It is not safe for concurrent use.
type Disk struct {
	t      testing.TB
	dir    string
	image  string
	device uint64 // the number of the loop device that is mounted
}

// CheckDiskSupport returns the reason why this process cannot have disks, or nil.
func CheckDiskSupport() error {
	if os.Geteuid() != 0 {
		return errors.New("only root can mount disks")
	}
	control, err := os.OpenFile(loopControl, os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("needs loop devices: %w", err)
	}
	defer control.Close()
	number, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
	if err == nil {
		_, err = os.Stat(loopPath(number)) // a container may lack the device files
	}
	if err == nil {
		_, err = exec.LookPath("mkfs.ext4")
	}
	if err != nil {
		return fmt.Errorf("needs loop devices and mkfs.ext4: %w", err)
	}
	return nil
}

// MountDisk moves a folder's files to a new disk, and syncs them. When the test ends, the folder gets the disk's files back.
func MountDisk(t testing.TB, dir string) *Disk {
	t.Helper()
	d := &Disk{t: t, image: filepath.Join(t.TempDir(), "image")}
	var err error
	d.dir, err = filepath.EvalSymlinks(dir)
	d.must(err)
	d.must(os.WriteFile(d.image, nil, 0o600))
	d.must(os.Truncate(d.image, diskSize))
	d.run("mkfs.ext4", "-q", "-m0", "-N65536", "-Jsize=8", "-Elazy_itable_init,lazy_journal_init", d.image)

	saved := d.dir + ".saved"
	d.must(os.Rename(d.dir, saved))
	d.must(os.Mkdir(d.dir, 0o700))
	d.mount()
	t.Cleanup(d.remove)
	d.must(os.Remove(filepath.Join(d.dir, "lost+found")))
	d.run("cp", "-a", saved+"/.", d.dir)
	d.must(os.RemoveAll(saved))
	d.Sync()
	return d
}

// Sync writes the disk's page cache, as Linux does by itself within about 30 s.
func (d *Disk) Sync() {
	d.t.Helper()
	root := d.openRoot()
	defer root.Close()
	d.must(unix.Syncfs(int(root.Fd())))
}

// Cut stops the file system at once, and writes neither its page cache nor its journal. Until Restore, all access fails.
func (d *Disk) Cut() {
	d.t.Helper()
	const (
		shutdown   = 0x8004587d // FS_IOC_SHUTDOWN on amd64 and arm64; x/sys/unix does not have it
		noLogFlush = 2
	)
	root := d.openRoot()
	defer root.Close()
	d.must(unix.IoctlSetPointerInt(int(root.Fd()), shutdown, noLogFlush))
}

// Restore mounts what a cut has left, as the next boot would.
func (d *Disk) Restore() {
	d.t.Helper()
	// An open file or another mount namespace may keep the old file system alive, so the new one gets a copy.
	d.must(unix.Unmount(d.dir, unix.MNT_DETACH))
	d.run("cp", "--sparse=always", d.image, d.image+".new")
	d.must(os.Rename(d.image+".new", d.image))
	d.mount()
}

// openRoot opens the disk's folder. It ends the test unless that is on the disk's own device, because a cut of any
// other file system would stop the machine.
func (d *Disk) openRoot() *os.File {
	d.t.Helper()
	root, err := os.Open(d.dir)
	d.must(err)
	var stat unix.Stat_t
	err = unix.Fstat(int(root.Fd()), &stat)
	if err != nil || stat.Dev != d.device {
		_ = root.Close()
		d.t.Fatalf("%s: got device %#x and error %v, want the loop device %#x", d.dir, stat.Dev, err, d.device)
	}
	return root
}

func (d *Disk) mount() {
	d.t.Helper()
	loop, err := attachLoop(d.image)
	d.must(err)
	defer loop.Close()
	var stat unix.Stat_t
	d.must(unix.Fstat(int(loop.Fd()), &stat))
	d.must(unix.Mount(loop.Name(), d.dir, "ext4", unix.MS_NOSUID|unix.MS_NODEV, mountOptions))
	d.device = stat.Rdev
}

// remove unmounts the disk, and leaves its files in the folder for the checks that follow and for debugging.
func (d *Disk) remove() {
	saved := d.dir + ".saved"
	copied := run("cp", "-a", d.dir+"/.", saved)
	d.must(unix.Unmount(d.dir, unix.MNT_DETACH))
	d.must(copied)
	d.must(os.Remove(d.dir))
	d.must(os.Rename(saved, d.dir))
}

func (d *Disk) run(args ...string) {
	d.t.Helper()
	d.must(run(args...))
}

func run(args ...string) error {
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput() //nolint:noctx // it also runs in cleanups
	if err != nil {
		return fmt.Errorf("%q: %w: %s", args, err, out)
	}
	return nil
}

func (d *Disk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatalf("the disk at %s: %v", d.dir, err)
	}
}
