package manager

import (
	"strings"
	"testing"
	"time"

	"roundtable/config"
	"roundtable/fsm"
)

func TestAMemberMustSignForAnAccountOfTheCluster(t *testing.T) {
	for name, c := range map[string]struct {
		stored, cluster, node string
		witness               bool
		refused               string
	}{
		"the same":                  {"a", "a", "a", false, ""},
		"one is added":              {"a", "a b", "a b", false, ""},
		"one is removed":            {"a b", "b", "b", false, ""},
		"one of two is replaced":    {"a b", "a c", "a c", false, ""},
		"the only one is replaced":  {"a", "b", "b", false, "cluster.producers"},
		"the node has only the new": {"a", "a b", "b", false, "node.producers"},
		"a witness":                 {"a", "b", "b", true, ""},
	} {
		conf := config.Default()
		conf.Manager.Witness = c.witness
		conf.Cluster.Name = "demo"
		conf.Cluster.Producers = strings.Fields(c.cluster)
		conf.Node.Producers = strings.Fields(c.node)
		stored := storedFacts{cluster: fsm.Cluster{Name: "demo", Producers: strings.Fields(c.stored)}}
		if got := strings.Join(refusedKeys(stored.check(conf, nil)), " "); got != c.refused {
			t.Errorf("%s: got refusals of %q, want %q", name, got, c.refused)
		}
	}
}

func TestAnEditOfTheProducersIsComparedWithTheHome(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a real server")
	}
	conf := witnessConfig(t)
	conf.Node.Producers = conf.Cluster.Producers
	if err := PermitFounding(conf.Manager.Home); err != nil {
		t.Fatal(err)
	}
	misspelled := *conf
	misspelled.Manager.Witness = false
	misspelled.Cluster.Producers = []string{"bq"}
	misspelled.Node.Producers = []string{"bq"}
	expectRefusal := func(when string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), "the cluster signs for bp") {
			t.Errorf("%s: got %v, want a refusal that names bp", when, err)
		}
	}
	runUntilFounded(t, conf, func(m *manager) {
		expectRefusal("while it runs", IneffectiveSettings(t.Context(), &misspelled, time.Now()))
		expectRefusal("as a live change", m.checkChange(&misspelled))
	})
	expectRefusal("while it is stopped", IneffectiveSettings(t.Context(), &misspelled, time.Now()))
}
