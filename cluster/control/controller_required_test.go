package control

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"roundtable/fsm"
)

func TestNewManagerRequiresTheOptionsOfItsRules(t *testing.T) {
	for option, remove := range map[string]func(*Config){
		"Now":      func(c *Config) { c.Now = nil },
		"Log":      func(c *Config) { c.Log = nil },
		"Jumped":   func(c *Config) { c.Jumped = nil },
		"OnFatal":  func(c *Config) { c.OnFatal = nil },
		"MinSlots": func(c *Config) { c.MinSlots = 0 },
		"Node":     func(c *Config) { c.Node = nil },
		"Gate":     func(c *Config) { c.Gate = nil },
	} {
		c := Config{
			Record: fsm.Member{ID: "a"}, Jumped: func() bool { return false }, OnFatal: func(error) {}, MinSlots: 4,
			Node: newNodeos(), Gate: newSigner(), Now: time.Now, Log: slog.New(slog.DiscardHandler),
		}
		if err := c.validate(); err != nil {
			t.Fatal(err)
		}
		remove(&c)
		if _, err := NewManager(c); err == nil || !strings.Contains(err.Error(), "Config."+option+" is required") {
			t.Errorf("without %s: got %v, want an error that names it", option, err)
		}
	}
}
