package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"roundtable/durable"
)

// Owner is what starts and stops the old node: a systemd unit, a container, or two commands.
type Owner struct {
	Unit      string `json:"unit,omitempty"`
	Container string `json:"container,omitempty"`
	Name      string `json:"name,omitempty"`   // of the container
	Engine    string `json:"engine,omitempty"` // docker or podman
	Restart   string `json:"restart,omitempty"`
	Start     string `json:"start,omitempty"`
	Stop      string `json:"stop,omitempty"`
}

// String describes the owner in messages.
func (o Owner) String() string {
	switch {
	case o.Unit != "":
		return o.Unit
	case o.Container != "":
		return o.Engine + " container " + cmp.Or(o.Name, o.Container)
	}
	return "`" + o.Stop + "`"
}

// dropIn returns the path of the drop-in that keeps a unit from starting while the node is attached.
func (s *System) dropIn(unit string) string {
	return filepath.Join(s.Etc, "systemd/system", unit+".d", "roundtable-attached.conf")
}

// stop stops the old node, if it is running, and keeps its owner from starting it again.
func (s *System) stop(ctx context.Context, r *Record, isRunning bool) error {
	o := r.Owner
	switch {
	case o.Unit != "":
		if err := s.blockUnit(ctx, r); err != nil {
			return err
		}
		_, err := s.Run(ctx, "systemctl", "stop", o.Unit)
		return err
	case o.Container != "":
		return s.stopContainer(ctx, r, isRunning)
	case isRunning:
		return s.shell(ctx, r, r.nodeCommand(o.Stop))
	}
	return nil
}

func (s *System) stopContainer(ctx context.Context, r *Record, isRunning bool) error {
	o, err := s.currentOwner(ctx, r)
	if _, gone := errors.AsType[*Problem](err); gone && !isRunning {
		return nil
	}
	if err != nil {
		return err
	}
	if err := s.setRestart(ctx, o, "no"); err != nil {
		return err
	}
	return s.haltContainer(ctx, o)
}

func (s *System) haltContainer(ctx context.Context, o Owner) error {
	_, err := s.Run(ctx, o.Engine, "stop", "--time", "600", o.Container) // an early kill leaves a dirty database
	return err
}

func (s *System) startContainer(ctx context.Context, r *Record, isRunning bool) error {
	c, err := s.findContainer(ctx, r)
	if err != nil {
		return err
	}
	o := r.Owner.of(c)
	// A container that was started on the guard file keeps failing. The engine then waits up to a minute between its
	// attempts, and ignores a start.
	if !isRunning && c.State.Status == "restarting" {
		if err := s.haltContainer(ctx, o); err != nil {
			return err
		}
	}
	if !isRunning {
		if _, err := s.Run(ctx, o.Engine, "start", o.Container); err != nil {
			return err
		}
	}
	return s.setRestart(ctx, o, o.Restart)
}

// setRestart sets a container's restart policy. A container that had no policy is left alone, because older podman
// versions cannot change it.
func (s *System) setRestart(ctx context.Context, o Owner, policy string) error {
	if o.Restart == "no" {
		return nil
	}
	_, err := s.Run(ctx, o.Engine, "update", "--restart="+policy, o.Container)
	return err
}

const unitGuard = `# roundtable attach: this node belongs to the manager in %s until roundtable detach.
[Unit]
AssertPathExists=!%s
[Service]
# A nodeos that is killed while it writes its state leaves a database that no node can use.
TimeoutStopSec=1h
`

// blockUnit keeps a unit from starting, whether at boot, by a timer, by another unit or by hand. It also
// gives nodeos time to stop.
func (s *System) blockUnit(ctx context.Context, r *Record) error {
	file := filepath.Join(r.Home, RecordName)
	text := fmt.Sprintf(unitGuard, r.Home, strings.ReplaceAll(file, "%", "%%"))
	if err := s.writeWorldReadable(s.dropIn(r.Owner.Unit), text); err != nil {
		return err
	}
	_, err := s.Run(ctx, "systemctl", "daemon-reload")
	return err
}

// start undoes stop's changes to the owner and starts the old node, unless it is running.
func (s *System) start(ctx context.Context, r *Record, isRunning bool) error {
	o := r.Owner
	switch {
	case o.Unit != "":
		if err := s.unblockUnit(ctx, o.Unit); err != nil || isRunning {
			return err
		}
		_, err := s.Run(ctx, "systemctl", "start", o.Unit)
		return err
	case o.Container != "":
		return s.startContainer(ctx, r, isRunning)
	case isRunning:
		return nil
	}
	return s.shell(ctx, r, r.nodeCommand(o.Start))
}

func (s *System) unblockUnit(ctx context.Context, unit string) error {
	file := s.dropIn(unit)
	if err := durable.Remove(file); errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	_ = os.Remove(filepath.Dir(file)) // only if empty
	_, err := s.Run(ctx, "systemctl", "daemon-reload")
	return err
}
