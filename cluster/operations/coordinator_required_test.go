package operations

import (
	"context"
	"strings"
	"testing"
)

func TestNewRequiresTheOptionsOfItsRules(t *testing.T) {
	for option, remove := range map[string]func(*Config){
		"Updater":    func(c *Config) { c.Updater = nil },
		"BeforeStop": func(c *Config) { c.BeforeStop = nil },
	} {
		c := Config{Node: newNodeos(), Updater: newFakeHome(), BeforeStop: func(context.Context) {}}
		if err := c.validate(); err != nil {
			t.Fatal(err)
		}
		remove(&c)
		if _, err := New(c); err == nil || !strings.Contains(err.Error(), "Config."+option+" is required") {
			t.Errorf("without %s: got %v, want an error that names it", option, err)
		}
	}
}
