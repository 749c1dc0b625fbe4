package local

import (
	"os"
	"testing"
	"time"

	"roundtable/node/nodelog"
)

func TestARebuildShowsTheProgressThatNodeosLogs(t *testing.T) {
	const prefix, unknown = "info  2025-01-01T00:00:05.000 nodeos    controller.cpp:2514           ", "0 B processed in 1m0s"
	began := time.Now()
	for _, c := range []struct {
		line string
		at   time.Duration
		want string
	}{
		{"operator()           ] Snapshot initialization 37% complete", time.Second, "37 % of the snapshot loaded after 1m0s"},
		{"startup              ] Snapshot loaded, head: 7 : 00000007", time.Second, "100 % of the snapshot loaded after 1m0s"},
		{"replay_block_log     ] 500 of 796", time.Second, "296 blocks left to replay after 1m0s"},
		{"operator()           ] Snapshot initialization 37% complete", -time.Second, unknown}, // of an earlier start
		{"operator()           ] Snapshot initialization has failed", time.Second, unknown},
		{"replay_block_log     ] quitting from replay_block_log because of shutdown", time.Second, unknown},
	} {
		var logged work
		p := nodelog.NewPipeline(nodelog.PipelineConfig{OnEvent: func(e nodelog.Event) {
			if text := rebuildProgress(e); text != "" {
				logged = work{began.Add(c.at), text}
			}
		}})
		p.Line("stderr", []byte(prefix+c.line))
		p.Close()
		m := workMeter{since: began}
		if got, _ := m.measureProcess(os.Getpid(), time.Minute, logged); got != c.want {
			t.Errorf("%q at %s: got %q, want %q", c.line, c.at, got, c.want)
		}
	}
}
