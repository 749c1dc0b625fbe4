package update

import (
	"os"
	"testing"
	"time"

	"roundtable/config"
	"roundtable/node"
	"roundtable/node/local"
	"roundtable/test/noderig"
)

func TestMain(m *testing.M) {
	if home := os.Getenv("MANAGER_TEST_HOME"); home != "" {
		if err := turnAndDie(home); err != nil {
			_, _ = os.Stdout.WriteString(err.Error())
			os.Exit(1)
		}
		os.Exit(0)
	}
	noderig.Main(m)
}

// rig is a member's node with its updater.
type rig struct {
	*noderig.Rig
	home *Updater
}

func newRig(t *testing.T) *rig {
	t.Helper()
	r := &rig{Rig: noderig.New(t)}
	r.OpenHome = func() (err error) {
		if r.Node, err = local.Open(t.Context(), r.Cfg, nil, time.Now, r.Logger()); err != nil {
			return err
		}
		noderig.Deaf(r.Node)
		o := r.options()
		o.Node, o.Settings = r.Node, r.Settings()
		if r.home, err = Open(r.Cfg, o); err != nil {
			return err
		}
		return r.Supervise(local.Start{Program: r.home.Program, Prepare: r.home.Prepare, Peers: r.home.Peers, Finalizers: r.home.Finalizers, Ended: r.home.NoteVotes, Unrecorded: r.home.Unrecorded})
	}
	return r
}

// options are those of an updater without a node.
func (r *rig) options() Options {
	idle := &local.Node{Monitor: node.NewMonitor(node.MonitorConfig{})}
	return Options{Node: idle, Settings: rigSettings(r.Cfg), Restorable: func() bool { return false }, Alarm: r.Alarm, Now: time.Now, Log: r.Logger()}
}

// openHome opens the rig's home without a node.
func (r *rig) openHome() (*Updater, error) { return Open(r.Cfg, r.options()) }

func rigSettings(c *config.Config) node.Settings {
	return node.Settings{
		HTTP: c.Node.HTTP, P2P: c.Node.P2P, Producers: c.Node.Producers,
		Keys: []string{"EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV"}, Socket: "/tmp/gate.sock",
	}
}
