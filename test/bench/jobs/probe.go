package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
)

const probeCommand = "probe"

// probe is the jobs' program. It notes when its firing was due and when its main function began, so the delay includes
// the launcher and the start of a Go program.
func probe(started time.Time, dir string) error {
	var work wire.Work
	if err := json.NewDecoder(os.Stdin).Decode(&work); err != nil {
		return err
	}
	due, err := time.Parse(time.RFC3339, work.Due)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(dir, work.Job), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, due.UnixMicro(), started.UnixMicro())
	return errors.Join(err, f.Close(), json.NewEncoder(os.Stdout).Encode(wire.WorkReport{Final: true}))
}

// starts is the folder with the probes' notes.
func (b *bench) starts() string { return filepath.Join(b.Dir, "starts") }

// delays returns the sorted delays of the programs that were due in a period.
func (b *bench) delays(from, to time.Time) (list []time.Duration, err error) {
	files, err := os.ReadDir(b.starts())
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(b.starts(), file.Name()))
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(text)) {
			var due, started int64
			if !strings.HasSuffix(line, "\n") { // it is being written
				break
			}
			if _, err := fmt.Sscan(line, &due, &started); err != nil {
				return nil, fmt.Errorf("%s: %w", file.Name(), err)
			}
			if from.UnixMicro() <= due && due < to.UnixMicro() {
				list = append(list, time.Duration(started-due)*time.Microsecond)
			}
		}
	}
	slices.Sort(list)
	return list, nil
}
