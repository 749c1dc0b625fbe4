package standin

import (
	"errors"
	"strconv"
	"time"
)

// exitCode is an error that makes the process exit silently with that code.
type exitCode int

func (c exitCode) Error() string { return "exit code " + strconv.Itoa(int(c)) }

// exitAtStart simulates a build or configuration that cannot start (--sim-exit-at-start). It returns the error to exit
// with, or nil.
func (o *options) exitAtStart() error {
	const name = "sim-exit-at-start"
	if !o.isSet(name) {
		return nil
	}
	switch code := o.num(name); code {
	case 254:
		for _, s := range o.settings {
			if s.name == name && s.cli {
				return initializeError(248, "Unknown option '%s' passed as command line argument", "--"+name)
			}
		}
		return initializeError(324, "Unknown option '%s' inside the config file %s", name, o.configFile)
	case 1, 2:
		return &chainError{exit: int(code)}
	default:
		return exitCode(code)
	}
}

// exitAfter simulates a build that fails after running for d (--sim-exit-after). Main thread only.
func (n *Node) exitAfter(d time.Duration) {
	if d > 0 {
		time.AfterFunc(d, func() {
			n.post(func() {
				n.log.raw("Caught application loop exception: \"sim-exit-after\"\n")
				n.fail(errors.New("sim-exit-after"))
			})
		})
	}
}
