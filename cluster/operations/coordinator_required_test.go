package operations

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestNewRequiresTheOptionsOfItsRules(t *testing.T) {
	for option, remove := range map[string]func(*Config){
		"Now":        func(c *Config) { c.Now = nil },
		"Log":        func(c *Config) { c.Log = nil },
		"Updater":    func(c *Config) { c.Updater = nil },
		"BeforeStop": func(c *Config) { c.BeforeStop = nil },
	} {
		c := Config{
			Node: newNodeos(), Updater: newFakeHome(), BeforeStop: func(context.Context) {},
			Now: time.Now, Log: slog.New(slog.DiscardHandler),
		}
		if err := c.validate(); err != nil {
			t.Fatal(err)
		}
		remove(&c)
		if _, err := New(c); err == nil || !strings.Contains(err.Error(), "Config."+option+" is required") {
			t.Errorf("without %s: got %v, want an error that names it", option, err)
		}
	}
}
