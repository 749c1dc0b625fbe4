package nodeargs

import (
	"regexp"
	"slices"
	"strings"
)

// Rejection is the error that nodeos prints when it rejects its configuration.
type Rejection struct {
	Text    string // nodeos' message
	Option  string // without dashes; "" for a plugin's error, which may be due to the host, not the config
	Value   string // set only for the "plugin" option
	Unknown bool   // nodeos has no such option, whatever its value
}

// Error returns nodeos' message.
func (r *Rejection) Error() string { return r.Text }

var (
	unknownOption     = regexp.MustCompile(`Unknown option '(?:--)?([\w.-]+)`)
	unknownPlugin     = regexp.MustCompile(`unable to find plugin: (\S+)`)
	invalidOption     = regexp.MustCompile(`what: (.*\boption '(?:--)?([\w.-]+)'.*)`)
	pluginConfigError = regexp.MustCompile(`plugin_config_exception: .*\n(.+)`)
)

// FindRejection looks for a configuration error in the output of a nodeos that failed to start. It returns nil for any
// other failure.
func FindRejection(output string) *Rejection {
	if m := unknownOption.FindStringSubmatch(output); m != nil {
		return &Rejection{Text: "unknown option " + m[1], Option: m[1], Unknown: true}
	}
	if m := unknownPlugin.FindStringSubmatch(output); m != nil {
		return &Rejection{Text: "unknown plugin " + m[1], Option: "plugin", Value: m[1]}
	}
	if m := invalidOption.FindStringSubmatch(output); m != nil {
		return &Rejection{Text: m[1], Option: m[2]}
	}
	if m := pluginConfigError.FindStringSubmatch(output); m != nil {
		return &Rejection{Text: strings.TrimSpace(m[1])}
	}
	return nil
}

// IsAbout reports whether a setting is the rejected one.
func (r *Rejection) IsAbout(s Setting) bool {
	return s.Key == r.Option && (r.Value == "" || slices.Contains(pluginNames(s.Value), r.Value))
}
