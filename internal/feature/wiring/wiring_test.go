package wiring

import (
	"context"
	"strings"
	"testing"

	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/cluster/control/operations"
	"roundtable/fsm"
)

// These have the methods of their interfaces, which no constructor calls.
type (
	node struct {
		control.Node
	}
	updater struct {
		operations.NodeUpdater
	}
)

func expectLack(t *testing.T, err error, option string) {
	t.Helper()
	if option == "" && err != nil || option != "" && (err == nil || !strings.HasSuffix(err.Error(), " lacks "+option)) {
		t.Errorf("without %q: %v", option, err)
	}
}

func TestNewControl(t *testing.T) {
	for option, remove := range map[string]func(*control.Config){
		"":         func(*control.Config) {},
		"Jumped":   func(c *control.Config) { c.Jumped = nil },
		"OnFatal":  func(c *control.Config) { c.OnFatal = nil },
		"MinSlots": func(c *control.Config) { c.MinSlots = 0 },
		"Node":     func(c *control.Config) { c.Node, c.Finalizer = nil, nil },
		"Gate":     func(c *control.Config) { c.Gate = nil },
	} {
		c := control.Config{
			Record: fsm.Member{ID: "a"}, Jumped: func() bool { return false }, OnFatal: func(error) {}, MinSlots: 4,
			Node: node{}, Gate: struct{ control.Gate }{}, Finalizer: struct{ control.Finalizer }{},
		}
		remove(&c)
		_, err := NewControl(c)
		expectLack(t, err, option)
	}
}

func TestNewOperations(t *testing.T) {
	for option, remove := range map[string]func(*operations.Config){
		"":           func(*operations.Config) {},
		"BeforeStop": func(c *operations.Config) { c.BeforeStop = nil },
	} {
		c := operations.Config{Node: node{}, Updater: updater{}, BeforeStop: func(context.Context) {}}
		remove(&c)
		_, err := NewOperations(c)
		expectLack(t, err, option)
	}
}

func TestOpenCluster(t *testing.T) {
	_, err := OpenCluster(t.Context(), cluster.Config{Found: true})
	expectLack(t, err, "Admit, Founded, Incarnation, OnFatal")
}
