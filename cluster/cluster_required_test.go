package cluster

import (
	"strings"
	"testing"
	"time"

	"roundtable/fsm"
)

func TestOpenRequiresTheOptionsOfItsRules(t *testing.T) {
	for option, remove := range map[string]func(*Config){
		"Admit":       func(c *Config) { c.Admit = nil },
		"Incarnation": func(c *Config) { c.Incarnation = "" },
		"Founded":     func(c *Config) { c.Founded = nil },
		"Founding":    func(c *Config) { c.Founding = nil },
		"Now":         func(c *Config) { c.Now = nil },
		"Log":         func(c *Config) { c.Log = nil },
		"OnFatal":     func(c *Config) { c.OnFatal = nil },
	} {
		c := Config{
			Incarnation: "1", Found: true, Founded: func() error { return nil }, OnFatal: func(error) {},
			Founding: func() error { return nil }, Now: time.Now, Log: quiet,
			Admit: func(c fsm.Command) (fsm.Command, error) { return c, nil },
		}
		if err := c.validate(); err != nil {
			t.Fatal(err)
		}
		remove(&c)
		_, err := Open(t.Context(), c)
		if err == nil || !strings.Contains(err.Error(), "Config."+option+" is required") {
			t.Errorf("without %s: got %v, want an error that names it", option, err)
		}
	}
}
