package netutil

import (
	"context"
	"fmt"
	"net/http/httptrace"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// TestInTurn has three members that never answer, and compares how long each is waited for.
func TestInTurn(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		limits   AskLimits
		deadline time.Duration
		connects int // the member that accepts a connection
		want     []time.Duration
	}{
		"each has its own time":      {AskLimits{Each: 5 * s}, time.Hour, 1, []time.Duration{5 * s, 5 * s, 5 * s}},
		"a deadline is shared":       {AskLimits{Each: 5 * s}, 9 * s, 1, []time.Duration{3 * s, 3 * s, 3 * s}},
		"one that has it may finish": {AskLimits{Each: s, Connected: 9 * s}, 12 * s, 2, []time.Duration{s, 9 * s, s}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
				defer cancel()
				var got []time.Duration
				for turn, member := range AskInTurn(ctx, []int{1, 2, 3}, c.limits) {
					began := time.Now()
					if trace := httptrace.ContextClientTrace(turn); trace != nil && member == c.connects {
						trace.GotConn(httptrace.GotConnInfo{})
					}
					<-turn.Done()
					got = append(got, time.Since(began))
				}
				if !slices.Equal(got, c.want) {
					t.Errorf("got %v, want %v", got, c.want)
				}
			})
		})
	}
}

// TestRace: a member is the time that it takes to answer.
func TestRace(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		members []time.Duration
		delay   time.Duration
		want    string // when the answers arrive
	}{
		"nobody":                     {nil, s, "[]"},
		"all at once":                {[]time.Duration{3 * s, s, 2 * s}, 0, "[1s 2s 3s]"},
		"an answer starts the next":  {[]time.Duration{s, s}, 5 * s, "[1s 2s]"},
		"a slow one is still heard":  {[]time.Duration{9 * s, s}, 2 * s, "[3s 9s]"},
		"a silent one is passed by":  {[]time.Duration{time.Hour, s}, 2 * s, "[3s]"},
		"two silent ones are passed": {[]time.Duration{time.Hour, time.Hour, s}, 2 * s, "[5s]"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				answer := func(ctx context.Context, takes time.Duration) bool {
					select {
					case <-time.After(takes):
						return true
					case <-ctx.Done():
						return false
					}
				}
				began := time.Now()
				var got []time.Duration
				race := AskRace[time.Duration, bool]{Members: c.members, Delay: c.delay, Ask: answer}
				for answered := range race.Answers(ctx) {
					if answered {
						got = append(got, time.Since(began))
					}
				}
				if fmt.Sprint(got) != c.want {
					t.Errorf("got answers at %v, want %s", got, c.want)
				}
			})
		})
	}
}
