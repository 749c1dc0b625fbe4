package attach

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"roundtable/chain/nodefiles"
	"roundtable/internal/hint"
	"roundtable/node/attach/shell"
)

// A start command is a line of shell, so only running it tells all. The check follows the line for as long as its
// meaning is plain, and never refuses a line for a part that it does not understand.

var (
	plainName   = regexp.MustCompile(`^\w[\w.+-]*$`)
	plainFolder = regexp.MustCompile(`^[\w./][^*?\[]*$`)
	// switchedUser captures the user that a command switches to.
	switchedUser = regexp.MustCompile(`^(?:\S*/)?(?:(?:sudo|doas|runuser)(?:\s+-[a-zA-Z]+)*?\s+-[a-zA-Z]*u|` +
		`(?:su|runuser)(?:\s+-l?)?|gosu|su-exec|setuidgid)\s+(\w[\w.-]*)\s`)
)

// checkCommandStarts checks the old node's start command, as the user and in the folder that it would run with.
func (s *System) checkCommandStarts(ctx context.Context, r *Record) error {
	c := r.nodeCommand(r.Owner.Start)
	fix := "put it back, or correct the start command; after an attach, it is stored in " + filepath.Join(r.Home, RecordName)
	if strings.TrimSpace(c.line) == "" {
		return &Problem{"it has no start command", fix}
	}
	ranWithoutFolder := c.dir == "" || strings.HasSuffix(c.dir, " (deleted)")
	if !ranWithoutFolder {
		if err := checkExists(c.dir, "the start command runs in that folder: mkdir -p "+hint.Quote(c.dir)); err != nil {
			return err
		}
	}
	script, err := shell.Parse(c.line)
	if err != nil {
		return &Problem{"its start command is not valid shell: " + err.Error(), fix}
	}
	check := commandCheck{system: s, r: r, dir: c.dir, asRoot: r.runsAsRoot(c), hint: fix}
	for _, command := range script.Leading() {
		understood, err := check.next(ctx, command)
		if err != nil || !understood {
			return err
		}
	}
	return nil
}

// commandCheck follows the commands of one line.
type commandCheck struct {
	system *System
	r      *Record
	dir    string
	asRoot bool
	hint   string
}

// next checks one command. understood is false if its effect on the later commands is unknown.
func (c *commandCheck) next(ctx context.Context, command shell.Command) (understood bool, err error) {
	for _, assignment := range command.Assignments {
		if strings.HasPrefix(assignment.Text, "PATH=") {
			return false, nil
		}
	}
	words := shell.Texts(command.Words)
	if len(words) == 0 {
		return true, nil
	}
	program := words[0]
	switch {
	case program == "cd" && len(words) == 2 && plainFolder.MatchString(words[1]):
		c.dir = nodefiles.Under(c.dir, words[1])
		return true, checkExists(c.dir, c.hint)
	case strings.ContainsAny(program, patternCharacters):
		return false, nil
	}
	if err := c.checkProgram(ctx, program); err != nil {
		return false, err
	}
	dir := c.dir
	if m := switchedUser.FindStringSubmatch(strings.Join(words, " ")); m != nil {
		if err := c.system.checkAccount(ctx, "passwd", m[1]); err != nil {
			return false, err
		}
		dir = "" // a login changes the folder
	}
	if err := checkScripts(withInnerWords(command), dir, c.hint); err != nil {
		return false, err
	}
	return slices.Contains(harmless, program), c.checkTarget(ctx, words)
}

// harmless are the commands that neither create files nor change the shell.
var harmless = []string{"sleep", "ulimit", "umask", "true", ":"}

// withInnerWords returns the words of a command. If an argument is a script, they end with its first command.
func withInnerWords(command shell.Command) []string {
	scripts := command.Scripts()
	i := slices.IndexFunc(command.Words, func(w shell.Word) bool { return slices.Contains(scripts, w) })
	if i < 0 {
		return shell.Texts(command.Words)
	}
	words := shell.Texts(command.Words[:i])
	script, err := shell.Parse(command.Words[i].Text)
	if err != nil { // checkCommands refuses it
		return words
	}
	if leading := script.Leading(); len(leading) > 0 {
		words = append(words, shell.Texts(leading[0].Words)...)
	}
	return words
}

func (c *commandCheck) checkProgram(ctx context.Context, program string) error {
	if strings.Contains(program, "/") {
		check := func() error { return checkExecutable(nodefiles.Under(c.dir, program), c.hint) }
		if c.asRoot {
			return check()
		}
		return c.r.Manager.asUser(check)
	}
	if !plainName.MatchString(program) {
		return nil
	}
	_, err := c.system.Run(ctx, "/bin/sh", "-c", "command -v "+program) // also finds built-in commands
	if answeredNo(err) {
		return &Problem{fmt.Sprintf("the command %s was not found", program), c.hint}
	}
	return err
}

// checkTarget checks the unit or container that a command such as `podman start NAME` starts.
func (c *commandCheck) checkTarget(ctx context.Context, words []string) error {
	program, flags, target := startedBy(words)
	switch {
	case target == "", !c.r.seesOwnersTargets():
		return nil
	case program == "systemctl":
		return c.system.checkUnitStarts(ctx, target, flags...)
	case isEngine(program) && len(flags) == 0:
		r := *c.r
		r.Owner = Owner{Engine: program, Container: target, Name: target}
		return c.system.checkContainerStarts(ctx, &r)
	}
	return nil
}

// startedBy takes apart a command such as `sudo systemctl --user start NAME`. The target is empty for any other.
func startedBy(words []string) (program string, flags []string, target string) {
	if len(words) > 0 && words[0] == "sudo" {
		words = words[1:]
	}
	last := len(words) - 1
	if last < 2 || words[last-1] != "start" || strings.HasPrefix(words[last], "-") {
		return "", nil, ""
	}
	return filepath.Base(words[0]), words[1 : last-1], words[last]
}

// isLauncher reports whether a program runs another one that its arguments name.
func isLauncher(program string) bool {
	others := []string{"doas", "gosu", "su-exec", "setuidgid", "setpriv", "env", "nice", "ionice", "taskset", "screen"}
	return runsNextWord(program) || slices.Contains(wrappers, filepath.Base(program)) ||
		slices.Contains(others, filepath.Base(program))
}

// runsNextWord reports whether the word after this one is a program or script, unless it is an option.
func runsNextWord(word string) bool {
	name := filepath.Base(word)
	return (isInterpreter(word) && name != "flock") || slices.Contains([]string{"exec", "nohup", "setsid", "--", "-c"}, name)
}

// usesOtherFiles reports whether the paths after this word may be those of another folder, file system or host.
func usesOtherFiles(word string) bool {
	tools := []string{"ssh", "chroot", "nsenter", "lxc", "machinectl", "docker-compose", "-C"}
	name := filepath.Base(word)
	return isEngine(name) || slices.Contains(tools, name) || strings.HasPrefix(word, "--chdir") ||
		strings.ContainsAny(word, ";&|<>")
}
