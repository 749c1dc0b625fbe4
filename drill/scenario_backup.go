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

// backupTimeout bounds a backup operation, not counting the wait for a gap between our windows.
const backupTimeout = 2 * time.Minute

// backup makes one backup of each kind, in random order. The cluster chooses the standby that makes them.
func (d *drill) backup(ctx context.Context) (Event, error) {
	return d.backupOperation(ctx, "backup of each kind", func(ctx context.Context, v View, e *Event) error {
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

// restore makes a backup of a random kind and restores it to a standby.
func (d *drill) restore(ctx context.Context) (Event, error) {
	return d.backupOperation(ctx, "backup and restore", func(ctx context.Context, v View, e *Event) error {
		kind := []string{fsm.CopiesSnapshot, fsm.CopiesData}[d.rand.IntN(2)]
		m, err := d.otherMember(v.Holder)
		if err != nil {
			return err
		}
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
			return errors.Join(fmt.Errorf("the restore did not restart %s's node: its pid was %d and is now %d",
				m.ID, before, now), err)
		}
		return nil
	})
}

// makeBackup makes a backup and checks that the catalogue lists it.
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
		return b, fmt.Errorf("the operation is done, but the catalogue lists %s (a %s up to block %d) as %s",
			b.ID, b.Kind, b.Head, b.State)
	}
	return b, nil
}

// backupOperation runs an operation that must neither change the holder nor restart the holder's node.
func (d *drill) backupOperation(ctx context.Context, what string,
	do func(context.Context, View, *Event) error) (Event, error) {
	return d.operation(ctx, what, backupTimeout, do, func(v View, m *Member, kept bool) error {
		if m.ID == v.Holder && !kept {
			return fmt.Errorf("the node of the holder, %s, was restarted", m.ID)
		}
		return nil
	})
}
