package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// loggingConfig holds the fields of nodeos' logging.json that the manager uses. Appender args are preserved.
type loggingConfig struct {
	Includes  []string   `json:"includes"`
	Appenders []appender `json:"appenders"`
	Loggers   []logger   `json:"loggers"`
}

type appender struct {
	Name    string         `json:"name"`
	Type    string         `json:"type"`
	Args    map[string]any `json:"args"`
	Enabled *bool          `json:"enabled,omitempty"` // nil: nodeos' default, true
}

type logger struct {
	Name       string   `json:"name"`
	Level      string   `json:"level,omitempty"`
	Enabled    *bool    `json:"enabled,omitempty"` // nil: nodeos' default, true
	Additivity bool     `json:"additivity"`
	Appenders  []string `json:"appenders"`
}

// gateLogger writes `Starting block #N` and is the only logger on stdout.
const gateLogger = "producer_plugin"

// nodeosLoggers lists nodeos' named loggers. Any logger missing from logging.json would keep its own appenders.
var nodeosLoggers = []string{
	"default", "net_plugin_impl", "http_plugin", "vote", "state_history", "trace_api", "transaction_success_tracing",
	"transaction_failure_tracing", "transaction_trace_success", "transaction_trace_failure", "transient_trx_success_tracing",
	"transient_trx_failure_tracing",
}

// BuildLogging creates the logging.json that the gate needs: only producer_plugin on stdout, at debug; everything else
// on stderr at info, without colors. addition is an operator's logging.json, or nil. Its loggers and non-console (gelf)
// appenders are kept. Its console appenders are redirected to stderr, because the gate trusts stdout [S5]; the
// manager's log captures both streams. A *ConfigError describes any problem in the operator's file, with its position.
func BuildLogging(addition []byte) ([]byte, error) {
	c, err := newLogging(addition, "debug")
	if err != nil {
		return nil, err
	}
	return c.encode()
}

// BuildRelayLogging is [BuildLogging] without the gate's debug lines, for a node that never signs.
func BuildRelayLogging(addition []byte) ([]byte, error) {
	c, err := newLogging(addition, "info")
	if err != nil {
		return nil, err
	}
	return c.encode()
}

// newLogging merges an operator's logging.json with the manager's. level applies to producer_plugin.
//
// A manager that takes over a running node compares its logging.json with this output; earlier releases do so byte for
// byte. So even spelling out a default such as "flush" would stop nodes from signing after a reload between releases.
func newLogging(addition []byte, level string) (*loggingConfig, error) {
	out := loggingConfig{
		Includes: []string{},
		Appenders: []appender{
			{Name: "stdout", Type: "console", Enabled: new(true), Args: map[string]any{"stream": "std_out", "level_colors": []any{}}},
			{Name: "stderr", Type: "console", Enabled: new(true), Args: map[string]any{"stream": "std_error", "level_colors": []any{}}},
		},
	}
	for _, name := range nodeosLoggers {
		out.Loggers = append(out.Loggers, logger{Name: name, Level: "info", Enabled: new(true), Appenders: []string{"stderr"}})
	}
	gate := logger{Name: gateLogger, Level: level, Enabled: new(true), Appenders: []string{"stdout"}}
	if len(bytes.TrimSpace(addition)) > 0 {
		if err := out.add(addition, &gate); err != nil {
			return nil, err
		}
	}
	out.Loggers = append(out.Loggers, gate)
	return &out, nil
}

func (c *loggingConfig) encode() ([]byte, error) {
	b, err := json.MarshalIndent(c, "", " ")
	if err != nil {
		return nil, fmt.Errorf("node: logging.json: %w", err)
	}
	return append(b, '\n'), nil
}

// add merges an operator's logging.json.
func (c *loggingConfig) add(text []byte, gate *logger) error {
	refuse := func(format string, a ...any) error {
		return &ConfigError{Key: "logging.json", Text: fmt.Sprintf(format, a...), Hint: "see nodeos' own logging.json for the format"}
	}
	var in loggingConfig
	if err := json.NewDecoder(bytes.NewReader(withoutTrailingCommas(text))).Decode(&in); err != nil {
		return refuse("%s", jsonProblem(text, err))
	}
	if len(in.Includes) > 0 {
		return refuse("includes are not supported")
	}
	alias := map[string]string{} // the operator's names for appenders that Roundtable defines
	refusedAppenders := map[string]string{}
	for _, a := range in.Appenders {
		switch a.Type {
		case "console":
			if stream, ok := a.Args["stream"]; ok && stream != "std_error" && stream != "std_out" {
				return refuse("appender %q: the stream must be std_error or std_out", a.Name)
			}
			alias[a.Name] = "stderr"
		case "gelf":
			if a.Name == "stdout" || a.Name == "stderr" {
				return refuse("appender name %q is taken", a.Name)
			}
			alias[a.Name] = a.Name
			c.Appenders = append(c.Appenders, a)
		default:
			refusedAppenders[a.Name] = a.Type // an error only if a logger uses it
		}
	}
	for _, l := range in.Loggers {
		to := []string{} // nil would be encoded as null, which nodeos refuses
		for _, name := range l.Appenders {
			target, ok := alias[name]
			if kind := refusedAppenders[name]; kind != "" {
				return refuse("logger %q: appender %q of type %q could write to stdout, which is reserved for producer_plugin", l.Name, name, kind)
			}
			if !ok {
				return refuse("logger %q: unknown appender %q", l.Name, name)
			}
			to = append(to, target)
		}
		if l.Name == gateLogger {
			// stdout and the debug level are fixed; additional destinations are allowed.
			gate.Appenders = union(gate.Appenders, slices.DeleteFunc(to, func(n string) bool { return n == "stderr" }))
			continue
		}
		l.Appenders = to
		if l.Name == "default" {
			l.keepErrorsOnStderr()
		}
		if i := slices.IndexFunc(c.Loggers, func(have logger) bool { return have.Name == l.Name }); i >= 0 {
			c.Loggers[i] = l
		} else {
			c.Loggers = append(c.Loggers, l)
		}
	}
	return nil
}

// keepErrorsOnStderr undoes the settings that would hide why nodeos exits (fact 76). It changes nothing else.
func (l *logger) keepErrorsOnStderr() {
	if l.Enabled != nil {
		l.Enabled = new(true)
	}
	if l.Level == "off" {
		l.Level = "error"
	}
	if !slices.Contains(l.Appenders, "stderr") {
		l.Appenders = append(l.Appenders, "stderr")
	}
}

// withoutTrailingCommas replaces trailing commas with spaces, because nodeos accepts them and they are a common
// mistake.
func withoutTrailingCommas(text []byte) []byte {
	out := bytes.Clone(text)
	comma := -1
	quoted := false
	for i := 0; i < len(out); i++ {
		switch c := out[i]; {
		case quoted:
			if c == '\\' {
				i++
			}
			quoted = c != '"'
		case c == ',':
			comma = i
		case (c == '}' || c == ']') && comma >= 0:
			out[comma], comma = ' ', -1
		case !bytes.ContainsRune([]byte(" \t\r\n"), rune(c)):
			comma = -1
			quoted = c == '"'
		}
	}
	return out
}

// jsonProblem describes a JSON error and its position.
func jsonProblem(text []byte, err error) string {
	at := int64(len(text)) + 1
	problem := "unexpected end of file"
	var syntax *json.SyntaxError
	var kind *json.UnmarshalTypeError
	switch {
	case errors.As(err, &syntax):
		at = syntax.Offset
		problem = syntax.Error()
	case errors.As(err, &kind):
		at = kind.Offset
		problem = fmt.Sprintf("%s has the wrong type (%s)", kind.Field, kind.Value)
	}
	before := text[:min(max(at-1, 0), int64(len(text)))]
	return fmt.Sprintf("line %d, column %d: %s", bytes.Count(before, []byte("\n"))+1, len(before)-bytes.LastIndexByte(before, '\n'), problem)
}
