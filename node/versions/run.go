package versions

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/internal/hint"
	"roundtable/internal/textfile"
	"roundtable/internal/tomlfile"
)

// runName is the file in a version's folder that defines what to run.
const runName = "run.toml"

// Limits for run.toml.
const (
	maxRunFile  = 1 << 20 // bytes
	maxSidecars = 16
	maxArgs     = 256
)

// Version is a version that can run. All paths are absolute, and none goes through `current`.
type Version struct {
	Tag      string
	Dir      string // its folder
	Binary   string // nodeos; "" only for genesis, which uses config.toml's node.path
	Args     []string
	Config   string // file of config.ini lines that override the template; "" for none
	Sidecars []Sidecar
}

// Sidecar is a process that starts and stops with the node.
type Sidecar struct {
	Name   string
	Binary string
	Args   []string
	Env    map[string]string
}

type runFile struct {
	Name string `toml:"name"`
	Node struct {
		Binary string   `toml:"binary"`
		Args   []string `toml:"args"`
		Config string   `toml:"config"`
	} `toml:"node"`
	Sidecars []struct {
		Name   string            `toml:"name"`
		Binary string            `toml:"binary"`
		Args   []string          `toml:"args"`
		Env    map[string]string `toml:"env"`
	} `toml:"sidecar"`
}

var (
	nameRE = regexp.MustCompile(`^[0-9A-Za-z][0-9A-Za-z._-]{0,31}$`)
	envRE  = regexp.MustCompile(`^[A-Za-z_][0-9A-Za-z_]*$`)
)

const (
	runKeys  = "its keys are name, [node] binary, args, config, and [[sidecar]] name, binary, args, env"
	pathHint = "a relative path must stay in the version's folder, even through links; use an absolute path for a file elsewhere"
)

// parseRun parses a run.toml without reading other files. name is for messages.
func parseRun(name string, text []byte) (runFile, error) {
	var r runFile
	if e, failed := errors.AsType[*tomlfile.Error](tomlfile.Unmarshal(text, &r)); failed {
		return r, problem(ErrRunFile, cmp.Or(e.Advice, "the file must be TOML; "+runKeys), "%s: %s", e.In(name), e.Cause)
	}
	bad := func(key, hint, format string, args ...any) (runFile, error) {
		return r, problem(ErrRunFile, hint, "%s: %s: %s", name, key, fmt.Sprintf(format, args...))
	}
	if r.Name != "" && CheckTag(r.Name) != nil {
		return bad("name", "omit it, or use the folder's name", "%v",
			textfile.Explain(fmt.Errorf("%.80q is not a valid tag", r.Name), r.Name))
	}
	if hint := checkArgs(r.Node.Args); hint != "" {
		return bad("node.args", hint, "cannot be passed to a process")
	}
	for _, p := range []string{r.Node.Binary, r.Node.Config} {
		if strings.ContainsRune(p, 0) {
			return bad("node", pathHint, "a path with a zero byte")
		}
	}
	if len(r.Sidecars) > maxSidecars {
		return bad("sidecar", "a node can have at most 16 sidecars", "%d are defined", len(r.Sidecars))
	}
	names := map[string]bool{}
	for i, s := range r.Sidecars {
		key := fmt.Sprintf("sidecar %d", i+1)
		switch {
		case !nameRE.MatchString(s.Name):
			return bad(key, "a name is up to 32 letters, digits and . _ -", "%v",
				textfile.Explain(fmt.Errorf("%.40q is not a name", s.Name), s.Name))
		case names[s.Name]:
			return bad(key, "each sidecar has its own name", "the name %s is used twice", s.Name)
		case s.Binary == "" || strings.ContainsRune(s.Binary, 0):
			return bad("sidecar "+s.Name, pathHint, "has no binary")
		}
		names[s.Name] = true
		if hint := checkArgs(s.Args); hint != "" {
			return bad("sidecar "+s.Name+": args", hint, "cannot be passed to a process")
		}
		for k, v := range s.Env {
			if !envRE.MatchString(k) || strings.ContainsRune(v, 0) {
				return bad("sidecar "+s.Name+": env", "use only letters, digits and _ in variable names", "%v",
					textfile.Explain(fmt.Errorf("%.40q is not a valid variable", k), k))
			}
		}
	}
	return r, nil
}

// checkArgs returns a hint if the arguments cannot be passed to a process, and "" otherwise.
func checkArgs(args []string) string {
	if len(args) > maxArgs {
		return "at most 256 arguments"
	}
	for _, a := range args {
		if strings.ContainsRune(a, 0) {
			return "an argument must not contain zero bytes"
		}
	}
	return ""
}

// load reads a version's folder and checks all files that its run.toml names.
func load(dir, tag string) (Version, error) {
	v := Version{Tag: tag, Dir: dir}
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return v, problem(ErrUnknown, "list the installed versions: ls "+hint.Quote(filepath.Dir(dir)),
			"there is no version %s: no folder %s", tag, dir)
	case err != nil:
		return v, problem(ErrHome, "the folder must belong to the user that runs roundtable", "version %s", tag).Because(err)
	case !info.IsDir():
		return v, problem(ErrUnknown, "move it away", "%s is not a folder", dir)
	}
	name := filepath.Join(dir, runName)
	text, err := readSmall(name)
	if err == nil {
		text, err = textfile.Decode(text)
	}
	if err != nil {
		return v, problem(ErrRunFile, `write one with two lines: [node] and binary = "PATH", relative to its folder`,
			"version %s", tag).Because(err)
	}
	r, err := parseRun(name, text)
	if err != nil {
		return v, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return v, problem(ErrHome, "the folder must belong to the user that runs roundtable", "version %s", tag).Because(err)
	}
	defer func() { _ = root.Close() }()
	if r.Name != "" && r.Name != tag {
		return v, problem(ErrRunFile, "`name` must match the folder's name, or be omitted",
			"%s: name = %q: the folder is %s", name, r.Name, tag)
	}
	if r.Node.Binary == "" && tag != Genesis {
		return v, problem(ErrRunFile, "binary = \"nodeos\" means the nodeos next to run.toml; only genesis uses config.toml's node.path", "%s: node.binary: is missing", name)
	}
	v.Args = r.Node.Args
	if r.Node.Binary != "" {
		if v.Binary, err = resolvePath(root, name, "node.binary", r.Node.Binary, true); err != nil {
			return v, err
		}
	}
	if r.Node.Config != "" {
		if v.Config, err = resolvePath(root, name, "node.config", r.Node.Config, false); err != nil {
			return v, err
		}
	}
	for _, s := range r.Sidecars {
		binary, err := resolvePath(root, name, "sidecar "+s.Name+": binary", s.Binary, true)
		if err != nil {
			return v, err
		}
		v.Sidecars = append(v.Sidecars, Sidecar{Name: s.Name, Binary: binary, Args: s.Args, Env: s.Env})
	}
	return v, nil
}

// CheckComments names a character in run.toml that hides a line in a comment. Load accepts it, since the node may have
// been running without that line.
func (v Version) CheckComments() error {
	name := filepath.Join(v.Dir, runName)
	text, err := textfile.Read(name)
	if err != nil {
		return err
	}
	if err := tomlfile.CheckComments(text); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// resolvePath returns the absolute path of a file named in run.toml. The file must exist, be inside the folder unless
// its path is absolute, and be executable if required.
func resolvePath(root *os.Root, name, key, path string, executable bool) (string, error) {
	full := path
	stat := os.Stat
	if !filepath.IsAbs(path) {
		full, stat = filepath.Join(root.Name(), path), func(string) (fs.FileInfo, error) { return root.Stat(path) }
	}
	info, err := stat(full)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", problem(ErrRunFile, "the path is relative to the version's folder; put the file there",
			"%s: %s = %q: %v", name, key, path, textfile.Explain(errors.New("no such file"), path))
	case err != nil:
		return "", problem(ErrRunFile, pathHint, "%s: %s = %q", name, key, path).Because(err)
	case !info.Mode().IsRegular():
		return "", problem(ErrRunFile, "name a file", "%s: %s = %q: is not a file", name, key, path)
	}
	if executable && unix.Access(full, unix.X_OK) != nil {
		return "", problem(ErrRunFile, "chmod +x "+hint.Quote(full)+", unless the file system is mounted noexec",
			"%s: %s = %q: cannot be executed", name, key, path)
	}
	return full, nil
}

// readSmall reads a file up to the size limit for run.toml.
func readSmall(name string) ([]byte, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0) // opening a pipe would block
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(err, fmt.Errorf("%s is not a file", name))
	}
	b, err := io.ReadAll(io.LimitReader(f, maxRunFile+1))
	if err != nil {
		return nil, err
	}
	if len(b) > maxRunFile {
		return nil, fmt.Errorf("%s has more than %d bytes", name, maxRunFile)
	}
	return b, nil
}
