package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/api/wire"
)

// probe is the jobs' program, for bash 5. It appends its start time and its request to a file in the folder $0. A Go
// program would add its own start to every figure.
const probe = `started=$EPOCHREALTIME; read -r request; echo "$started $request" >>"$0/$1"`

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
			if !strings.HasSuffix(line, "\n") { // it is being written
				break
			}
			due, started, err := parseNote(line)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", file.Name(), err)
			}
			if !due.Before(from) && due.Before(to) {
				list = append(list, started.Sub(due))
			}
		}
	}
	slices.Sort(list)
	return list, nil
}

func parseNote(line string) (due, started time.Time, err error) {
	stamp, request, _ := strings.Cut(line, " ")
	seconds, err := strconv.ParseFloat(stamp, 64)
	if err != nil {
		return due, started, err
	}
	var work wire.Work
	if err := json.Unmarshal([]byte(request), &work); err != nil {
		return due, started, err
	}
	due, err = time.Parse(time.RFC3339, work.Due)
	return due, time.UnixMicro(int64(seconds * 1e6)), err
}
