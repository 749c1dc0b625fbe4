package command

import (
	"encoding/base64"
	"strconv"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
)

const planted = "Planted4711"

func TestOutputReachesOnlyTheLog(t *testing.T) {
	for name, script := range map[string]string{
		"a trace":                     `set -x; KEY=$1; exit 52`,
		"stderr":                      `echo "curl -H 'Authorization: Basic $1' failed" >&2; exit 1`,
		"stdout":                      `echo "$1"; exit 1`,
		"a denial":                    `echo "$1: Permission denied" >&2; exit 1`,
		"a crash":                     `echo "panic: $1" >&2; echo "SIGSEGV: $1" >&2; exit 2`,
		"a signal":                    `echo "$1" >&2; kill -KILL $$`,
		"an unknown field":            `printf '{"%s":1}\n' "$1"; exit 1`,
		"a report with a wrong time":  `printf '{"items":[{"place":"p","expires":"%s"}]}\n' "$1"`,
		"a report with two endings":   `printf '{"final":true,"error":"%s"}\n' "$1"`,
		"a report with a wrong range": `printf '{"items":[{"place":"%s","from":2,"to":1}]}\n' "$1"`,
	} {
		for _, isRemoval := range []bool{false, true} {
			t.Run(name+", removal "+strconv.FormatBool(isRemoval), func(t *testing.T) {
				r := newRig(t)
				secret := base64.RawURLEncoding.EncodeToString([]byte("feeder:" + planted))
				if isRemoval {
					r.request.Remove = &wire.WorkItem{Place: "p"}
					r.command.Remove = []string{"sh", "-c", script, "sh", secret}
				}
				got := r.shell(t.Context(), script, secret)
				r.expectFailure(t, got, secret)
				expect(t, got, fsm.EndError, "; see job logs")
				if strings.Contains(got.Text, secret) {
					t.Errorf("got the reason %q, want it without the output", got.Text)
				}
			})
		}
	}
}

func TestTheLogIsUnchanged(t *testing.T) {
	r := newRig(t)
	r.command.Env = map[string]string{"PASSWORD": planted}
	const want = "+ LAST_KEY:7 " + planted + " https://bob:pw@prices.invalid/v1?pair=eosusd ***PASSWORD***\n"
	expect(t, r.shell(t.Context(), `printf %s "$1"`, want), fsm.EndFinal, "")
	if got := r.log.String(); got != want {
		t.Errorf("got the log %q, want %q", got, want)
	}
}

func TestAReportIsPassedOnUnchanged(t *testing.T) {
	r := newRig(t)
	r.command.Env = map[string]string{"API_KEY": planted, "PAIR": "eosusd"}
	const report = `{"state":"` + planted + `","items":[{"place":"db/` + planted + `"}],"error":"no price for eosusd"}`
	expect(t, r.run(t.Context(), "echo", report), fsm.EndError, "no price for eosusd")
	if got := r.reports[0]; string(got.State) != `"`+planted+`"` || got.Items[0].Place != "db/"+planted {
		t.Errorf("got the state %s and the items %+v", got.State, got.Items)
	}
}

func TestTheBodyOfAPEMKeyIsHidden(t *testing.T) {
	r := newRig(t)
	got := r.shell(t.Context(), `printf '%s\n' "$@" >&2; exit 1`,
		"-----BEGIN EC PRIVATE KEY-----", "MHcC"+planted, planted+"+/==", "-----END EC PRIVATE KEY-----", "failed")
	r.expectFailure(t, got, "failed")
	if log := r.log.String(); strings.Contains(log, planted) {
		t.Errorf("got %q, want it without the key", log)
	}
}

func TestAKeyThatIsCutOffIsNotLogged(t *testing.T) {
	const kept = len(testKey) - 2
	for name, c := range map[string]struct {
		before int // bytes before the key
		limit  uint64
	}{
		"by the output limit": {1024 - kept, 1024},
		"by the line limit":   {maxLineBytes - kept, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.command.Output = c.limit
			r.shell(t.Context(), `printf "%$1s%s\n" 'login ' "$2"`, strconv.Itoa(c.before), testKey)
			if got, want := strings.TrimSpace(r.log.String()), "login *** [cut]"; got != want {
				t.Errorf("got the log %q, want %q", got, want)
			}
		})
	}
}
