package standin

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"golang.org/x/sys/unix"
)

// mapMode returns database-map-mode. Every mode except "mapped" keeps changes in memory and writes the state on
// shutdown.
func (n *Node) mapMode() string { return n.opts.get("database-map-mode") }

// preload prints chainbase's startup lines for the current map mode.
func (n *Node) preload() {
	switch mode := n.mapMode(); mode {
	case "heap", "locked":
		n.log.raw("CHAINBASE: Preloading \"state\" database file, this could take a moment...\nCHAINBASE: Preloading \"state\" database file, complete.\n")
		if mode == "locked" {
			n.log.raw("CHAINBASE: Database \"state\" has been successfully locked in memory\n")
		}
	case "mapped_private":
		n.log.raw("CHAINBASE: Detect Soft-Dirty pagemap support: Not supported\n")
	}
}

// writeState imitates saving the state, which lasts for --sim-slow-stop and ignores signals. It logs its progress each
// second, except in mode "mapped", which waits for the disk silently.
func (n *Node) writeState() {
	takes := cmp.Or(n.opts.duration("sim-slow-stop"), n.opts.profile().Stop)
	if n.mapMode() == "mapped" {
		simulateWork(takes, nil)
		return
	}
	const writing = "CHAINBASE: Writing \"state\" database file, "
	n.log.raw(writing + "this could take a moment...\n")
	for begun := time.Now(); ; {
		left := takes - time.Since(begun)
		simulateWork(min(left, time.Second), nil)
		if left <= time.Second {
			break
		}
		n.log.raw(fmt.Sprintf("%s%d%% complete...\n", writing, 100*time.Since(begun)/takes))
	}
	n.log.raw(writing + "complete.\n")
}

// loadRows imitates loading a snapshot for as long as --sim-profile specifies, and logs its progress (fact 73).
func (n *Node) loadRows() {
	const every = 5 * time.Second
	takes := n.opts.profile().Load
	for done := time.Duration(0); done < takes; done += every {
		if done > 0 {
			n.logInfo(site{"controller.cpp", 2514, "operator()"}, "Snapshot initialization %d%% complete", 100*done/takes)
		}
		simulateWork(min(takes-done, every), n.term)
	}
}

// simulateWork touches fresh memory for d or until stop closes, as nodeos does when it builds an index or copies its
// state.
func simulateWork(d time.Duration, stop <-chan struct{}) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		if b, err := unix.Mmap(-1, 0, 1<<20, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE); err == nil {
			for i := 0; i < len(b); i += pageSize {
				b[i] = 1
			}
			_ = unix.Munmap(b)
		}
		select {
		case <-stop:
			return
		case <-time.After(min(50*time.Millisecond, time.Until(end))):
		}
	}
}

// slowWriter delays writes by perMiB for each mebibyte.
type slowWriter struct {
	io.Writer
	perMiB time.Duration
}

func (w slowWriter) Write(p []byte) (int, error) {
	stall(w.perMiB * time.Duration(len(p)) >> 20)
	return w.Writer.Write(p)
}
