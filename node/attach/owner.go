package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"roundtable/internal/durable"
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
	case !isRunning:
		return nil
	}
	if err := s.endContainedNodes(ctx, r); err != nil {
		return err
	}
	return s.shell(ctx, r, r.nodeCommand(o.Stop))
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
	return s.haltContainer(ctx, r, o)
}

// startContainer gives the container its restart policy back, even if the start fails.
func (s *System) startContainer(ctx context.Context, r *Record, isRunning bool) error {
	c, err := s.findContainer(ctx, r)
	if err != nil {
		return err
	}
	o := r.Owner.of(c)
	// The engine ignores a start while an entry script has outlived nodeos, and while it waits to retry a container
	// that has failed on the guard file.
	if !isRunning && c.isActive() {
		err = s.haltContainer(ctx, r, o)
	}
	if !isRunning && err == nil {
		_, err = s.Run(ctx, o.Engine, "start", o.Container)
	}
	return errors.Join(err, s.setRestart(ctx, o, o.Restart))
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

// The parts of the old unit's drop-in.
const (
	unitHeader = "# roundtable attach: this node belongs to the manager in %s until roundtable detach.\n"
	unitBlock  = "[Unit]\nAssertPathExists=!%s\n"
	unitNoKill = `[Service]
# A nodeos that is killed while it writes its state leaves a database that no node can use.
TimeoutStopSec=infinity
SendSIGKILL=no
`
)

// blockUnit keeps a unit from starting, whether at boot, by a timer, by another unit or by hand. It also keeps systemd
// from killing nodeos.
func (s *System) blockUnit(ctx context.Context, r *Record) error {
	file := filepath.Join(r.Home, RecordName)
	block := fmt.Sprintf(unitBlock, strings.ReplaceAll(file, "%", "%%"))
	return s.writeDropIn(ctx, r, block+unitNoKill)
}

func (s *System) writeDropIn(ctx context.Context, r *Record, settings string) error {
	if err := s.writeWorldReadable(s.dropIn(r.Owner.Unit), fmt.Sprintf(unitHeader, r.Home)+settings); err != nil {
		return err
	}
	_, err := s.Run(ctx, "systemctl", "daemon-reload")
	return err
}

// releaseRunningUnit is unblockUnit for a unit whose nodeos still runs. A stop that systemd has begun cannot be canceled,
// and the unit's own time limit would end it with a kill. Such a unit keeps unitNoKill, and starts again after the stop.
func (s *System) releaseRunningUnit(ctx context.Context, r *Record) error {
	unit := r.Owner.Unit
	shown, err := s.Run(ctx, "systemctl", "show", "--property=ActiveState", unit)
	if err == nil && ParseUnit(shown)["ActiveState"] != "deactivating" {
		return s.unblockUnit(ctx, unit)
	}
	if err := s.writeDropIn(ctx, r, unitNoKill); err != nil {
		return err
	}
	if _, err := s.Run(ctx, "systemctl", "start", "--no-block", unit); err != nil {
		return err
	}
	return fmt.Errorf("systemd may still be stopping it; %s keeps it from killing nodeos: remove that file once the unit is active",
		s.dropIn(unit))
}

// start undoes stop's changes to the owner and starts the old node, unless it is running.
func (s *System) start(ctx context.Context, r *Record, isRunning bool) error {
	o := r.Owner
	switch {
	case o.Unit != "" && isRunning:
		return s.releaseRunningUnit(ctx, r)
	case o.Unit != "":
		if err := s.unblockUnit(ctx, o.Unit); err != nil {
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
