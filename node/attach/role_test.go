package attach

import (
	"cmp"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/test/kit"
)

// spareINI is a node whose key the chain does not know.
var spareINI = strings.Replace(producerINI, "K1=KEY:SECRET", "K2=KEY:OTHER", 1)

func (m *machine) passKeyFile() { m.options.KeyFile = m.write("live.key", m.keys[0].Export()+"\n") }

func (m *machine) editConfig() {
	m.t.Helper()
	must(m.t, os.Chtimes(filepath.Join(m.dir, "etc/config.ini"), time.Now(), time.Now()))
}

// TestStandbyWithASpareKey: a node whose key the chain does not have is not the producer, although it is not paused.
func TestStandbyWithASpareKey(t *testing.T) {
	m := newMachine(t, spareINI)
	m.refuses("active schedule requires mybp to sign with K1", "--key-file")
	m.passKeyFile()
	p := m.planHas("does not produce: the schedule has none of its keys", "roundtable takeover")
	if p.record.Produced || p.record.Paused {
		t.Errorf("the record is %+v", p.record)
	}
	m.contains(p.Settings.Keys, "SECRET", "OTHER")
	m.contains(strings.Join(p.record.Keys, " "), "K2", "!K1")
}

func TestWhoProduces(t *testing.T) {
	const produces, standby = "produces for mybp", "does not produce"
	noAPI := strings.ReplaceAll(producerINI, "plugin = eosio::producer_api_plugin\n", "")
	for name, c := range map[string]struct {
		config  string
		prepare func(m *machine)
		want    string // in the plan
		refusal string // in the refusal, which --role lifts
	}{
		"producer":       {want: produces},
		"paused by call": {prepare: func(m *machine) { m.chain.paused = true }, want: standby},
		"resumed":        {config: producerINI + "pause-on-startup = true\n", want: produces},
		"modern key":     {prepare: func(m *machine) { m.chain.active = m.keys[0].Public().Modern() }, want: produces},
		"no way to pause": {
			config: strings.Replace(noAPI, "127.0.0.1:PORT", "http-category-address\nhttp-category-address = chain_ro,127.0.0.1:PORT", 1),
			want:   produces,
		},
		"default key": {
			config: "http-server-address = 127.0.0.1:PORT\nproducer-name = alpha\n", want: "produces for alpha",
			prepare: func(m *machine) {
				m.options.KeyFile = m.write("key", "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3\n")
			},
		},
		"producer_ro is not served": {
			config: strings.Replace(producerINI, "127.0.0.1:PORT", "http-category-address\n"+
				"http-category-address = chain_ro,127.0.0.1:PORT\nhttp-category-address = producer_rw,./rw.sock", 1),
			refusal: "producer API",
		},
		"no HTTP":     {config: strings.Replace(noAPI, "127.0.0.1:PORT", "", 1), refusal: "no chain API"},
		"out of sync": {prepare: func(m *machine) { m.chain.behind = time.Hour }, refusal: "not in sync"},
		"edited":      {prepare: (*machine).editConfig, refusal: "changed after it started"},
		"edited, but its log has the last block": {
			prepare: func(m *machine) { m.editConfig(); m.logs("Produced block " + headName) }, want: produces,
		},
		"edited, but the journal has the last block": {
			prepare: func(m *machine) { m.editConfig(); m.answers["journalctl"] = "Produced block " + headName }, want: produces,
		},
		"another node signed the last block": {
			prepare: func(m *machine) { m.logs("Received block " + headName) }, refusal: "another node signed",
		},
		"producer-name was removed since": {
			config: strings.Replace(producerINI, "producer-name = mybp\n", "", 1), refusal: "its log shows",
			prepare: func(m *machine) {
				m.options.Producers = []string{"mybp"}
				now := time.Now().UTC().Format("2006-01-02T15:04:05")
				m.logs("Produced block " + strings.Replace(headName, "2020-01-01T00:00:00", now, 1))
			},
		},
		"a failover to its key is pending": {
			config: spareINI, refusal: "only some",
			prepare: func(m *machine) { m.chain.pending = m.key(1); m.passKeyFile() },
		},
		"it may have paused itself": {
			prepare: func(m *machine) { m.chain.paused, m.chain.savanna, m.chain.lastProducer = true, true, "alpha" },
			refusal: "paused itself",
		},
		"paused while another node signs": {
			prepare: func(m *machine) { m.chain.paused, m.chain.savanna = true, true }, want: standby,
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, cmp.Or(c.config, producerINI))
			if c.prepare != nil {
				c.prepare(m)
			}
			if c.refusal == "" {
				if p := m.planHas(c.want); p.record.Produced != (c.want != standby) {
					t.Errorf("Produced is %v", p.record.Produced)
				}
				return
			}
			m.refuses(c.refusal, "--role producer")
			for _, m.options.Role = range []string{roleProducer, roleStandby} {
				if p := m.plan(); p.record.Produced != (m.options.Role == roleProducer) {
					t.Errorf("--role %s: Produced is %v", m.options.Role, p.record.Produced)
				}
			}
		})
	}
}

func TestRoleNeverOverrulesEvidence(t *testing.T) {
	m := newMachine(t, producerINI)
	m.options.Role = roleStandby
	m.refuses("contradicts")
	m.chain.change(func() { m.chain.paused = true })
	m.options.Role = roleProducer
	m.refuses("contradicts", "it is paused")
	m.options.Role = "primary"
	m.refuses("not a valid role")
}

// TestProducerAPIOnItsOwnAddress: the pause flag is read where producer_ro is served, not at the chain API.
func TestProducerAPIOnItsOwnAddress(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", "127.0.0.5:0", "[::1]:0", "./p"} {
		t.Run(address, func(t *testing.T) {
			m := newMachine(t, producerINI)
			network := "tcp"
			if address == "./p" {
				network, address = "unix", filepath.Join(t.TempDir(), "p")
			}
			l, err := new(net.ListenConfig).Listen(t.Context(), network, address)
			if err != nil {
				t.Skipf("skipped: this machine cannot listen there: %v", err)
			}
			api := &httptest.Server{Listener: l, Config: &http.Server{Handler: &fakeChain{paused: true}, ReadHeaderTimeout: time.Minute}}
			api.Start()
			defer api.Close()
			m.configure(strings.Replace(producerINI, "127.0.0.1:PORT", "http-category-address\n"+
				"http-category-address = chain_ro,0.0.0.0:PORT\nhttp-category-address = producer_ro,"+l.Addr().String(), 1))
			if p := m.planHas("does not produce: it is paused"); p.record.Produced || !p.record.Paused {
				t.Errorf("the record is %+v", p.record)
			}
		})
	}
}

func TestSilentProducerAPI(t *testing.T) {
	newMachine(t, strings.Replace(producerINI, "127.0.0.1:PORT", "http-category-address\n"+
		"http-category-address = chain_ro,127.0.0.1:PORT\nhttp-category-address = producer_ro,"+kit.LoopbackAddress(t), 1),
	).refuses("do not answer", "--role")
}

func TestProducerOutsideTheSchedule(t *testing.T) {
	m := newMachine(t, producerINI)
	m.chain.active = ""
	if m.planHas("mybp is not in the schedule", "!every slot", "!produces for", "not checked: the keys").record.Produced {
		t.Error("it is taken for the producer without evidence")
	}
	m.chain.change(func() { m.chain.registered = m.key(0) })
	if !m.planHas("would sign for mybp, which is not in the active schedule", "none of the slots is ours").record.Produced {
		t.Error("it has the registered key, yet the cluster would not sign once the account is elected")
	}
	m.configure(spareINI)
	m.refuses("registered to sign with K1", "--key-file")
	m.passKeyFile()
	if m.planHas("registered with another key").record.Produced {
		t.Error("a standby with a spare key is taken for the producer")
	}
}

func TestKeysAreCheckedAgainstEverySchedule(t *testing.T) {
	m := newMachine(t, producerINI)
	m.chain.paused, m.chain.pending = true, m.key(1)
	m.refuses("pending schedule requires mybp to sign with K2")
	m.chain.change(func() { m.chain.pending, m.chain.proposed = "", m.key(1) })
	m.refuses("proposed schedule")
	m.options.KeyFile = m.write("key", "not a key\n")
	m.refuses("--key-file DIR/key")
	m.options.KeyFile = m.write("key", m.keys[1].Export())
	m.planHas("checked: this member will have the keys")
}

func TestEachAccountsRegisteredKeyIsChecked(t *testing.T) {
	for _, scheduled := range []bool{true, false} {
		m := newMachine(t, producerINI+"producer-name = unknown\n")
		m.chain.registered = m.key(1)
		if !scheduled {
			m.chain.active = ""
		}
		m.refuses("mybp is registered to sign with K2")
	}
}

func TestKeosdKeysAreChecked(t *testing.T) {
	config := strings.Replace(producerINI, "KEY:SECRET", "KEOSD:http://127.0.0.1:PORT/v1/wallet/sign_digest", 1)
	m := newMachine(t, config)
	m.planHas("produces for mybp")
	m.chain.change(func() { m.chain.wallet = m.key(1) })
	m.refuses("would only have K2")
	m.chain.change(func() { m.chain.wallet = "" })
	m.refuses("unlock")
	m.configure(config + "signature-provider = K2=KEOSD:unix:///run/other.sock\n")
	m.refuses("more than one keosd")
}

func TestVerifyAgainstTheCluster(t *testing.T) {
	m := newMachine(t, producerINI+"signature-provider = PUB_BLS_abc==KEY:PVT_BLS_def\n")
	p := m.plan()
	for want, now := range map[string]State{
		"":                      {Round: Round{Ours: []string{"mybp"}}, Finalizers: map[string][]string{"m2": {"PUB_BLS_xyz"}}},
		"is also the key of m2": {Finalizers: map[string][]string{"m2": {"PUB_BLS_xyz", "PUB_BLS_abc"}}},
		"only signs for other":  {Round: Round{Ours: []string{"other"}}},
		"also take over alpha":  {Round: Round{Ours: []string{"mybp", "alpha"}}},
	} {
		if err := p.verify(now); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestRecheck(t *testing.T) {
	for name, change := range map[string]func(m *machine){
		"nothing":     nil,
		"paused":      func(m *machine) { m.chain.paused = true },
		"regproducer": func(m *machine) { m.chain.proposed = m.key(1) },
		"config.ini":  func(m *machine) { m.configure(spareINI) },
	} {
		m := newMachine(t, producerINI)
		p := m.plan()
		if change != nil {
			m.chain.change(func() { change(m) })
		}
		if err := p.recheck(t.Context()); (err != nil) != (change != nil) {
			t.Errorf("%s has changed: %v", name, err)
		}
	}
}

func TestAFailedQueryDoesNotMakeAPausedProducerAStandby(t *testing.T) {
	for _, failing := range []string{"get_finalizer_info", "get_block_info"} {
		m := newMachine(t, producerINI)
		m.chain.change(func() { m.chain.paused, m.chain.savanna, m.chain.lastProducer = true, true, "alpha" })
		m.chain.change(func() { m.chain.failing = failing })
		m.refuses("may have paused itself")
	}
}
