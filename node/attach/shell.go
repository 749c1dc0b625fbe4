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

	"roundtable/chain/nodefiles"
	"roundtable/internal/child"
	"roundtable/internal/durable"
	"roundtable/internal/hint"
	"roundtable/node/attach/shell"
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
	file, err := r.userWritableFile(c.line, c.dir)
	if r.untrusted || file != "" || err != nil {
		return false
	}
	return !c.forNode || needsRoot(c.line, c.dir)
}

// checkCommands refuses a command line that works neither as root nor as the node's user.
func (r *Record) checkCommands() error {
	for _, c := range []shellCommand{
		r.nodeCommand(r.Owner.Start), r.nodeCommand(r.Owner.Stop),
		r.managerCommand(r.Manager.Start), r.managerCommand(r.Manager.Stop),
	} {
		fix := "correct the command; after an attach, it is stored in " + filepath.Join(r.Home, RecordName)
		file, err := r.userWritableFile(c.line, c.dir)
		if err != nil {
			return &Problem{fmt.Sprintf("`%s` is not valid shell: %v", c.line, err), fix}
		}
		if program := c.missingProgram(); program != "" {
			return &Problem{fmt.Sprintf("`%s` cannot run: %s does not exist", c.line, program), fix}
		}
		if os.Geteuid() == 0 && !r.runsAsRoot(c) && needsRoot(withoutSwitchTo(r.Manager.UID, c.line), c.dir) {
			return &Problem{
				fmt.Sprintf("`%s` needs root, but other users can change %s", c.line, file),
				"specify a command that works as user " + userName(r.Manager.UID) +
					", or move that file to a folder that root owns",
			}
		}
	}
	return nil
}

// missingProgram returns the path at the start of a command line, if that file does not exist.
func (c shellCommand) missingProgram() string {
	words := firstWords(c.line)
	if len(words) == 0 {
		return ""
	}
	first := words[0]
	if !strings.Contains(first.Text, "/") || first.Expands || strings.ContainsAny(first.Text, patternCharacters) {
		return ""
	}
	path := nodefiles.Under(c.dir, first.Text)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return path
}

// patternCharacters let a shell replace a word with a home folder or with the names of files.
const patternCharacters = "~*?[{"

// firstWords returns the words of the command that a line begins with, if it begins with a program.
func firstWords(line string) []shell.Word {
	script, err := shell.Parse(line)
	if err != nil {
		return nil
	}
	commands := script.Commands()
	if len(commands) == 0 || len(commands[0].Words) == 0 {
		return nil
	}
	words := commands[0].Words
	if strings.TrimSpace(line[:words[0].From]) != "" {
		return nil
	}
	return words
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
		line = "cd " + hint.Quote(c.dir) + " || cd /; " + line
	}
	_, err := s.Run(ctx, "/bin/sh", "-c", line)
	return err
}

// loginEnv returns the shell command that sets a user's login variables. nodeos finds its default folders through HOME.
func loginEnv(uid int) string {
	account, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return ""
	}
	return fmt.Sprintf("export HOME=%s USER=%s LOGNAME=%[2]s; ", hint.Quote(account.HomeDir), hint.Quote(account.Username))
}

// withoutSwitchTo strips a leading su, sudo or runuser that switches to uid, because that user could not make the
// switch. It keeps one with an option that would change how the command runs.
func withoutSwitchTo(uid int, line string) string {
	words := firstWords(line)
	texts := shell.Texts(words)
	name := userName(uid)
	beginsWith := func(prefix ...string) bool {
		return len(texts) > len(prefix) && slices.Equal(texts[:len(prefix)], prefix)
	}
	for _, program := range []string{"su", "runuser"} {
		if beginsWith(program, name, "-c") {
			return "/bin/sh -c " + line[words[3].From:]
		}
		if beginsWith(program, "-", name, "-c") || beginsWith(program, "-l", name, "-c") {
			return "/bin/sh -c " + line[words[4].From:]
		}
	}
	if !beginsWith("sudo", "-u", name) && !beginsWith("runuser", "-u", name) {
		return line
	}
	for _, w := range words[3:] {
		if !strings.HasPrefix(w.Text, "-") {
			return line[w.From:]
		}
		if isNeedless := strings.Trim(w.Text, "-EHn") == ""; !isNeedless {
			break
		}
	}
	return line
}

// needsRoot reports whether a command line, or a root-owned script that it names, calls a tool that needs root.
func needsRoot(line, dir string) bool {
	const maxDepth = 3
	var search func(source string, depth int) bool
	search = func(source string, depth int) bool {
		if callsRootTool(source) {
			return true
		}
		text, _ := shell.Text(source) // a file that is not shell is searched as it is
		return depth < maxDepth && slices.ContainsFunc(pathWords(text), func(word string) bool {
			path := nodefiles.Under(dir, word)
			script, ok := readScript(path)
			return ok && rootControls(path) && search(script, depth+1)
		})
	}
	return search(line, 0)
}

// callsRootTool reports whether a script matches rootTool outside its comments. A quoted word is taken for a value,
// unless it is a program or a script.
func callsRootTool(source string) bool {
	script, err := shell.Parse(source)
	if err != nil {
		return rootTool.MatchString(shell.PlainText(source))
	}
	for _, c := range script.Commands() {
		if len(c.Words) > 0 && rootTool.MatchString(c.Words[0].Text+" ") {
			return true
		}
		if slices.ContainsFunc(shell.Texts(c.Scripts()), callsRootTool) {
			return true
		}
	}
	return rootTool.MatchString(script.String())
}

// userWritableFile returns a file that a non-root user can modify and that a command line would execute, read
// instructions from, or overwrite with the caller's privileges. It returns "" if it finds none, and an error if the
// line cannot be parsed.
func (r *Record) userWritableFile(line, dir string) (string, error) {
	script, err := shell.Parse(line)
	if err != nil {
		return "", err
	}
	for _, c := range script.Commands() {
		words := shell.Texts(c.Words)
		used := slices.DeleteFunc(shell.Texts(c.Writes), func(file string) bool { return strings.HasPrefix(file, "/dev/") })
		keepsUser := len(c.Assignments) > 0 || !r.switchesToUser(words)
		if keepsUser {
			used = append(used, filesRunBy(c, dir)...)
		}
		for _, file := range used {
			if path := nodefiles.Under(dir, file); !rootControls(path) {
				return path, nil
			}
		}
		if len(words) == 2 && words[0] == "cd" {
			dir = nodefiles.Under(dir, words[1])
		}
		if !keepsUser {
			continue
		}
		for _, inner := range c.Scripts() {
			if file, err := r.userWritableFile(inner.Text, dir); file != "" || err != nil {
				return file, err
			}
		}
	}
	return "", nil
}

// filesRunBy returns the executedFiles among the words and inputs of a command. Any program may run an argument as a
// command line, so the words within each count too. A substitution, as in sudo kill $(cat pid), is a command of its own.
func filesRunBy(c shell.Command, dir string) (files []string) {
	words := shell.Texts(slices.Concat(c.Words, c.Reads))
	for _, argument := range slices.Concat(c.Words, c.Documents) {
		script, err := shell.Parse(argument.Text)
		if err != nil { // so no shell can run it
			continue
		}
		for _, inner := range script.Commands() {
			innerWords := shell.Texts(slices.Concat(inner.Words, inner.Reads, inner.Writes))
			switch {
			case len(inner.Words) == 0, inner.Words[0].Text == argument.Text:
			case inner.IsSubstituted:
				files = append(files, executedFiles(innerWords, dir, hasRootTool(inner))...)
			default:
				words = append(words, innerWords...)
			}
		}
	}
	return append(files, executedFiles(words, dir, hasRootTool(c))...)
}

func hasRootTool(c shell.Command) bool {
	return rootTool.MatchString(strings.Join(shell.Texts(c.Words), " ") + " ")
}

// switchesToUser reports whether a command runs its arguments as the manager's user.
func (r *Record) switchesToUser(words []string) bool {
	namesUser := func(word string) bool {
		if _, value, ok := strings.Cut(word, "="); ok && strings.HasPrefix(word, "-") {
			word = value
		}
		user, _, _ := strings.Cut(word, ":")
		return user == userName(r.Manager.UID) || user == strconv.Itoa(r.Manager.UID)
	}
	return userSwitch.MatchString(strings.Join(words, " ")) && slices.ContainsFunc(words, namesUser)
}

// executedFiles returns the words of a command that name a program. If the command matches rootTool, any file counts,
// since it may contain instructions.
func executedFiles(words []string, dir string, isTool bool) (files []string) {
	for i, word := range words {
		info, err := os.Stat(nodefiles.Under(dir, word))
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
