package client

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
)

func TestWait(t *testing.T) {
	state := func(outcome string) handler {
		return reply(200, fmt.Sprintf(`{"id":"7","kind":"handoff","outcome":%q,"reason":"why"}`, outcome))
	}
	running, done, missing := state("running"), state("done"), reject(404, "operation")
	for name, tc := range map[string]struct {
		a, b   handler
		direct bool
		seen   string
		want   string
	}{
		"survives the loss of the only named server": {
			a: inTurn(running, hangUp), b: inTurn(reject(503, "starting"), missing, done), seen: "[running done]", want: "<nil>",
		},
		"failed": {
			a: state("failed"), seen: "[failed]", want: ErrOperationFailed.Error() + ": handoff 7 failed: why",
		},
		"unknown id":       {a: missing, seen: "[]", want: "404operation"},
		"cluster is down":  {a: inTurn(running, hangUp), b: hangUp, seen: "[running]", want: "deadline"},
		"direct, one loss": {a: inTurn(running, hangUp, done), b: done, direct: true, seen: "[running]", want: "unreachable"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := Config{Servers: []string{"https://a"}, Direct: tc.direct}
				c, _ := connect(t, cfg, member(`[{"id":"m2","api":"https://b"}]`, tc.a), tc.b)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				var seen []string
				op, err := c.Wait(ctx, "7", func(op wire.Operation) { seen = append(seen, string(op.Outcome)) })
				if classify(err) != tc.want || fmt.Sprint(seen) != tc.seen || (op.ID == "7") != (seen != nil) {
					t.Errorf("saw %v, returned %q, %v", seen, op.ID, err)
				}
				if _, ok := errors.AsType[*UnreachableError](err); tc.want == "deadline" && !ok {
					t.Errorf("%v lacks the last poll's error", err)
				}
			})
		})
	}
}
