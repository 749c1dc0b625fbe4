package update

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/cluster/control/controltest"
	"roundtable/cluster/operations"
	"roundtable/node"
	"roundtable/test/fakes"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// configMapState makes the rig's template a ConfigMap.
func (r *rig) configMapState() *fakes.KubeAPI {
	r.T.Helper()
	api := fakes.NewKubeAPI(r.T, r.T.TempDir())
	r.Cfg.Node.ConfigTemplate, r.Cfg.Node.ConfigMap = "", "nodeos"
	open := r.OpenHome
	r.OpenHome = func() error {
		err := open()
		if err == nil {
			r.home.pod, r.Beside = api.Pod, []func(context.Context){r.home.FollowMap}
		}
		return err
	}
	return api
}

func lines(more string) map[string]string {
	return map[string]string{"config.ini": "chain-state-db-size-mb = 64\n" + more}
}

// TestConfigMap: a first start waits for its ConfigMap and says so. Changes are offered within a second. Without the API server, without the
// ConfigMap, and with one that is refused, the last valid text counts, also after a restart of the manager.
func TestConfigMap(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	api := r.configMapState()
	state := controltest.NewGroup(clusterSays("", ""), nil)
	up := func() {
		t.Helper()
		if err := r.OpenHome(); err != nil {
			t.Fatal(err)
		}
		r.RunNode()
	}
	ini := func() string {
		return string(noderig.Must[[]byte](t)(os.ReadFile(filepath.Join(r.Cfg.Node.ConfigDir, "config.ini"))))
	}
	running := func() bool { return r.Supervisor.Status().State == node.StateRunning }

	api.Refuse(http.StatusForbidden)
	up()
	unfollow := r.followed(state)
	held := func(want string) {
		t.Helper()
		r.Until("held back: "+want, func() bool {
			st := r.Supervisor.Status()
			return st.State == node.StateBackoff && st.PID == 0 && strings.Contains(st.Reason, want)
		})
	}
	held("resourceNames: [nodeos]")
	if strings.Contains(r.Said(), "is being read") {
		t.Error("it does not wait for the first answer: ", r.Said())
	}
	if err := r.home.Become(t.Context(), "", "", quiet); err == nil ||
		!strings.Contains(err.Error(), "waiting for its first configuration") {
		t.Errorf("an operation on it: %v", err)
	}
	api.Refuse(0)
	held("there is no ConfigMap prod/nodeos")
	api.Put(lines("no setting\n"))
	held("node.config_map: line 2")
	if v := r.home.View(); v.OfferedConfig != "" || v.Config != "" {
		t.Errorf("before its first configuration: %+v", v)
	}
	api.Put(lines("agent-name = one\n"))
	r.Until("started", running)
	if !strings.Contains(ini(), "chain-state-db-size-mb = 64") {
		t.Error(ini())
	}

	var took []time.Duration
	for i := range 20 {
		before, begun := r.home.View().OfferedConfig, time.Now()
		api.Put(lines("max-clients = " + strconv.Itoa(i+10) + "\n"))
		noderig.Await(t, r.home, "a change", func(v operations.UpdaterView) bool { return v.OfferedConfig != "" && v.OfferedConfig != before })
		took = append(took, time.Since(begun))
	}
	slices.Sort(took)
	t.Logf("from the change to the offer: median %s, maximum %s of %d", took[len(took)/2], took[len(took)-1], len(took))
	if took[len(took)-1] > time.Second {
		t.Error("a change is offered late")
	}
	good := r.home.View().OfferedConfig
	if err := r.home.Become(t.Context(), "", good, quiet); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(ini(), "max-clients = 29") {
		t.Error(ini())
	}

	// A block-signing key is refused; it gets into neither the log nor a file.
	alarms := len(r.Alarms())
	const private = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3"
	api.Put(lines("signature-provider = EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV=KEY:" + private + "\n"))
	r.rings(alarms, "bypass the gate")
	api.Put(nil)
	r.rings(alarms+1, "the last known text counts: there is no ConfigMap prod/nodeos")
	api.Stop()
	unfollow()
	r.End()
	if strings.Contains(r.Said()+strings.Join(r.Alarms(), ""), private) {
		t.Error("a private key is told")
	}
	for name, text := range filesBelow(t, r.Cfg.Manager.Home) {
		if strings.Contains(text, private) {
			t.Errorf("a private key is in %s", name)
		}
	}

	up()
	r.followed(state)
	r.Until("started without the API server", running)
	if v := r.home.View(); v.Config != good || v.OfferedConfig != "" || !strings.Contains(ini(), "max-clients = 29") {
		t.Errorf("without the API server: %+v\n%s", v, ini())
	}
}

// TestFromAFileToAConfigMap: the source of the template changes with config.toml, and the text of one ConfigMap is never taken for another's.
func TestFromAFileToAConfigMap(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	api := fakes.NewKubeAPI(t, t.TempDir())
	api.Put(map[string]string{"config.ini": "max-clients = 1\n", "m1.ini": "max-clients = 2\n"})
	r.home = noderig.Must[*Updater](t)(r.openHome())
	r.home.pod = api.Pod
	state := controltest.NewGroup(clusterSays("", ""), nil)
	r.followed(state)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		r.home.FollowMap(ctx)
	}()
	defer func() {
		cancel()
		<-ended
	}()
	next := *r.Cfg
	next.Node.ConfigTemplate, next.Node.ConfigMap = "", "nodeos"
	for key, want := range map[string]string{"config.ini": "max-clients = 1\n", "m1.ini": "max-clients = 2\n"} {
		now := next
		now.Node.ConfigMapKey = key
		r.home.Configure(&now)
		noderig.Await(t, r.home, key, func(v operations.UpdaterView) bool {
			conf, err := r.home.configOf(v.OfferedConfig)
			return v.OfferedConfig != "" && err == nil && conf.Template == want
		})
		if file, _ := now.Template(); string(noderig.Must[[]byte](t)(os.ReadFile(file))) != want {
			t.Errorf("the copy of %s has another text", key)
		}
	}
}

// rings waits for an alarm after the first ones.
func (r *rig) rings(after int, want string) {
	r.T.Helper()
	kit.AwaitValue(r.T, 20*time.Second, fmt.Sprintf("the alarm %q", want), r.Alarms, func(list []string) bool {
		return len(list) > after && strings.Contains(strings.Join(list[after:], "\n"), want)
	})
}

// filesBelow reads all small files below a folder.
func filesBelow(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(file string, d os.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		info, err := d.Info()
		if err != nil || info.Size() > 1<<20 {
			return err
		}
		text, err := os.ReadFile(file)
		all[file] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestTheAlertOfAnUnreadableConfigMapEndsWithItsUse(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	withFile := *r.Cfg
	api := r.configMapState()
	api.Put(lines(""))
	u := noderig.Must[*Updater](t)(r.openHome())
	u.pod = api.Pod
	ctx, cancel := context.WithCancel(t.Context())
	var following sync.WaitGroup
	following.Go(func() { u.FollowMap(ctx) })
	defer following.Wait()
	defer cancel()
	<-u.configMapAnswered
	api.Put(nil)
	kit.AwaitValue(t, 20*time.Second, "the alert", u.unreadable.Load, func(raised bool) bool { return raised })

	u.Configure(&withFile)
	kit.AwaitValue(t, 10*time.Second, "the alert's end", u.unreadable.Load, func(raised bool) bool { return !raised })
}
