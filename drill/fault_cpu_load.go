package drill

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"time"
)

// cpuLoad keeps every core busy with processes at the same priority as the cluster's.
var cpuLoad = fault{name: "load", minLength: 30 * time.Second, maxLength: 30 * time.Second, randomize: fixedFault(
	func(d *drill, _ context.Context, _ *Member) error { return d.startLoad() },
	func(d *drill, _ context.Context, _ *Member) error { return d.stopLoad() })}

// startLoad starts one busy loop per CPU.
func (d *drill) startLoad() error {
	for range runtime.NumCPU() {
		p, err := startProcess(nil, "/bin/sh", []string{"-c", "while :; do :; done"},
			d.Dir, filepath.Join(d.Dir, "load.log"), nil)
		if err != nil {
			return errors.Join(fmt.Errorf("drill: load: %w", err), d.stopLoad())
		}
		d.load = append(d.load, p)
	}
	return nil
}

// stopLoad kills the busy loops.
func (d *drill) stopLoad() (err error) {
	for _, p := range d.load {
		err = errors.Join(err, p.kill())
	}
	d.load = nil
	return err
}
