package attach

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/node/nodeapi"
)

// planDetach returns the lines of the question, or the refusal.
func (w *world) planDetach() (string, error) {
	r, err := ReadRecord(w.home)
	w.must(err)
	s := &session{world: w, record: r, step: r.Step}
	steps := &Steps{System: &System{Run: s.run, Etc: w.dir, fakeHost: modelHost{s}}, Cluster: s, Say: s.say, Now: s.now}
	lines, err := steps.PlanDetach(w.t.Context(), r, false)
	return strings.Join(lines, "\n"), err
}

func (w *world) editOldConfig(from, to string) {
	w.must(os.WriteFile(savedConfigPath(w.config), []byte(strings.ReplaceAll(w.ini, from, to)), 0o600))
}

// expectUntouched checks that a command has not made the cluster yield or stopped a node, and that no slot was missed.
func (w *world) expectUntouched(missedBefore int) {
	w.waitRounds(2)
	w.do(func() {
		if w.missed > missedBefore || w.yieldedAt != 0 || w.own() == nil {
			w.violate("got %d missed slots, a yield: %t, and the member's node: %t; want no change",
				w.missed-missedBefore, w.yieldedAt != 0, w.own() != nil)
		}
	})
}

func TestDetachRefusesBeforeItAsksAndBeforeItStopsAnything(t *testing.T) {
	for name, c := range map[string]struct {
		setup  setup
		change func(*world)
		want   string
	}{
		"a deleted key": {setup{}, func(w *world) { w.meddle("delete the key") }, "the chain requires KEY1"},
		"a deleted account": {
			setup{}, func(w *world) { w.meddle("delete the account") }, "the old node has no producer-name",
		},
		"a new account": {
			setup{}, func(w *world) { w.ours = []string{account, "newbp"} }, "the cluster signs for newbp",
		},
		"an account that the cluster has given away": {
			setup{},
			func(w *world) { w.editOldConfig("producer-name", "producer-name = other1\nproducer-name") },
			"would also sign for other1",
		},
		"a stale peer": {setup{Peer: true}, func(w *world) { w.meddle("outdate the peer") }, "(203.0.113.99:9876)"},
		"no peer but a member that dials it": {
			setup{Peer: true}, func(w *world) { w.editOldConfig("p2p-peer", "# p2p-peer") }, "has no p2p-peer-address",
		},
		"no peer but its own port": {
			setup{Peer: true}, func(w *world) { w.editOldConfig(relayPeer, ownPort) }, "would receive no blocks",
		},
		"a port that the relay does not dial": {
			setup{},
			func(w *world) { w.editOldConfig("producer-name", "p2p-listen-endpoint = 0.0.0.0:1\nproducer-name") },
			"would receive no blocks",
		},
		"a standby with a stale peer": {
			setup{Peer: true, Role: "paused"}, func(w *world) { w.meddle("outdate the peer") }, "would receive no blocks",
		},
		"a removed unit":    {setup{Unit: true}, func(w *world) { w.meddle("uninstall") }, "nodeos.service does not exist"},
		"a removed command": {setup{}, func(w *world) { w.meddle("uninstall") }, "the command old was not found"},
		"a removed config":  {setup{}, func(w *world) { w.meddle("remove the old config") }, "before-roundtable is missing"},
		"removed data":      {setup{}, func(w *world) { w.must(os.RemoveAll(w.data)) }, "data folder is not usable"},
		"another chain":     {setup{}, func(w *world) { w.chainID = "73e4385a" }, "the cluster is now on chain 73e4385a"},
	} {
		t.Run(name, func(t *testing.T) {
			model(t, c.setup, 0, func(w *world) {
				w.expect(w.attach(fault{}), true, "")
				var missed int
				w.do(func() {
					c.change(w)
					missed = w.missed
				})
				if _, err := w.planDetach(); !strings.Contains(fmt.Sprint(err), c.want) {
					w.t.Errorf("before the question: got %v, want %q", err, c.want)
				}
				w.expect(w.detach(fault{}), false, c.want)
				w.expectUntouched(missed)
			})
		})
	}
}

func TestDetachChecksAgainAfterItHasWaitedForTheGap(t *testing.T) {
	model(t, setup{}, 0, func(w *world) {
		w.expect(w.attach(fault{}), true, "") // it returns in our window
		o := w.detach(fault{"delete the key", 1})
		w.expect(o, false, "for the end of our window")
		w.expect(o, false, "the chain requires KEY1")
		w.expectUntouched(w.missedSlots())
	})
}

func (w *world) missedSlots() (missed int) {
	w.do(func() { missed = w.missed })
	return missed
}

func TestDetachRefusesIfItCannotCheckTheKeys(t *testing.T) {
	model(t, setup{Peer: true}, 0, func(w *world) {
		w.expect(w.attach(fault{}), true, "")
		w.do(func() { w.Node, w.procs = "fails", nil })
		w.expect(w.detach(fault{}), false, "cannot tell which keys the chain requires")

		w.do(func() { w.yieldedAt, w.disturbed = w.slot, true })
		w.waitRounds(1)
		w.expect(w.detach(fault{}), false, "cannot tell whether another node has taken over")
		w.expect(w.detachHome(fault{}, w.home, false, true), true, "the old node produces")
	})
}

func TestDetachDoesNotTakeAnUnansweredQueryForNoRegistration(t *testing.T) {
	model(t, setup{Peer: true}, 0, func(w *world) {
		w.expect(w.attach(fault{}), true, "")
		w.do(func() {
			w.schedule = []string{"other1", "other2", "other3"}
			w.tableErr = context.DeadlineExceeded
		})
		w.expect(w.detach(fault{}), false, "cannot tell which keys are registered")
	})
}

func TestAUnitThatCannotBeReadIsNotTakenForHarmless(t *testing.T) {
	for at := 1; at <= 6; at++ {
		model(t, setup{Unit: true, OneStart: "--delete-all-blocks"}, 0, func(w *world) {
			w.expect(w.attach(fault{}), true, "")
			w.expect(w.detach(fault{"misread", at}), false, onlyClusterSigns)
			w.expectUntouched(w.missedSlots())
		})
	}
	run := func(context.Context, string, ...string) (string, error) { return "", errInjected }
	r := &Record{Owner: Owner{Unit: "nodeos.service"}, OneStart: []string{"snapshot"}, OneStartInFiles: []string{"snapshot"}}
	s := &Steps{System: &System{Run: run}, Say: t.Logf}
	if err := s.newMove(r, "detach").checkOneTimeOptions(t.Context()); err == nil {
		t.Error("got no error just before the start, want a refusal")
	}
}

// The peer accepts connections, so only the old node's start shows that it sends nothing.
func TestAnOldNodeThatReceivesNoBlockIsNotReady(t *testing.T) {
	for _, s := range []setup{{Peer: true, Producers: 21}, {Peer: true, Producers: 21, Role: "paused"}} {
		model(t, s, 0, func(w *world) {
			w.expect(w.attach(fault{}), true, "")
			w.do(func() { w.firewalled = true })
			missed := w.missedSlots()
			w.expect(w.detach(fault{}), false, "the old node has received no block for 40 s")
			w.waitRounds(1)
			if got := w.missedSlots() - missed; got > 0 {
				w.t.Errorf("got %d missed slots, want the cluster back before our window", got)
			}
		})
	}
}

func TestAFailedDetachDoesNotTakeOverWhatItDidNotYield(t *testing.T) {
	model(t, setup{Start: "dies"}, 0, func(w *world) {
		w.expect(w.attach(fault{}), true, "")
		w.waitRounds(1)
		w.do(func() { w.yieldedAt, w.disturbed = w.slot, true })
		w.waitRounds(2)
		w.expect(w.detach(fault{}), false, nobodyCanSign)
		w.do(func() {
			if !w.ownFit() || w.recordedStep() != Attached {
				w.violate("the member is not back")
			}
		})
	})
}

func TestAttachDoesNotStartANodeThatItDidNotStop(t *testing.T) {
	for at := range 7 { // 0: while the question is open
		model(t, setup{}, 0, func(w *world) {
			var p *Plan
			w.do(func() {
				p = w.plan()
				if at == 0 {
					w.meddle("fail over")
				}
			})
			time.Sleep(time.Second)
			o := w.attachWith(fault{"fail over", at}, p)
			w.expect(o, false, "nodeos was stopped")
			w.waitRounds(2)
			w.do(func() {
				if got := w.signers(); !slices.Equal(got, []string{thirdNode}) {
					w.violate("got the signers %v, want only the backup", got)
				}
			})
		})
	}
}

func TestDetachAfterAFailedAttachLeavesAStoppedNodeStopped(t *testing.T) {
	model(t, setup{Node: "fails"}, 0, func(w *world) {
		w.expect(w.attach(fault{}), false, onlyOldNodeSigns)
		w.do(func() { w.procs, w.Node = nil, "" })
		w.expect(w.detach(fault{}), true, "is left as it is")
		w.do(func() {
			if len(w.procs) > 0 || w.member {
				w.violate("got %d nodes, and a membership: %t; want neither", len(w.procs), w.member)
			}
		})
	})
}

func TestAttachLeavesAnotherChainsClusterAlone(t *testing.T) {
	model(t, setup{Role: "spare"}, 0, func(w *world) { // m2 signs, and the old node does not on this chain
		var p *Plan
		w.do(func() { p, w.chainID = w.plan(), "73e4385a" })
		p.record.Produced = true
		o := w.attachWith(fault{"start", 1}, p)
		w.expect(o, false, "the cluster is on chain 73e4385a, but this nodeos is on "+ourChain)
		w.do(func() {
			if w.yieldedAt != 0 || w.member {
				w.violate("got a yield: %t, and a membership: %t; want neither", w.yieldedAt != 0, w.member)
			}
		})
	})
}

func TestAttachRefusesAProducerOnAnUnknownChain(t *testing.T) {
	model(t, setup{}, 0, func(w *world) {
		var p *Plan
		w.do(func() { p = w.plan() })
		p.record.ChainID, p.record.ChainAPI = "", Endpoint{}
		w.expect(w.attachWith(fault{}, p), false, "cannot tell whether this nodeos is on the cluster's chain")
	})
}

func TestAttachRefusesWithoutAWayBack(t *testing.T) {
	model(t, setup{Unit: true}, 0, func(w *world) {
		w.do(func() { w.uninstalled = true })
		w.expect(w.attach(fault{}), false, "the old node could not be started")
	})
}

func TestAttachRefusesPeersThatTheHostCannotReach(t *testing.T) {
	model(t, setup{Peer: true, Fewer: 2}, 0, func(w *world) {
		var p *Plan
		w.do(func() { p = w.plan() })
		p.Settings.Template = "p2p-peer-address = only-in-the-container:9876\n"
		w.expect(w.attachWith(fault{}, p), false, "this member's node would receive no blocks")
	})
}

func TestARepeatedAttachWritesTheHomeAgain(t *testing.T) {
	for _, first := range []fault{{}, {"kill", 6}} { // the second leaves its manager running
		model(t, setup{Fewer: 2, Node: "fails"}, 0, func(w *world) {
			w.attach(first)
			time.Sleep(5 * time.Second)
			var p *Plan
			w.do(func() { w.Node, p = "", w.plan() })
			p.Settings.Keys = ""
			calls := 0
			o := w.command("attach", fault{}, p.record, func(ctx context.Context, s *Steps) (string, error) {
				return "", s.Attach(ctx, p, func() error {
					calls++
					w.do(func() {
						if w.managerRunning() {
							w.violate("the home is written while a manager runs in it")
						}
					})
					return nil
				})
			})
			w.expect(o, true, "")
			kept, _ := filepath.Glob(filepath.Join(w.home, "replaced", "keys.*"))
			if _, err := os.Stat(filepath.Join(w.home, "keys")); calls != 1 || err == nil || len(kept) != 1 {
				w.t.Errorf("got %d calls, the first run's keys in use: %t, and the copies %v; want 1, false and one copy",
					calls, err == nil, kept)
			}
		})
	}
}

func TestANodeThatStartsAfterARollbackIsNotTheOldNode(t *testing.T) {
	model(t, setup{Node: "fails"}, 0, func(w *world) {
		w.expect(w.attach(fault{}), false, onlyOldNodeSigns)
		var testnet *fakeProcess
		w.do(func() {
			w.Node = ""
			testnet = w.spawn(&fakeProcess{data: "/testnet", settings: w.old().settings, stuckAt: 1}, 0)
		})
		w.expect(w.attach(fault{}), true, "")
		w.do(func() {
			if !testnet.end.IsZero() {
				w.violate("the other chain's node was stopped")
			}
		})
	})
}

func TestTheQuestionSaysWhatComesBack(t *testing.T) {
	model(t, setup{Role: "paused"}, 0, func(w *world) {
		w.expect(w.attach(fault{}), true, "")
		w.do(func() { w.key = "KEY3" })
		w.editOldConfig("producer-name", "chain-state-db-size-mb = 1024\nproducer-name")
		got, err := w.planDetach()
		for _, want := range []string{
			"returns paused", "the chain requires KEY3", "only the old node has chain-state-db-size-mb = 1024",
		} {
			if err != nil || !strings.Contains(got, want) {
				w.t.Errorf("got %v and this question, want %q:\n%s", err, want, got)
			}
		}
	})
}

func TestDifferencesShowNoSecret(t *testing.T) {
	old, err := nodeargs.ParseINI(`p2p-peer-address = a:1
p2p-peer-address = b:1
chain-state-db-size-mb = 1024
signature-provider = PUB_BLS_old=KEY:hush
peer-private-key = ["PUB","hush"]
my-plugin-token = hush
plugin = eosio::chain_api_plugin
`)
	must(t, err)
	running, err := nodeargs.ParseINI(`p2p-peer-address = b:1
p2p-peer-address = c:1
chain-state-db-size-mb = 1024
signature-provider = PUB_BLS_new=KEY:hush
my-plugin-token = hush2
plugin = eosio::net_api_plugin
plugin = eosio::state_history_plugin
`)
	must(t, err)
	want := []string{
		"my-plugin-token, whose value may be secret",
		"the old node has p2p-peer-address = a:1 instead of c:1",
		"peer-private-key, whose value may be secret",
		"the old node lacks plugin = eosio::state_history_plugin",
		"the old node lacks the finalizer key PUB_BLS_new",
	}
	if got := differences(oldSetup{settings: old}, running); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheOldSetupIncludesItsStartLine(t *testing.T) {
	m := newMachine(t, "")
	m.write("bp.env", m.concrete("NAME=mybp\nPUBLIC=K1\nPEERS=\"a:1 b:2\"\n"))
	m.write("start.sh", `. ./bp.env; nodeos --producer-name $NAME --signature-provider $PUBLIC=KEY:$PRIVATE --p2p-peer-address=c:3`)
	r := &Record{
		Dir: m.dir, Config: m.dir + "/etc/config.ini", Owner: Owner{Start: "sh ./start.sh"}, Accounts: []string{"mybp", "gone"},
	}
	setup, err := m.system.readOldSetup(t.Context(), r)
	must(t, err)
	m.contains(fmt.Sprint(setup.accounts, setup.keys, setup.peers), "[mybp] [K1] [a:1 b:2 c:3]")
}

func TestAProviderWithoutItsPrivateKeyIsRefused(t *testing.T) {
	m := newMachine(t, "")
	for provider, works := range map[string]bool{
		"K1=KEY:SECRET": true, "K1=KEY:": false, "K1=KEY:removed": false, "K1=KEY:OTHER": false,
		"K1=KEOSD:http://127.0.0.1:PORT/v1/wallet/sign_digest": true,
		"K2=KEOSD:http://127.0.0.1:PORT/v1/wallet/sign_digest": false,
	} {
		setup := oldSetup{settings: []nodeargs.Setting{{Key: "signature-provider", Value: m.concrete(provider)}}}
		err := setup.checkProviders(t.Context(), &Record{}, func(string) bool { return true })
		if (err == nil) != works {
			t.Errorf("%s: got %v, want it to work: %t", provider, err, works)
		}
		m.contains(fmt.Sprint(err), "!SECRET", "!OTHER")
	}
}

func TestAResumedAttachUsesItsNewCommands(t *testing.T) {
	r := &Record{Owner: Owner{Start: "start", Stop: "typo"}}
	must(t, r.Update(Options{}), r.Update(Options{StartCommand: "start", StopCommand: "stop"}))
	if r.Owner.Stop != "stop" {
		t.Errorf("got the stop command %q, want the new one", r.Owner.Stop)
	}
	if err := r.Update(Options{ManagerStart: "a", ManagerStop: "b"}); err == nil {
		t.Error("got no error for commands in place of an installed unit")
	}
}

func TestAKilledDetachOfTheOnlyProducerIsFinished(t *testing.T) {
	for at, more := 1, true; more; at++ {
		model(t, setup{Producers: 1}, 0, func(w *world) {
			w.expect(w.attach(fault{}), true, "")
			more = w.detach(fault{"kill", at}).killed
			time.Sleep(5 * time.Second)
			if w.recordedStep() == Returning {
				w.expect(w.detach(fault{}), true, "the old node produces")
			}
		})
	}
}

func TestDetachAfterAKilledAttachLeavesAnotherChainsClusterAlone(t *testing.T) {
	model(t, setup{Role: "spare"}, 0, func(w *world) {
		var p *Plan
		w.do(func() { p, w.chainID = w.plan(), "73e4385a" })
		p.record.Produced = true
		w.attachWith(fault{"kill", 5}, p) // its manager has been started
		time.Sleep(5 * time.Second)
		r, err := ReadRecord(w.home)
		w.must(err)
		o := w.command("detach", fault{"start", 1}, r, func(ctx context.Context, s *Steps) (string, error) {
			if state, err := s.Cluster.State(ctx); err != nil || !state.Voter {
				w.t.Errorf("got %v and a vote: %t, want a manager that has joined", err, state.Voter)
			}
			return s.Detach(ctx, r, false)
		})
		w.expect(o, true, "is left as it is")
		w.do(func() {
			if w.yieldedAt != 0 || w.member {
				w.violate("got a yield: %t, and a membership: %t; want neither", w.yieldedAt != 0, w.member)
			}
		})
	})
}

func TestAKilledDetachGoesBackIfTheOldNodeCannotStart(t *testing.T) {
	for _, s := range []setup{{}, {Fewer: 2}} {
		tried := 0
		for at, more := 1, true; more; at++ {
			model(t, s, 0, func(w *world) {
				w.expect(w.attach(fault{}), true, "")
				more = w.detach(fault{"kill", at}).killed
				time.Sleep(5 * time.Second)
				var isOutage bool
				w.do(func() {
					isOutage = more && len(w.signers()) == 0 && w.old() == nil
					w.uninstalled = true
				})
				if !isOutage {
					return
				}
				tried++
				if _, err := w.planDetach(); err != nil {
					w.t.Errorf("killed at step %d: got %v before the question, want the command to go on", at, err)
				}
				w.expect(w.detach(fault{}), false, onlyClusterSigns)
			})
		}
		if tried == 0 {
			t.Error("got no kill that left nobody signing")
		}
	}
}

func TestTheQuestionDoesNotPromiseAPauseThatIsNotDecided(t *testing.T) {
	model(t, setup{Role: "spare"}, 0, func(w *world) {
		w.expect(w.attach(fault{}), true, "")
		w.do(func() { w.managerEnd = time.Now() })
		time.Sleep(5 * time.Second)
		got, err := w.planDetach()
		if err != nil || !strings.Contains(got, "the cluster yields to it") || strings.Contains(got, "returns paused") {
			w.t.Errorf("got %v and this question, want it to say that the old node may take over:\n%s", err, got)
		}
	})
}

func TestTheOldSetupIncludesWhatItsStartCommandStarts(t *testing.T) {
	const args = "--producer-name mybp --signature-provider K1=KEY:SECRET --p2p-peer-address c:3"
	const mounted = `"Mounts":[{"Type":"bind","Source":"DIR/scripts","Destination":"/opt/bp"}]`
	for name, c := range map[string]struct {
		owner           Owner
		command, answer string
	}{
		"a user's unit": {
			Owner{Start: "systemctl --user --machine=bp@ start nodeos.service"},
			"systemctl --user --machine=bp@ show", "ExecStart={ argv[]=/usr/bin/nodeos " + args + " }",
		},
		"a container": {Owner{Start: "podman start bp"}, "podman inspect", `[{"Args":["-c","nodeos ` + args + `"]}]`},
		"a script that a container mounts": {
			Owner{Engine: "docker", Container: "1"}, "docker inspect", `[{"Path":"/opt/bp/start.sh",` + mounted + `}]`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, "")
			m.write("scripts/start.sh", m.concrete("exec nodeos "+args))
			m.answers[c.command] = m.concrete(c.answer)
			r := &Record{Config: m.dir + "/etc/config.ini", Owner: c.owner, Manager: Manager{UID: os.Geteuid()}}
			setup, err := m.system.readOldSetup(t.Context(), r)
			must(t, err)
			m.contains(fmt.Sprint(setup.accounts, slices.Compact(setup.keys), setup.peers), "[mybp] [K1] [c:3]")
		})
	}
}

func TestOnlyTheKeosdOfARequiredKeyMatters(t *testing.T) {
	m := newMachine(t, producerINI+"signature-provider = K2=KEOSD:http://127.0.0.1:PORT/v1/wallet/sign_digest\n")
	r := &Record{Config: m.dir + "/etc/config.ini", Produced: true}
	for key, want := range map[string]string{m.key(0): "", m.key(1): "its keosd does not have"} {
		setup, err := m.system.readOldSetup(t.Context(), r)
		must(t, err)
		now := &survey{setup: setup, schedules: &nodeapi.Schedules{}}
		now.schedules.Active.Producers = []nodeapi.Producer{{Name: "mybp", Threshold: 1, Keys: []string{key}}}
		s := &Steps{System: m.system, Say: t.Logf}
		wantRefusal(t, m.symbolic(key), s.newMove(r, "detach").checkKeys(t.Context(), now), want)
	}
}

func TestTheHostDoesNotJudgeTheAddressesOfAContainerThatACommandStarts(t *testing.T) {
	m := newMachine(t, "")
	r := &Record{Data: m.dir + "/data", Owner: Owner{Start: "podman start bp"}, Manager: Manager{UID: os.Geteuid()}}
	wantRefusal(t, "its keosd", r.checkKeosd(t.Context(), "unix://"+m.dir+"/inside.sock", m.key(0)), "")
	if !(&Steps{System: m.system}).newMove(r, "detach").keepsP2PPort(oldSetup{}) {
		t.Error("got a lost p2p port, want the published one to count as kept")
	}
}

// leaselessCluster has three members, none of which holds the lease.
type leaselessCluster struct{ Cluster }

func (leaselessCluster) State(context.Context) (State, error) {
	return State{Members: 3, Lease: &Lease{}}, nil
}

func TestTheQuestionOfKeepProductionSaysThatNobodyHoldsTheLease(t *testing.T) {
	m := newMachine(t, "")
	s := &Steps{System: m.system, Cluster: leaselessCluster{}, Say: t.Logf}
	lines, err := s.PlanDetach(t.Context(), &Record{Step: Attached, Produced: true}, true)
	must(t, err)
	m.contains(strings.Join(lines, "\n"), "no member holds the lease")
}
