package doctor

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"roundtable/internal/instance"
)

// Environment holds the service's environment variables, which only root can read.
type Environment struct {
	Pairs   []string // NAME=value, from the environment file; this process has loaded them
	Running []string // the service process's variables; nil if it is not running
	Err     error    // why Pairs or Running is unknown
}

// WithRunning fills in Running from the home's service process.
func (env Environment) WithRunning(ctx context.Context, host Host, home string) Environment {
	if len(env.Pairs) == 0 || env.Err != nil {
		return env
	}
	unit, _ := host.Unit(ctx, instance.Of(home).Unit()) // checkService reports that error
	if pid := unit["MainPID"]; pid != "" && pid != "0" {
		var text []byte
		text, env.Err = os.ReadFile("/proc/" + pid + "/environ")
		if env.Err == nil {
			env.Running = strings.Split(string(text), "\x00")
		}
	}
	return env
}

func (e *exam) checkEnvironment() {
	l := e.checkFor("environment", "")
	env := e.Environment
	name := instance.Of(e.Home)
	var changed []string
	for _, pair := range env.Pairs {
		if variable, _, _ := strings.Cut(pair, "="); env.Running != nil && !slices.Contains(env.Running, pair) {
			changed = append(changed, variable)
		}
	}
	switch {
	case errors.Is(env.Err, instance.ErrIgnoredLine):
		l.warn("write NAME=value", "%v", env.Err)
	case errors.Is(env.Err, fs.ErrPermission):
		l.unknown("%v; run this as root", env.Err)
	case env.Err != nil:
		l.unknown("%v", env.Err)
	case len(changed) > 0:
		l.warn(restartFix(name), "%s has values that the running service lacks: %s",
			name.EnvironmentFile(), strings.Join(changed, ", "))
	case len(env.Pairs) > 0:
		l.ok("these checks use the variables in %s, as the service does", name.EnvironmentFile())
	}
}
