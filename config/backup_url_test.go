package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestAParameterThatTheStoreRefusesIsAWarning(t *testing.T) {
	const address = "s3://kept?region=x&role=backups"
	var c Config
	c.Backup.Repositories = map[string]Repository{"main": {URL: address}}
	var found problems
	c.checkStoreURL(&found, "url", address)
	if err := found.join(); err != nil {
		t.Errorf("got %v, want the manager to start", err)
	}
	if err := c.Missing(); !strings.Contains(fmt.Sprint(err), "role must be an ARN") {
		t.Errorf("got %v, want a warning about the role", err)
	}
}
