package kit

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// waits has each function wait up to 5 s until seconds returns want.
var waits = map[string]func(t TB, seconds func() int, want int){
	"Await": func(t TB, seconds func() int, want int) {
		Await(t, 5*time.Second, "the clock", func() error {
			if seconds() != want {
				return fmt.Errorf("last observed: %d", seconds())
			}
			return nil
		})
	},
	"AwaitValue": func(t TB, seconds func() int, want int) {
		AwaitValue(t, 5*time.Second, "the clock", seconds, func(n int) bool { return n == want })
	},
	"AwaitEqual": func(t TB, seconds func() int, want int) { AwaitEqual(t, 5*time.Second, "the clock", seconds, want) },
	"AwaitWatched": func(t TB, seconds func() int, want int) {
		AwaitWatched(t, 5*time.Second, "the clock", func() (int, <-chan struct{}) {
			changed := make(chan struct{})
			time.AfterFunc(time.Second, func() { close(changed) })
			return seconds(), changed
		}, func(n int) bool { return n == want })
	},
}

func TestWaits(t *testing.T) {
	for name, wait := range waits {
		for _, c := range []struct {
			want, ends int
			failure    string
		}{{0, 0, ""}, {2, 2, ""}, {5, 5, ""}, {6, 5, "last observed: 5"}} {
			synctest.Test(t, func(t *testing.T) {
				began, r := time.Now(), &recorder{}
				seconds := func() int { return int(time.Since(began) / time.Second) }
				wait(r, seconds, c.want)
				if seconds() != c.ends || (r.failure == "") != (c.failure == "") || !strings.HasSuffix(r.failure, c.failure) {
					t.Errorf("%s for second %d ended in second %d with %q", name, c.want, seconds(), r.failure)
				}
			})
		}
	}
}

func TestASlowCheckDoesNotUseUpTheLastOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checks := 0
		AwaitTrue(t, time.Second, "the second check", func() bool {
			time.Sleep(time.Minute)
			checks++
			return checks == 2
		})
	})
}

func TestWaitWrapsTheLastError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		down := errors.New("down")
		err := WaitFor(time.Second, "the server", func() error { return down })
		if !errors.Is(err, down) || err.Error() != "timed out after 1s waiting for: the server: down" {
			t.Error(err)
		}
	})
}
