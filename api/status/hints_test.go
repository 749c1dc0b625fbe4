package status

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// safeHints says why each command that an alert offers cannot sign twice, lose data or stop production. If a new one
// can in some state, withhold it there: see makeHintsSafe.
var safeHints = map[string]string{ // a pattern of the whole command, by reason
	"it only reads": `roundtable (status|lease|members( add --help)?|raft --all|round|doctor|config check|` +
		`config get overlay|history( --kind \w+)?|logs MEMBER --level error|cluster-version|operations %\w|` +
		`(backup|job|token) list|(backup|job|plan) show %s|job (logs|items) %s|reader status)`,
	"it touches no node and no lease": `roundtable (notify test|backup check|certificate renew|members promote %s)|` +
		`cleos push action eosio regfinkey .*`,
	"the cluster refuses or asks if no other node can cover": `roundtable (rollout( --wait)?|plan run %s|` +
		`restart (%s|--rolling) --wait|backup verify |backup create --kind %s --repository %s --wait)`,
	"it says what it replaces, and asks": `roundtable (backup restore (latest|--snapshot FILE) --member %s --wait|` +
		`cluster-version finalize)`,
	"it is no hint, and follows its condition in a text": `roundtable (home export \| ssh %s roundtable home import|` +
		`backup rm %s|recover|config set slots=%d)`,
	"it is refused until the operator has stopped the manager": `roundtable recover --lost %s`,
	"it is refused until the operator has filled it in":        `roundtable config set chain_id=ID`,
	"it is offered only while nobody can sign":                 `timedatectl set-ntp true|roundtable leader transfer`,
	"it keeps the other lines, or changes nothing": `old=\$\(roundtable config get overlay\) && .*|` +
		`roundtable config set --overlay - --wait`,
	"makeHintsSafe withholds it where it could do harm": `roundtable (takeover|handoff --when now --wait ?|reload|` +
		`maintenance off( --member %s)?|upgrade %s( --members %s)? --yes --wait)`,
}

func TestEveryHintIsKnownToBeSafe(t *testing.T) {
	hints := hintsInSource(t)
	for _, a := range alert.Types() {
		hints[a.Hint] = "the alert " + a.Code
	}
	delete(hints, "")
	delete(hints, "%s")
	for reason, pattern := range safeHints {
		before := len(hints)
		for hint := range hints {
			if regexp.MustCompile("^(" + pattern + ")$").MatchString(hint) {
				delete(hints, hint)
			}
		}
		if len(hints) == before {
			t.Errorf("got no hint that is safe because %s, want at least one", reason)
		}
	}
	for hint, where := range hints {
		t.Errorf("%s: got the hint %q, want one that safeHints has a reason for", where, hint)
	}
}

var beginsWithCommand = regexp.MustCompile(`^(\w+=)?\W*(roundtable|cleos|curl|systemctl|timedatectl) [a-z-]`)

// hintsInSource returns the formats that rules pass to Draft.Hint, and the commands in the files that supply the rest.
func hintsInSource(t *testing.T) map[string]string {
	hints := map[string]string{}
	add := func(file string, n ast.Node, always bool) {
		if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.STRING {
			if text, _ := strconv.Unquote(l.Value); always || beginsWithCommand.MatchString(text) {
				hints[text] = file
			}
		}
	}
	for _, folder := range []string{"api", "backup", "cluster", "cmd/roundtable/observe", "jobs", "manager", "node"} {
		err := filepath.WalkDir("../../"+folder, func(file string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
				return err
			}
			parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			supplies := strings.Contains(file, "/status/rules") || strings.HasSuffix(file, "/control/lease.go") ||
				strings.HasSuffix(file, "/control/lease_vacancy_reason.go")
			ast.Inspect(parsed, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 {
					if method, ok := call.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "Hint" {
						add(file, call.Args[0], true)
					}
				} else if supplies {
					add(file, n, false)
				}
				return true
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return hints
}

func TestTakeoverIsNotOfferedWhileAnotherNodeRuns(t *testing.T) {
	states := map[string]func(*fixture){
		"a new cluster": func(f *fixture) {
			f.State.Lease = fsm.Lease{}
			f.apply(fsm.Yield{From: slotNow - 60})
		},
		"a yield to a node that missed our window": func(f *fixture) {
			f.State.Lease.First, f.State.Lease.Last, f.State.Lease.Released = slotNow-80, slotNow-61, true
			f.apply(fsm.Yield{From: slotNow - 60}, window(slotNow.WindowFirst()-12, 12))
		},
		"a vacant lease": func(f *fixture) {
			f.lead("b")
			f.State.Lease.Last = slotNow - 10
			f.report(func(r *health.Report) { r.Unsure = "it is behind" }, nodes...)
		},
	}
	signs := map[string]func(*fixture){
		"nothing": func(*fixture) {},
		"a block": func(f *fixture) { f.signsOutside(3) },
		"a vote":  func(f *fixture) { f.votesOutside(3) },
		"doubled": func(f *fixture) { f.report(func(r *health.Report) { r.Doubled = 2 }, "c") },
	}
	for state, enter := range states {
		for sign, show := range signs {
			f := newFixture(t)
			enter(f)
			show(f)
			if got, want := f.offers("roundtable takeover"), sign == "nothing"; got != want {
				t.Errorf("%s, %s: takeover is offered: got %v, want %v: %+v", state, sign, got, want, f.alerts())
			}
		}
	}
	f := newFixture(t)
	f.apply(fsm.Yield{From: slotNow + 10})
	if f.offers("roundtable takeover") {
		t.Errorf("before the other node's first window: got %+v, want no takeover", f.alerts())
	}
}

func TestAClusterThatIsBehindCannotTellWhetherAnotherNodeRuns(t *testing.T) {
	f := newFixture(t)
	before := f.otherNode().Blind
	f.report(func(r *health.Report) { r.Unsure = "it is behind" }, nodes...)
	if after := f.otherNode().Blind; before || !after {
		t.Errorf("blind in sync and behind: got %t and %t, want false and true", before, after)
	}
}

func (f *fixture) offers(command string) bool {
	return slices.ContainsFunc(f.alerts(), func(a wire.Alert) bool { return a.Hint == command })
}

func offering(command string) Rule {
	return Rule{Check: func(_ *Snapshot, alerts *Alerts) { alerts.Add("test", "a problem").Hint("%s", command) }}
}

func TestNoHintOpensAGateAfterASlotWasSignedTwice(t *testing.T) {
	for _, command := range []string{
		"roundtable takeover", "roundtable handoff --when now --wait", "roundtable reload", "roundtable maintenance off",
	} {
		f := newFixture(t, offering(command))
		before := f.offers(command)
		if f.Doubled = 1; !before || f.offers(command) {
			t.Errorf("%s is offered before and after: got %v and %v, want true and false", command, before, f.offers(command))
		}
	}
}

func TestNoHintAcceptsDowntime(t *testing.T) {
	const command = "roundtable upgrade v1.2.2 --yes --wait"
	f := newFixture(t, offering(command))
	if got := f.alert("test", "").Hint; got != command {
		t.Errorf("with standbys: got %q, want %q", got, command)
	}
	f.remove("b", "c")
	if got, want := f.alert("test", "").Hint, "roundtable upgrade v1.2.2 --wait"; got != want {
		t.Errorf("with one node: got %q, want %q", got, want)
	}
}

func TestTheHintForAFullStateKeepsTheOverlay(t *testing.T) {
	d := &Draft{}
	adviseStateSize(d, 16384, 0, nil)
	for get, want := range map[string]string{
		"printf 'a = 1\\nchain-state-db-size-mb = 16384\\n'": "a = 1\nchain-state-db-size-mb = 20480\n",
		"return 3": "", // no member answers
	} {
		shell := exec.Command("sh", "-c", `roundtable() { if [ "$2" = get ]; then `+get+"; else cat; fi; }; "+d.alert.Hint)
		shell.Stderr = os.Stderr
		if got, _ := shell.Output(); string(got) != want {
			t.Errorf("if reading the overlay does %q: got the overlay %q, want %q", get, got, want)
		}
	}
}
