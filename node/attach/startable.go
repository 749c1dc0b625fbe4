package attach

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/chain/nodefiles"
)

// checkStartable returns nil if the old node's owner could start it on the host as it is now. Otherwise it returns a
// *Problem, also if it cannot tell. It changes nothing, and works whether or not the old node is running.
//
// It ignores what attach itself puts in the way: the guard file, the unit's drop-in, and the manager's node.
func (s *System) checkStartable(ctx context.Context, r *Record) error {
	var err error
	switch o := r.Owner; {
	case o.Unit != "":
		err = s.checkUnitStarts(ctx, o.Unit)
	case o.Container != "":
		err = s.checkContainerStarts(ctx, r)
	default:
		err = s.checkCommandStarts(ctx, r)
	}
	if err == nil {
		return nil
	}
	if problem, ok := errors.AsType[*Problem](err); ok {
		return &Problem{"the old node could not be started: " + problem.Text, problem.Hint}
	}
	return &Problem{
		fmt.Sprintf("cannot tell whether the old node could be started: %v", err),
		"fix the cause, or run this as root; then repeat the command",
	}
}

// checkExists returns a *Problem with the given hint if a file is missing, and another error if it cannot tell.
func checkExists(path, hint string) error {
	_, err := os.Stat(path)
	if isMissing(err) {
		return &Problem{path + " does not exist", hint}
	}
	return err
}

func isMissing(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) }

// checkExecutable checks that the effective user may run a program, and its interpreter if it is a script.
func checkExecutable(path, hint string) error {
	info, err := os.Stat(path)
	if isMissing(err) {
		return &Problem{path + " does not exist", hint}
	}
	if err == nil {
		err = unix.Faccessat(unix.AT_FDCWD, path, unix.X_OK, unix.AT_EACCESS)
	}
	if errors.Is(err, fs.ErrPermission) || (err == nil && info.IsDir()) {
		return &Problem{
			fmt.Sprintf("user %s may not execute %s", userName(os.Geteuid()), path),
			"correct its permissions and those of its folders, for example with chmod +x",
		}
	}
	if err != nil {
		return fmt.Errorf("check %s: %w", path, err)
	}
	return checkInterpreter(path)
}

func checkInterpreter(program string) error {
	script, _ := readScript(program)
	first, _, _ := strings.Cut(script, "\n")
	line, isScript := strings.CutPrefix(first, "#!")
	words := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' }) // as the kernel splits it
	if !isScript || len(words) == 0 {
		return nil
	}
	if _, err := os.Stat(words[0]); isMissing(err) {
		return &Problem{
			fmt.Sprintf("%s needs the interpreter %q, which does not exist", program, words[0]),
			"install it, or correct the script's first line",
		}
	}
	return nil
}

// checkScripts checks that the scripts exist that a launcher such as sudo or bash is given. Without a folder, it skips
// relative paths.
func checkScripts(words []string, dir, hint string) error {
	if len(words) == 0 || !isLauncher(words[0]) {
		return nil
	}
	for i := 1; i < len(words); i++ {
		word := words[i]
		isPath := strings.Contains(word, "/") || strings.HasSuffix(word, ".sh")
		if word == "cd" || usesOtherFiles(word) {
			return nil
		}
		isRun := strings.HasSuffix(word, ".sh") || runsNextWord(words[i-1])
		isKnown := pathWord.FindString(word) == word && (dir != "" || strings.HasPrefix(word, "/"))
		if !isPath || !isRun || !isKnown {
			continue
		}
		return checkExists(nodefiles.Under(dir, word), hint) // the remaining words are its arguments
	}
	return nil
}

// checkAccount checks that a user or group exists. It uses getent, which also queries directory services.
func (s *System) checkAccount(ctx context.Context, database, name string) error {
	isNumber := strings.Trim(name, "0123456789") == ""
	if isNumber || name == "root" { // a number needs no account
		return nil
	}
	_, err := s.Run(ctx, "getent", database, name)
	if answeredNo(err) {
		kind := strings.Replace(database, "passwd", "user", 1)
		return &Problem{fmt.Sprintf("the %s %s was not found", kind, name), "create it again, with the ID that it had"}
	}
	return err
}

// answeredNo reports whether a lookup ran and exited with a failure, rather than not starting or being killed.
func answeredNo(err error) bool {
	var exit interface{ ExitCode() int }
	return errors.As(err, &exit) && exit.ExitCode() > 0
}
