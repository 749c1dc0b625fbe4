package update

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"roundtable/node"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

func TestASuccessorKeepsTheNodeAsItFindsIt(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*rig, *node.Settings)
		offers   bool
		distrust string
	}{
		"nothing":             {func(*rig, *node.Settings) {}, false, ""},
		"a typo":              {func(r *rig, _ *node.Settings) { r.Template("max-client = 50\n") }, true, ""},
		"an invalid template": {func(r *rig, _ *node.Settings) { r.Template("logconf = x\n") }, false, ""},
		"node.p2p":            {func(_ *rig, s *node.Settings) { s.P2P = "127.0.0.1:1" }, true, ""},
		"node.producers":      {func(_ *rig, s *node.Settings) { s.Producers = []string{"other"} }, true, "producer-name"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			first := noderig.Must[*Updater](t)(r.openHome())
			runs := noderig.Must[builtFiles](t)(first.adopted.build(first.Settings, version{}))
			ini := kit.WriteFile(t, filepath.Join(kit.Mkdir(t, r.Cfg.Node.ConfigDir), "config.ini"), runs.Text)
			kit.WriteFile(t, filepath.Join(r.Cfg.Node.ConfigDir, "logging.json"), runs.logging)

			o := r.options()
			o.Successor = true
			c.change(r, &o.Settings)
			u := noderig.Must[*Updater](t)(Open(r.Cfg, o))
			distrust := u.Adopt(t.Context(), node.Kept{
				StartedWith: func(config, _ []byte) bool { return bytes.Equal(config, runs.Text) },
			})
			if v := u.View(); v.Config != first.View().Config || (v.OfferedConfig != "") != c.offers {
				t.Errorf("got %+v, want the configuration %s and an offer: %t", v, first.View().Config, c.offers)
			}
			if (distrust == "") != (c.distrust == "") || !strings.Contains(distrust, c.distrust) {
				t.Errorf("got the distrust %q, want %q", distrust, c.distrust)
			}
			if kit.ReadFile(t, ini) != string(runs.Text) {
				t.Error("the running node's config.ini was overwritten")
			}
		})
	}
}

func TestASuccessorTrustsANodeWhoseDefaultLoggerIsSilent(t *testing.T) {
	const defaultLogger = `"name": "default",
   "level": "info",
   "enabled": true,
   "additivity": false,
   "appenders": [
    "stderr"
   ]`
	for name, c := range map[string]struct {
		from, to string
		trusted  bool
	}{
		"silent":          {defaultLogger, `"name": "default", "level": "off", "enabled": false, "appenders": []`, true},
		"on stdout":       {defaultLogger, `"name": "default", "level": "info", "appenders": ["stdout"]`, false},
		"a quieter gate":  {`"debug"`, `"info"`, false},
		"another stream":  {`"std_error"`, `"std_out"`, false},
		"an invalid file": {defaultLogger, `"name"`, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			u := noderig.Must[*Updater](t)(r.openHome())
			runs := noderig.Must[builtFiles](t)(u.adopted.build(u.Settings, version{}))
			logging := strings.Replace(string(runs.logging), c.from, c.to, 1)
			if logging == string(runs.logging) {
				t.Fatalf("got %s, want it to contain %s", logging, c.from)
			}
			kit.WriteFile(t, filepath.Join(kit.Mkdir(t, r.Cfg.Node.ConfigDir), "config.ini"), runs.Text)
			kit.WriteFile(t, filepath.Join(r.Cfg.Node.ConfigDir, "logging.json"), logging)
			distrust := u.Adopt(t.Context(), node.Kept{StartedWith: func(_, _ []byte) bool { return false }})
			if (distrust == "") != c.trusted {
				t.Errorf("got the distrust %q, want the node trusted: %t", distrust, c.trusted)
			}
		})
	}
}

// killedProgram returns a program that is killed before it answers.
func killedProgram(t *testing.T) node.Program {
	t.Helper()
	path := filepath.Join(t.TempDir(), "nodeos")
	kit.WriteFileMode(t, path, "#!/bin/sh\nkill -9 $$\n", 0o700)
	return node.Program{Path: path}
}

func TestAnUnknownVersionPreventsAStart(t *testing.T) {
	u := noderig.Must[*Updater](t)(newRig(t).openHome())
	if err := u.Prepare(t.Context(), killedProgram(t)); err == nil || !strings.Contains(err.Error(), "which version") {
		t.Errorf("got %v, want an error about the version", err)
	}
}

func TestAnUnknownVersionDoesNotOutdateARunningRelay(t *testing.T) {
	for _, relaysVotes := range []bool{false, true} {
		r := newRig(t)
		o := r.options()
		o.Settings = node.Settings{HTTP: r.Cfg.Node.HTTP, P2P: r.Cfg.Node.P2P}
		u := noderig.Must[*Updater](t)(Open(r.Cfg, o))
		settings := o.Settings
		settings.RelaysVotes = relaysVotes
		runs := noderig.Must[builtFiles](t)(u.adopted.build(settings, version{}))
		kit.WriteFile(t, filepath.Join(kit.Mkdir(t, r.Cfg.Node.ConfigDir), "config.ini"), runs.Text)
		kit.WriteFile(t, filepath.Join(r.Cfg.Node.ConfigDir, "logging.json"), runs.logging)
		u.Adopt(t.Context(), node.Kept{
			Program:     killedProgram(t),
			StartedWith: func(config, _ []byte) bool { return bytes.Equal(config, runs.Text) },
		})
		if offer := u.View().OfferedConfig; offer != "" {
			t.Errorf("relays votes: %t: got the offer %q, want none", relaysVotes, offer)
		}
	}
}

func TestAnUnreadableConfigIsNotOverwritten(t *testing.T) {
	r := newRig(t)
	u := noderig.Must[*Updater](t)(r.openHome())
	ini := filepath.Join(kit.Mkdir(t, r.Cfg.Node.ConfigDir), "config.ini")
	if err := os.Symlink(ini, ini); err != nil {
		t.Fatal(err)
	}
	if err := u.Prepare(t.Context(), node.Program{Path: r.Bin}); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("got %v, want %v", err, syscall.ELOOP)
	}
}
