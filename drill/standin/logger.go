package standin

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// The loggers that the stand-in writes to. nodeos' other loggers map to "default".
const (
	logDefault  = "default"
	logProducer = "producer_plugin"
	logNet      = "net_plugin_impl"
	logHTTP     = "http_plugin"
)

// level is a severity. A logger writes the records at or above its level.
type level int

const (
	levelAll level = iota
	levelDebug
	levelInfo
	levelWarn
	levelError
	levelOff
)

var levelNames = map[string]level{
	"all": levelAll, "debug": levelDebug, "info": levelInfo, "warn": levelWarn, "error": levelError, "off": levelOff,
}

// levelText holds each level's padded name and its syslog prefix for systemd's journal.
var levelText = map[level][2]string{
	levelDebug: {"debug", "<7>"}, levelInfo: {"info ", "<6>"}, levelWarn: {"warn ", "<4>"}, levelError: {"error", "<3>"},
}

// site is a message's location in nodeos' source. nodeos truncates the file to 22 characters and the function to 20.
type site struct {
	file string
	line int
	fn   string
}

// mainThread is the main thread's name: the executable's file name, with symlinks resolved (fact 54).
var mainThread = func() string {
	exe, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return "unknown"
	}
	return filepath.Base(exe)
}()

type sink struct {
	level level
	fds   []int
	files []string // output files of its dmlog appenders
}

// logger writes nodeos' log. Each record takes two write(2) calls: the text, then the newline. As in nodeos, the
// logging thread blocks if the log's reader stops reading. A closed pipe is ignored until the process exits (fact 13).
type logger struct {
	clock    clock
	journal  bool
	oneWrite bool   // on stdout, write text and newline together (fact 75)
	mute     string // drop messages with this prefix (--sim-mute)

	mu     sync.Mutex
	sinks  map[string]sink
	broken bool // standard error has no reader any more

	dmlog dmlogAppender
}

func newLogger(c clock) *logger {
	_, journal := os.LookupEnv("JOURNAL_STREAM")
	l := &logger{clock: c, journal: journal}
	l.setDefault()
	return l
}

func (l *logger) setDefault() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sinks = map[string]sink{logDefault: {level: levelInfo, fds: []int{2}}}
}

// load reads logging.json. If the file is missing, nodeos' default applies: info to standard error, and deep-mind
// output to standard output.
func (l *logger) load(path string) error {
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		l.setDefault()
		return l.dmlog.open("-")
	}
	if err != nil {
		return err
	}
	sinks, err := parseLogging(data)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sinks = sinks
	if s := sinks[logDeepMind]; s.level <= levelDebug {
		return l.dmlog.open(s.files...)
	}
	return l.dmlog.open()
}

func parseLogging(data []byte) (map[string]sink, error) {
	enabled := true
	type named struct {
		Name    string `json:"name"`
		Enabled *bool  `json:"enabled"`
	}
	var conf struct {
		Appenders []struct {
			named
			Type string `json:"type"`
			Args struct {
				Stream string `json:"stream"`
				File   string `json:"file"`
			} `json:"args"`
		} `json:"appenders"`
		Loggers []struct {
			named
			Level     string   `json:"level"`
			Appenders []string `json:"appenders"`
		} `json:"loggers"`
	}
	if err := json.Unmarshal(data, &conf); err != nil {
		return nil, fmt.Errorf("logging.json: %w", err)
	}
	streams := map[string]int{}
	files := map[string]string{}
	for _, a := range conf.Appenders {
		if a.Enabled == nil {
			a.Enabled = &enabled
		}
		if a.Type == "dmlog" {
			files[a.Name] = a.Args.File
		}
		if a.Type != "console" || !*a.Enabled {
			continue
		}
		switch a.Args.Stream {
		case "std_out":
			streams[a.Name] = unix.Stdout
		case "std_error", "":
			streams[a.Name] = unix.Stderr
		default:
			return nil, fmt.Errorf("logging.json: unknown stream %q", a.Args.Stream)
		}
	}
	sinks := map[string]sink{}
	for _, lg := range conf.Loggers {
		lv, ok := levelNames[lg.Level]
		if !ok {
			return nil, fmt.Errorf("logging.json: unknown level %q", lg.Level)
		}
		s := sink{level: lv}
		if lg.Enabled != nil && !*lg.Enabled && afterSpring12() { // fact 76
			s.level = levelOff
		}
		for _, name := range lg.Appenders {
			if fd, ok := streams[name]; ok {
				s.fds = append(s.fds, fd)
			}
			if file, ok := files[name]; ok {
				s.files = append(s.files, file)
			}
		}
		sinks[lg.Name] = s
	}
	if _, ok := sinks[logDefault]; !ok {
		sinks[logDefault] = sink{level: levelInfo, fds: []int{2}}
	}
	return sinks, nil
}

func (l *logger) log(name string, lv level, at site, format string, args ...any) {
	l.logFrom(mainThread, name, lv, at, format, args...)
}

func (l *logger) logFrom(thread, name string, lv level, at site, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, ok := l.sinks[name]
	if !ok {
		s = l.sinks[logDefault]
	}
	if lv < s.level || len(s.fds) == 0 || (l.mute != "" && strings.HasPrefix(fmt.Sprintf(format, args...), l.mute)) {
		return
	}
	prefix := ""
	if l.journal {
		prefix = levelText[lv][1]
	}
	fileLine := fmt.Sprintf("%s:%-6d", cut(at.file, 22), at.line)
	text := fmt.Sprintf("%s%s %s %-9s %-29.29s %-20.20s ] %s", prefix, levelText[lv][0], formatTime(l.clock.now()), cut(thread, 9),
		fileLine, at.fn, fmt.Sprintf(format, args...))
	for _, fd := range s.fds {
		if l.oneWrite && fd == unix.Stdout {
			l.write(fd, text+"\n")
			continue
		}
		l.write(fd, text)
		l.write(fd, "\n")
	}
}

// raw writes text that is not a log record, such as appbase's warnings, to standard error.
func (l *logger) raw(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.write(unix.Stderr, text)
}

// write imitates fprintf and fflush with a stdio buffer of 4096 bytes. It uses raw system calls, because os.File would
// raise SIGPIPE as soon as the reader is gone, whereas nodeos gets it only on exit.
func (l *logger) write(fd int, text string) {
	for len(text) > 0 {
		n := min(len(text), 4096)
		written, err := unix.Write(fd, []byte(text[:n]))
		switch {
		case err == nil:
			text = text[written:]
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EAGAIN):
			_, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, -1)
		default:
			if fd == unix.Stderr && errors.Is(err, unix.EPIPE) {
				l.broken = true
			}
			return
		}
	}
}

// dieIfStderrBroken is called on exit. If standard error has no reader, nodeos dies of SIGPIPE at this point.
func (l *logger) dieIfStderrBroken() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.broken {
		_, _ = os.Stderr.WriteString("\n") // os.File kills the process with SIGPIPE
	}
}

func cut(s string, n int) string {
	if len(s) > n {
		return s[:n]
	}
	return s
}

// chainError is a nodeos exception with its log entries.
type chainError struct {
	code    int64
	name    string
	what    string
	entries []errorEntry
	exit    int // process exit code if it aborts startup; 0 means 254
}

type errorEntry struct {
	message string
	data    string // JSON; "" is {}
	at      site
}

func (e *chainError) Error() string {
	if len(e.entries) > 0 {
		return e.name + ": " + e.entries[0].message
	}
	return e.name + ": " + e.what
}

func (e *chainError) detail() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d %s: %s\n", e.code, e.name, e.what)
	for _, n := range e.entries {
		data := n.data
		if data == "" {
			data = "{}"
		}
		fmt.Fprintf(&b, "%s\n    %s\n    %s  %s:%d %s\n", n.message, data, mainThread, n.at.file, n.at.line, n.at.fn)
	}
	return b.String()
}

// with returns a copy of the exception with another entry, as a rethrow would.
func (e *chainError) with(message, data string, at site) *chainError {
	c := *e
	c.entries = append(append([]errorEntry(nil), e.entries...), errorEntry{message, data, at})
	return &c
}

func newError(code int64, name, what, message, data string, at site) *chainError {
	return &chainError{code: code, name: name, what: what, entries: []errorEntry{{message, data, at}}}
}

func assertError(message, data string, at site) *chainError {
	return newError(10, "assert_exception", "Assert Exception", message, data, at)
}

func configError(message, data string, at site) *chainError {
	return newError(3110006, "plugin_config_exception", "Incorrect plugin configuration", message, data, at)
}
