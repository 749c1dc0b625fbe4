package support

import (
	"slices"
	"testing"

	"roundtable/config"
)

func TestAVariablesNameDoesNotMakeItsValuePublic(t *testing.T) {
	c := new(config.Config)
	c.Node.Env = map[string]string{"PASSWORD_DATABASE": "swordfish", "API_KEY_SERVER": "hunter22"}
	hidden := secretsOf(c).NodeSettings
	for name, value := range c.Node.Env {
		if !slices.Contains(hidden, value) {
			t.Errorf("the value of %s is not among %q", name, hidden)
		}
	}
}
