package drill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"roundtable/api/client"
	apiwire "roundtable/api/wire"
	"roundtable/fsm"
)

// taskTime bounds an operation on a backup, the wait for the gap not counted.
const taskTime = 2 * time.Minute

// backup has a backup of each kind made, in either order. Which standby makes them is the cluster's choice.
func (d *drill) backup(ctx context.Context) (Event, error) {
	return d.task(ctx, "backup of each kind", func(ctx context.Context, v View, e *Event) error {
		kinds := []string{fsm.CopiesSnapshot, fsm.CopiesData}
		d.rand.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
		for _, kind := range kinds {
			b, err := d.makeBackup(ctx, kind)
			if err != nil {
				return err
			}
			if b.Member == v.Holder {
				return fmt.Errorf("the %s %s was made by the holder, %s", kind, b.ID, b.Member)
			}
			e.What += fmt.Sprintf(", %s of %s", kind, b.Member)
		}
		return nil
	})
}

// restore has a backup of one kind made and restored to a standby.
func (d *drill) restore(ctx context.Context) (Event, error) {
	return d.task(ctx, "backup and restore", func(ctx context.Context, v View, e *Event) error {
		kind := []string{fsm.CopiesSnapshot, fsm.CopiesData}[d.rand.IntN(2)]
		m := d.other(v.Holder)
		e.What = fmt.Sprintf("backup (%s) and restore to %s", kind, m.ID)
		b, err := d.makeBackup(ctx, kind)
		if err != nil {
			return err
		}
		before, err := d.NodePID(m)
		if err := errors.Join(err, d.Remember(ctx)); err != nil {
			return err
		}
		if _, err := operate(ctx, d.anyMember(), func(ctx context.Context, c *client.Client) (apiwire.Started, error) {
			return c.RestoreBackup(ctx, b.ID, apiwire.RestoreRequest{Member: m.ID})
		}); err != nil {
			return err
		}
		if now, err := d.NodePID(m); err != nil || now == before {
			return errors.Join(fmt.Errorf("it is done, and the node of %s was process %d before, and is %d", m.ID, before, now), err)
		}
		return nil
	})
}

// makeBackup has a backup made, and checks that the catalogue has it.
func (d *drill) makeBackup(ctx context.Context, kind string) (b apiwire.Backup, err error) {
	o, err := operate(ctx, d.anyMember(), func(ctx context.Context, c *client.Client) (apiwire.Started, error) {
		return c.CreateBackup(ctx, apiwire.BackupRequest{Kind: kind})
	})
	if err != nil {
		return b, err
	}
	if b, err = d.anyMember().APIClient().Backup(ctx, o.Backup); err != nil {
		return b, err
	}
	if b.State != fsm.BackupDone || b.Kind != kind || b.Head == 0 {
		return b, fmt.Errorf("the operation is done, but in the catalogue %s, a %s up to block %d, is %s", b.ID, b.Kind, b.Head, b.State)
	}
	return b, nil
}

// task does what moves no production. It wants the holder's node left alone.
func (d *drill) task(ctx context.Context, what string, do func(context.Context, View, *Event) error) (Event, error) {
	return d.operation(ctx, what, taskTime, do, func(v View, m *Member, kept bool) error {
		if m.ID == v.Holder && !kept {
			return fmt.Errorf("the node of %s, which held, was restarted", m.ID)
		}
		return nil
	})
}
