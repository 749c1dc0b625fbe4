package attach

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"roundtable/internal/antelope/nodedirs"
	"roundtable/internal/lib/hint"
)

// A start command is a line of shell, so only running it tells all. The check follows the line for as long as its
// meaning is plain, and never refuses a line for a part that it does not understand.

var (
	// plainCommand matches the first command of a line, if it has no variables, substitutions, groups or fallback.
	plainCommand = regexp.MustCompile(`^\s*((?:'[^']*'|"[^"$\x60\\]*"|[<>]&|&>|[^'"$\x60\\;&|(){}#\n])+)(&&|[;&\n]|\|[^|]|$)`)
	assignment   = regexp.MustCompile(`^\w+=`)
	plainName    = regexp.MustCompile(`^\w[\w.+-]*$`)
	plainFolder  = regexp.MustCompile(`^[\w./][^*?\[]*$`)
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
	check := commandCheck{system: s, r: r, dir: c.dir, asRoot: r.runsAsRoot(c), hint: fix}
	for rest := c.line; ; {
		m := plainCommand.FindStringSubmatch(rest)
		if m == nil {
			return nil
		}
		understood, err := check.next(ctx, strings.TrimSpace(m[1]))
		if err != nil || !understood || strings.HasPrefix(m[2], "|") {
			return err
		}
		rest = rest[len(m[0]):]
	}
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
func (c *commandCheck) next(ctx context.Context, command string) (understood bool, err error) {
	words := splitWords(command)
	for len(words) > 0 && assignment.MatchString(words[0]) {
		if strings.HasPrefix(words[0], "PATH=") {
			return false, nil
		}
		words = words[1:]
	}
	if len(words) == 0 {
		return true, nil
	}
	program := words[0]
	switch {
	case program == "cd" && len(words) == 2 && plainFolder.MatchString(words[1]):
		c.dir = nodedirs.Under(c.dir, words[1])
		return true, checkExists(c.dir, c.hint)
	case strings.ContainsAny(program, "~*?[<>!"):
		return false, nil
	}
	if err := c.checkProgram(ctx, program); err != nil {
		return false, err
	}
	dir := c.dir
	if m := switchedUser.FindStringSubmatch(command); m != nil {
		if err := c.system.checkAccount(ctx, "passwd", m[1]); err != nil {
			return false, err
		}
		dir = "" // a login changes the folder
	}
	if err := checkScripts(withInnerWords(words), dir, c.hint); err != nil {
		return false, err
	}
	return slices.Contains(harmless, program), c.checkTarget(ctx, words)
}

// harmless are the commands that neither create files nor change the shell.
var harmless = []string{"sleep", "ulimit", "umask", "true", ":"}

// withInnerWords splits the command that follows -c into its words.
func withInnerWords(words []string) []string {
	i := slices.Index(words, "-c")
	if i < 0 || i+1 == len(words) {
		return words
	}
	return slices.Concat(words[:i+1], splitWords(words[i+1]))
}

func (c *commandCheck) checkProgram(ctx context.Context, program string) error {
	if strings.Contains(program, "/") {
		check := func() error { return checkExecutable(nodedirs.Under(c.dir, program), c.hint) }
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
	if words[0] == "sudo" {
		words = words[1:]
	}
	last := len(words) - 1
	if last < 2 || words[last-1] != "start" || strings.HasPrefix(words[last], "-") {
		return nil
	}
	program := filepath.Base(words[0])
	flags := words[1 : last-1]
	target := words[last]
	switch {
	case !c.r.seesOwnersTargets():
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

// splitWords splits a plain command into words, and removes their quotes.
func splitWords(command string) (words []string) {
	for _, word := range quotedWord.FindAllString(command, -1) {
		words = append(words, shellWord.ReplaceAllString(word, "$1$2$3"))
	}
	return words
}

var quotedWord = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|[^\s'"])+`)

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
