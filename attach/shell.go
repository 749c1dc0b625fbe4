package attach

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"roundtable/durable"
	"roundtable/internal/antelope/nodedirs"
	"roundtable/internal/lib/child"
)

// An operator's command line runs as root only if it has to, and never if root would then execute a program that
// another user can modify.

var (
	// userSwitch matches the start of a command that runs its arguments as another user.
	userSwitch = regexp.MustCompile(`^(\S*/)?(runuser|su|setpriv|gosu|su-exec|chpst|setuidgid|daemonize|` +
		`start-stop-daemon|(sudo|doas)(\s+-\w+)*\s+(-\w*u|--user))(\s|=)`)
	// rootTool matches a program that needs root to control a node.
	rootTool = regexp.MustCompile(`(?m)(^|[\s;&|(/])(runuser|su|sudo|doas|setpriv|gosu|su-exec|chpst|setuidgid|` +
		`daemonize|start-stop-daemon|systemctl|systemd-run|service|rc-service|supervisorctl|monit|sv|s6-svc|` +
		`docker|docker-compose|podman|lxc|machinectl|chroot|nsenter)\s`)
	redirection = regexp.MustCompile(`>>?\s*([^\s&;|]+)`)
	commandEnd  = regexp.MustCompile("[;&|()`\n]")
)

// shellCommand is one of the operator's command lines.
type shellCommand struct {
	line, dir string // an empty dir means the current folder
	forNode   bool   // controls the old node, not the manager (which drops root by itself)
}

func (r *Record) nodeCommand(line string) shellCommand { return shellCommand{line, r.Dir, true} }

func (r *Record) managerCommand(line string) shellCommand {
	return shellCommand{line, r.Manager.Dir, false}
}

// runsAsRoot reports whether a command keeps root's privileges.
func (r *Record) runsAsRoot(c shellCommand) bool {
	if r.Manager.UID == 0 {
		return true
	}
	return !r.untrusted && r.userWritableFile(c) == "" && (!c.forNode || needsRoot(c.line, c.dir))
}

// checkCommands refuses a command line that works neither as root nor as the node's user.
func (r *Record) checkCommands() error {
	for _, c := range []shellCommand{
		r.nodeCommand(r.Owner.Start), r.nodeCommand(r.Owner.Stop),
		r.managerCommand(r.Manager.Start), r.managerCommand(r.Manager.Stop),
	} {
		if program := c.missingProgram(); program != "" {
			return &Problem{
				fmt.Sprintf("`%s` cannot run: %s does not exist", c.line, program),
				"correct the command; after an attach, it is stored in " + filepath.Join(r.Home, RecordName),
			}
		}
		if os.Geteuid() == 0 && !r.runsAsRoot(c) && needsRoot(withoutSwitchTo(r.Manager.UID, c.line), c.dir) {
			return &Problem{
				fmt.Sprintf("`%s` needs root, but other users can change %s", c.line, r.userWritableFile(c)),
				"specify a command that works as user " + userName(r.Manager.UID) +
					", or move that file to a folder that root owns",
			}
		}
	}
	return nil
}

// missingProgram returns the path at the start of a command line, if that file does not exist.
func (c shellCommand) missingProgram() string {
	first, _, _ := strings.Cut(strings.TrimSpace(c.line), " ")
	if !strings.Contains(first, "/") || pathWord.FindString(first) != first {
		return ""
	}
	path := nodedirs.Under(c.dir, first)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return path
}

// describeUser names the user that a command runs as, if that is not the caller.
func (r *Record) describeUser(c shellCommand) string {
	if c.line == "" || os.Geteuid() != 0 || r.runsAsRoot(c) {
		return ""
	}
	return ", as user " + userName(r.Manager.UID)
}

func (s *System) shell(ctx context.Context, r *Record, c shellCommand) error {
	line := c.line
	m := r.Manager
	if as := credential(m.UID, m.GID, groupsOf(m.UID)); as != nil && !r.runsAsRoot(c) {
		ctx, line = child.WithUser(ctx, as), loginEnv(m.UID)+withoutSwitchTo(m.UID, line)
	}
	if c.dir != "" {
		line = "cd " + shellQuoted(c.dir) + " || cd /; " + line
	}
	_, err := s.Run(ctx, "/bin/sh", "-c", line)
	return err
}

func shellQuoted(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// loginEnv returns the shell command that sets a user's login variables. nodeos finds its default folders through HOME.
func loginEnv(uid int) string {
	account, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return ""
	}
	return fmt.Sprintf("export HOME=%s USER=%s LOGNAME=%[2]s; ", shellQuoted(account.HomeDir), shellQuoted(account.Username))
}

// withoutSwitchTo strips a leading su, sudo or runuser that switches to uid, because that user could not make the
// switch. It keeps one with an option that would change how the command runs.
func withoutSwitchTo(uid int, line string) string {
	name := regexp.QuoteMeta(userName(uid))
	const needless = `(?:-[EHn]+\s+)*(?:--\s+)?`
	line = regexp.MustCompile(`^\s*(?:runuser|sudo)\s+-u\s+`+name+`\s+`+needless+`([^-\s])`).ReplaceAllString(line, "$1")
	return regexp.MustCompile(`^\s*(su|runuser)\s+(-l?\s+)?`+name+`\s+-c\s+`).ReplaceAllLiteralString(line, `/bin/sh -c `)
}

// needsRoot reports whether a command line, or a root-owned script that it names, calls a tool that needs root.
func needsRoot(line, dir string) bool {
	const maxDepth = 3
	var search func(text string, depth int) bool
	search = func(text string, depth int) bool {
		text = shellComment.ReplaceAllString(text, "")
		if rootTool.MatchString(text) {
			return true
		}
		return depth < maxDepth && slices.ContainsFunc(pathWord.FindAllString(text, -1), func(word string) bool {
			path := nodedirs.Under(dir, word)
			script, ok := readScript(path)
			return ok && rootControls(path) && search(script, depth+1)
		})
	}
	return search(line, 0)
}

// userWritableFile returns a file that a non-root user can modify and that the command line would execute, read
// instructions from, or overwrite with the caller's privileges. It returns "" if it finds none.
func (r *Record) userWritableFile(c shellCommand) string {
	dir := c.dir
	for _, command := range commandEnd.Split(c.line, -1) {
		command = strings.TrimSpace(command)
		words := shellWords(command)
		if len(words) == 2 && words[0] == "cd" {
			dir = nodedirs.Under(dir, words[1])
			continue
		}
		var used []string
		for _, m := range redirection.FindAllStringSubmatch(command, -1) {
			if target := strings.Trim(m[1], `'"`); !strings.HasPrefix(target, "/dev/") {
				used = append(used, target)
			}
		}
		if !r.switchesToUser(command) {
			used = append(used, executedFiles(words, dir, rootTool.MatchString(command))...)
		}
		for _, file := range used {
			if path := nodedirs.Under(dir, file); !rootControls(path) {
				return path
			}
		}
	}
	return ""
}

// switchesToUser reports whether a command runs its arguments as the manager's user.
func (r *Record) switchesToUser(command string) bool {
	user := regexp.QuoteMeta(userName(r.Manager.UID)) + "|" + strconv.Itoa(r.Manager.UID)
	return userSwitch.MatchString(command) && regexp.MustCompile(`[\s=](`+user+`)([\s:]|$)`).MatchString(command)
}

// executedFiles returns the words of a command that name a program. If the command matches rootTool, any file counts,
// since it may contain instructions.
func executedFiles(words []string, dir string, isTool bool) (files []string) {
	for i, word := range words {
		info, err := os.Stat(nodedirs.Under(dir, word))
		switch {
		case i == 0 && strings.Contains(word, "/") && !strings.Contains(word, "="):
			files = append(files, word)
		case isTool && strings.HasSuffix(word, "compose") && !slices.Contains(words, "-f"):
			files = append(files, "compose.yaml")
		case i == 0 || err != nil || !info.Mode().IsRegular():
		case isTool, info.Mode()&0o111 != 0, isInterpreter(words[i-1]), strings.HasSuffix(word, ".sh"):
			files = append(files, word)
		}
	}
	return files
}

var shellWord = regexp.MustCompile(`'([^']*)'|"([^"]*)"|([^\s'"]+)`)

// shellWords splits a command into words, and appends the words inside quoted arguments, as in sh -c 'exec ./start'.
func shellWords(command string) (words []string) {
	var inner []string
	for _, m := range shellWord.FindAllStringSubmatch(command, -1) {
		word := m[1] + m[2] + m[3]
		words = append(words, word)
		if strings.Contains(word, " ") && words[0] != "cd" {
			inner = append(inner, strings.Fields(word)...)
		}
	}
	return append(words, inner...)
}

func isInterpreter(word string) bool {
	name := strings.TrimRight(filepath.Base(word), "0123456789.")
	return word == "." || slices.Contains(wrappers, name) || slices.Contains([]string{"source", "python", "perl", "node"}, name)
}

// rootControls reports whether only root can change or redirect a path. On error it returns false, so the path is not
// trusted.
func rootControls(path string) bool {
	return durable.Walk(path, func(_ string, info fs.FileInfo) error {
		if !onlyRootWrites(info) {
			return durable.ErrForeign
		}
		return nil
	}) == nil
}
