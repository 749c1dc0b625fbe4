package attach

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"roundtable/internal/hint"
	"roundtable/node/attach/running"
	"roundtable/node/attach/shell"
)

// Only running a script tells all that it does. So every command in it counts, in whichever branch it is, and a word
// that depends on a variable selects nothing.

// addFamily adds nodeos with the scripts that wait for it, their children, and what those scripts stop. A supervisor may
// signal the whole family, and a start script often takes keosd down when nodeos ends.
func (e *stopEffect) addFamily(ctx context.Context) error {
	root := e.node.PID
	for _, parent := range e.ancestors(root) {
		if !e.waitsForNode(parent) {
			break
		}
		root = parent.PID
		var line strings.Builder
		for _, arg := range parent.Args {
			line.WriteString(hint.Quote(arg) + " ")
		}
		if err := e.addScript(ctx, line.String(), parent.UID == 0); err != nil {
			return err
		}
	}
	e.end(func(task running.Task) bool {
		return task.PID == root || task.Group == root || hasPID(e.ancestors(task.PID), root)
	})
	return nil
}

// waitsForNode reports whether an ancestor of nodeos is a wrapper that ends with it. The first process only adopts
// orphans, and an interactive shell or one that has also started this command goes on.
func (e *stopEffect) waitsForNode(parent running.Task) bool {
	hasScript := slices.ContainsFunc(parent.Args[1:], func(arg string) bool { return !strings.HasPrefix(arg, "-") })
	startedThis := slices.ContainsFunc(e.tasks, func(task running.Task) bool {
		return task.IsSelf && hasPID(e.ancestors(task.PID), parent.PID)
	})
	return parent.PID != 1 && hasScript && !startedThis && e.system.isWrapper(parent.PID)
}

// addScript adds what a command line ends, with the scripts that it names.
func (e *stopEffect) addScript(ctx context.Context, source string, asRoot bool) error {
	var line startLine
	line.follow(line.readShell("the command", source), e.r.Dir, candidates)
	script := stopScript{stopEffect: e, asRoot: asRoot, commands: commandsIn(source)}
	for _, file := range line.parts[1:] {
		text, _ := readScript(file.name)
		if pid, err := strconv.Atoi(strings.TrimSpace(text)); err == nil {
			script.namedPIDs = append(script.namedPIDs, pid)
		}
		script.commands = append(script.commands, commandsIn(text)...)
	}
	for _, c := range script.commands {
		if err := script.add(ctx, shell.Texts(c.Words)); err != nil {
			return err
		}
	}
	return nil
}

// commandsIn returns the commands of a script and of the scripts in its arguments; none if it is not shell.
func commandsIn(source string) (all []shell.Command) {
	script, err := shell.Parse(source)
	if err != nil {
		return nil
	}
	for _, c := range script.Commands() {
		all = append(all, c)
		inner := c.Scripts()
		if len(c.Words) > 1 && c.Words[0].Text == "trap" {
			inner = append(inner, c.Words[1])
		}
		for _, word := range inner {
			all = append(all, commandsIn(word.Text)...)
		}
	}
	return all
}

// stopScript is a command line with the files that it names.
type stopScript struct {
	*stopEffect
	asRoot    bool
	commands  []shell.Command
	namedPIDs []int // from pid files
}

// add adds what one command ends. Its program may follow a launcher such as sudo.
func (s stopScript) add(ctx context.Context, words []string) error {
	for i, word := range words {
		args := words[i+1:]
		switch program := filepath.Base(word); program {
		case "echo", "printf", "logger", "ssh":
			return nil
		case "sudo", "doas":
			s.asRoot = true
		case "start-stop-daemon":
			s.addPIDFiles()
			return nil
		case "kill":
			s.addKill(args)
			return nil
		case "pkill", "killall":
			s.addPIDFiles()
			s.addByName(program, args)
			return nil
		case "systemctl", "service":
			return s.addServiceCommand(ctx, program, args)
		case "docker", "podman", "docker-compose", "podman-compose":
			return s.addEngineCommand(ctx, program, args)
		case "wallet":
			s.stopsWallet = s.stopsWallet || slices.Equal(args, []string{"stop"})
		default:
			s.stopsWallet = s.stopsWallet || strings.HasSuffix(word, "/v1/keosd/stop")
		}
	}
	return nil
}

// signal adds the processes that match, as far as the script may signal them.
func (s stopScript) signal(matches func(running.Task) bool) {
	s.end(func(task running.Task) bool { return (s.asRoot || task.UID == s.node.UID) && matches(task) })
}

func (s stopScript) addPIDFiles() {
	s.signal(func(task running.Task) bool { return slices.Contains(s.namedPIDs, task.PID) })
}

func (s stopScript) addGroup() {
	own, _ := s.task(s.node.PID)
	s.signal(func(task running.Task) bool { return task.Group == own.Group })
}

// addKill adds what kill may be given: the pid files, nodeos' process group, and the results of searches.
func (s stopScript) addKill(args []string) {
	s.addPIDFiles()
	for i, arg := range args {
		isNegative := i > 0 && strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "--")
		if isNegative || arg == "0" {
			s.addGroup()
		}
	}
	for i, c := range s.commands {
		switch program, args := programOf(c); {
		case (program == "pgrep" || program == "pidof") && s.usesOutputOf(program):
			s.addByName(program, args)
		case program == "ps" && s.usesOutputOf("grep"):
			s.addByFilters(s.commands[i+1:])
		}
	}
}

// programOf returns the name of a command's program and its arguments, without a leading sudo.
func programOf(c shell.Command) (program string, args []string) {
	words := shell.Texts(c.Words)
	if len(words) > 0 && words[0] == "sudo" {
		words = words[1:]
	}
	if len(words) == 0 {
		return "", nil
	}
	return filepath.Base(words[0]), words[1:]
}

// addByFilters adds the processes that pass all the greps after a ps, as in ps aux | grep keosd | grep -v grep.
func (s stopScript) addByFilters(following []shell.Command) {
	var required, excluded []string
	for _, c := range following {
		program, args := programOf(c)
		if program != "grep" && program != "egrep" {
			break
		}
		patterns := operands(args)
		if len(patterns) == 0 { // it is in a variable
			return
		}
		if slices.Contains(args, "-v") {
			excluded = append(excluded, patterns...)
		} else {
			required = append(required, strings.Join(patterns, "|"))
		}
	}
	s.signal(func(task running.Task) bool {
		matches := func(pattern string) bool {
			found, _ := regexp.MatchString(pattern, strings.Join(task.Args, " ")) // grep refuses a bad pattern too
			return found
		}
		isMissed := slices.ContainsFunc(required, func(pattern string) bool { return !matches(pattern) })
		return len(required) > 0 && !task.IsSelf && !isMissed && !slices.ContainsFunc(excluded, matches)
	})
}

// usesOutputOf reports whether a search may supply pids to kill, and is not only a condition to wait for.
func (s stopScript) usesOutputOf(program string) bool {
	return slices.ContainsFunc(s.commands, func(c shell.Command) bool {
		words := shell.Texts(c.Words)
		if readsLines := len(words) > 1 && words[0] == "read" && !slices.Contains(words, "-p"); readsLines {
			return true
		}
		sources := shell.Texts(c.Assignments)
		if slices.Contains(words, "kill") {
			sources = append(sources, words...)
		}
		return slices.ContainsFunc(sources, func(word string) bool { return word == "xargs" || strings.Contains(word, program) })
	})
}

// addByName adds the processes that pkill, pgrep, killall or pidof selects. This command outlasts a signal by name.
func (s stopScript) addByName(program string, args []string) {
	has := func(options ...string) bool { return overlap(args, options) }
	names := operands(args, "-u", "-U", "--user", "--uid", "--euid", "-F", "--pidfile", "-P", "-g", "-s", "--signal")
	takesPattern := program == "pkill" || program == "pgrep"
	if takesPattern && has("-g", "--pgroup", "-s", "--session") {
		s.addGroup()
		return
	}
	if takesPattern && has("-F", "--pidfile", "-P", "--parent") { // the pid files, or the family
		return
	}
	s.signal(func(task running.Task) bool {
		isOtherUsers := has("-u", "-U", "--user", "--uid", "--euid") && task.UID != s.node.UID
		if task.IsSelf || isOtherUsers {
			return false
		}
		if !takesPattern {
			return overlap(names, []string{task.Name, task.Args[0], filepath.Base(task.Args[0])})
		}
		text := task.Name
		if has("-f", "--full") {
			text = strings.Join(task.Args, " ")
		}
		return slices.ContainsFunc(names, func(pattern string) bool {
			if has("-x", "--exact") {
				pattern = "^(" + pattern + ")$"
			}
			matches, _ := regexp.MatchString(pattern, text) // pkill refuses a bad pattern too
			return matches
		})
	})
}

func (s stopScript) addServiceCommand(ctx context.Context, program string, args []string) error {
	verb := slices.IndexFunc(args, func(arg string) bool { return arg == "stop" || arg == "kill" || arg == "disable" })
	if verb < 0 {
		return nil
	}
	flags := args[:verb]
	names := operands(args[verb+1:], "-s", "--signal")
	if program == "service" {
		flags = nil
		names = operands(args[:verb])
	}
	isKnown := !slices.ContainsFunc(flags, hasVariable)
	isOtherUsers := slices.Contains(flags, "--user") && !s.r.seesOwnersTargets()
	if !isKnown || isOtherUsers {
		return nil
	}
	for i, name := range names {
		if filepath.Ext(name) == "" {
			names[i] += ".service"
		}
	}
	return s.addUnits(ctx, flags, names...)
}

func (s stopScript) addEngineCommand(ctx context.Context, program string, args []string) error {
	verb := slices.IndexFunc(args, func(arg string) bool { return slices.Contains([]string{"stop", "kill", "rm", "down"}, arg) })
	if verb < 0 || slices.Contains(args[:verb], "exec") {
		return nil
	}
	names := operands(args[verb+1:], "-t", "--time", "--timeout", "-s", "--signal", "--rmi")
	switch {
	case !isEngine(program), slices.Contains(args[:verb], "compose"):
		return s.addComposeServices(ctx, names)
	case slices.Contains(args[:verb], "pod"):
		return s.addPod(ctx)
	case program != s.node.Engine && !s.r.seesOwnersTargets():
		return nil
	}
	for _, name := range names {
		if err := s.addContainer(ctx, program, name); err != nil {
			return err
		}
	}
	return nil
}

// operands returns the arguments that are neither options, nor values of the given options, nor variable.
func operands(args []string, optionsWithValue ...string) (all []string) {
	for i, arg := range args {
		isValue := i > 0 && slices.Contains(optionsWithValue, args[i-1])
		if arg != "" && !isValue && !strings.HasPrefix(arg, "-") && !hasVariable(arg) {
			all = append(all, arg)
		}
	}
	return all
}

// hasVariable reports whether a word has a variable or a substitution. A final $ belongs to a pattern.
func hasVariable(word string) bool { return strings.ContainsAny(strings.TrimSuffix(word, "$"), "$`") }
