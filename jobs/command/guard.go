package command

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
	"roundtable/internal/redact"
	"roundtable/internal/textfile"
	"roundtable/jobs/spec"
	"roundtable/node/gate"
	"roundtable/node/nodelog"
)

// Guard lists the paths to protect from commands. They are absolute, and need not exist.
type Guard struct {
	Secrets []string // files and folders that no command may read or change
	Shared  []string // folders that a job may ask to read but not write, even inside a secret folder
	Jobs    string   // the jobs folder; shared, except for its key files
}

// systemFiles are readable by every command. From /etc they include only what programs commonly need, since a
// producer's host often has keys there that the manager does not know about.
var systemFiles = strings.Fields(`/usr /bin /sbin /lib /lib32 /lib64 /nix/store
	/etc/alternatives /etc/ca-certificates /etc/ca-certificates.conf /etc/crypto-policies /etc/fonts /etc/gai.conf
	/etc/gitconfig /etc/gnutls /etc/group /etc/host.conf /etc/hostname /etc/hosts /etc/java* /etc/ld-musl* /etc/ld.so.*
	/etc/locale.alias /etc/localtime /etc/magic /etc/mime.types /etc/nsswitch.conf /etc/os-release /etc/passwd /etc/perl
	/etc/php /etc/pki/ca-trust /etc/pki/tls/certs /etc/pki/tls/openssl.cnf /etc/protocols /etc/python* /etc/resolv.conf
	/etc/services /etc/ssh/ssh_config /etc/ssh/ssh_config.d /etc/ssh/ssh_known_hosts /etc/ssl/cert.pem /etc/ssl/certs
	/etc/ssl/openssl.cnf /etc/terminfo /etc/timezone /etc/wgetrc /run/systemd/resolve
	/dev/random /dev/urandom /sys/devices/system/cpu /sys/fs/cgroup /sys/kernel/mm/transparent_hugepage`)

// systemPaths returns those of systemFiles that exist.
func systemPaths() (found []string) {
	for _, pattern := range systemFiles {
		paths, _ := filepath.Glob(pattern) // the patterns are valid
		found = append(found, paths...)
	}
	return found
}

// procFiles are readable by every command, as is the /proc folder of its first process. The rest of /proc is hidden,
// because nodeos' arguments may contain keys.
var procFiles = strings.Fields(`/proc/cpuinfo /proc/filesystems /proc/loadavg /proc/meminfo /proc/stat /proc/uptime
	/proc/version /proc/sys/kernel /proc/sys/net/core /proc/sys/vm`)

var devices = []string{"/dev/null", "/dev/zero", "/dev/full"}

// rules returns what a program may access. It rejects a job that requests access to a secret.
func (g Guard) rules(p plan, c spec.Command, temp string) ([]rule, error) {
	jobs := nodefiles.Resolve(g.Jobs)
	mounts := ownMounts()
	r := &ruleList{jobs: jobs, shared: []string{jobs}, secrets: []string{"/proc"}}
	system := systemPaths()
	for _, path := range slices.Concat(g.Secrets, keyFiles(jobs, slices.Concat(c.Read, p.Args, system))) {
		if path != "" {
			r.secrets = append(r.secrets, resolveSecret(mounts, path))
		}
	}
	r.shared = append(r.shared, g.resolveShared(mounts, c)...)
	for _, path := range procFiles {
		r.rules = append(r.rules, rule{path, accessRead})
	}
	for _, path := range append([]string{p.Dir, temp}, devices...) {
		r.rules = append(r.rules, rule{nodefiles.Resolve(path), accessWrite})
	}
	for _, path := range system {
		r.grantRead(nodefiles.Resolve(path))
	}
	for _, arg := range p.Args[1:] {
		info, err := os.Stat(arg)
		inJobs := fsutil.InsideByName(g.Jobs, arg) || fsutil.InsideByName(jobs, arg)
		if err == nil && info.Mode().IsRegular() && filepath.IsAbs(arg) && inJobs {
			r.grantRead(nodefiles.Resolve(arg))
		}
	}
	err := r.addRequested(p, c)
	return r.rules, err
}

// ruleList collects rules. Its paths contain no symlinks.
type ruleList struct {
	secrets, shared []string
	jobs            string
	rules           []rule
}

// addRequested grants what the job's file asks for.
func (r *ruleList) addRequested(p plan, c spec.Command) error {
	own := nodefiles.Resolve(p.Dir)
	for _, path := range append([]string{p.Program}, c.Read...) {
		switch target := nodefiles.Resolve(path); {
		case fsutil.InsideByName(own, target):
		case r.isSecret(target):
			return fmt.Errorf("a command may not read %s, which is among the manager's own files and keys; "+
				"put what it needs into the jobs folder", path)
		default:
			r.grantRead(target)
		}
	}
	for _, path := range c.Write {
		target := nodefiles.Resolve(path)
		overlaps := func(other string) bool {
			return fsutil.InsideByName(target, other) || fsutil.InsideByName(other, target)
		}
		if fsutil.InsideByName(own, target) {
			continue
		}
		if slices.ContainsFunc(r.secrets, overlaps) || slices.ContainsFunc(r.shared, overlaps) {
			return fmt.Errorf("a command may not write to %s, which overlaps the files of the manager or its node; "+
				"give it a folder of its own", path)
		}
		if _, err := os.Stat(target); err != nil {
			return fmt.Errorf(`every path listed under "write" in [command] must exist: %w`, err)
		}
		r.rules = append(r.rules, rule{target, accessWrite})
	}
	return nil
}

// isSecret reports whether a path is a secret or lies inside one, and is not in a shared subfolder.
func (r *ruleList) isSecret(path string) bool {
	return slices.ContainsFunc(r.secrets, func(secret string) bool {
		return fsutil.InsideByName(secret, path) && !slices.ContainsFunc(r.shared, func(shared string) bool {
			return shared != secret && fsutil.InsideByName(secret, shared) && fsutil.InsideByName(shared, path)
		})
	})
}

// grantRead grants read access to a path, minus any secrets in it. Landlock has no deny rules, so a folder that
// contains a secret gets one rule per entry. So does the jobs folder, since a key may be added while the command runs.
func (r *ruleList) grantRead(path string) {
	if r.isSecret(path) {
		return
	}
	split := fsutil.InsideByName(path, r.jobs)
	listable := true
	for _, secret := range r.secrets {
		if fsutil.InsideByName(path, secret) {
			info, err := os.Stat(secret)
			split, listable = true, listable && (err != nil || !info.IsDir())
		}
	}
	if !split {
		r.rules = append(r.rules, rule{path, accessRead})
		return
	}
	entries, err := os.ReadDir(path)
	if err == nil && listable { // subfolders inherit this right, but it reveals only names
		r.rules = append(r.rules, rule{path, accessList})
	}
	for _, e := range entries {
		if e.Type()&os.ModeSymlink == 0 {
			r.grantRead(filepath.Join(path, e.Name()))
		}
	}
}

// keyFiles returns the key files in the jobs folder, whether or not a job names them. It searches only subfolders that
// overlap the requested paths.
func keyFiles(jobs string, requested []string) (found []string) {
	for i, path := range requested {
		requested[i] = nodefiles.Resolve(path)
	}
	_ = filepath.WalkDir(jobs, func(path string, e fs.DirEntry, err error) error {
		overlaps := func(other string) bool {
			return fsutil.InsideByName(other, path) || fsutil.InsideByName(path, other)
		}
		switch {
		case err != nil:
			return nil //nolint:nilerr // if the manager cannot list it, a command cannot read it
		case e.IsDir() && path != jobs && !slices.ContainsFunc(requested, overlaps):
			return filepath.SkipDir
		case !e.IsDir() && isKeyFile(path):
			found = append(found, path)
		}
		return nil
	})
	return found
}

// isKeyFile reports whether a file parses as a key file, or has a line that is a private key of any kind. A program or
// configuration with an embedded key does not count. On error it returns false: a command runs as the manager's user,
// and could not read the file either.
func isKeyFile(path string) bool {
	content := []byte(readStart(path))
	if _, err := gate.ParseKeys(content); err == nil {
		return true
	}
	text, _ := textfile.Decode(content) // a file that is not text can contain a key too
	for line := range strings.Lines(string(textfile.Tidy(text))) {
		line = strings.TrimSpace(line)
		if line != redact.Hidden && nodelog.Mask(line) == redact.Hidden {
			return true
		}
	}
	return false
}

// readStart returns the first 64 KiB of a file, or "" on error. It never blocks on a named pipe or a kernel file.
func readStart(path string) string {
	const limit = 64 << 10
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return ""
	}
	text, _ := io.ReadAll(io.LimitReader(f, limit))
	return string(text)
}
