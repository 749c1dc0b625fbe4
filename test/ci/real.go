package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"

	"roundtable/internal/child"
)

const (
	realSuite      = "real"
	sizeSuite      = "size"
	nodeosVariable = "ROUNDTABLE_TEST_NODEOS"
	noNodeos       = "a run without a real nodeos proves no release: use .ci/full real --nodeos PATH"
)

func (o *options) addNodeos(name string) error {
	path, err := exec.LookPath(name)
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err == nil && !slices.Contains(o.nodeos, path) {
		o.nodeos = append(o.nodeos, path)
	}
	return err
}

// forEachNodeos repeats the steps of the suite real for each program, and drops them if there is none. Each program is
// upgraded to the next one, and the last to itself. The suite size takes only the last.
func forEachNodeos(steps []plannedStep, programs []string) (all []plannedStep) {
	for _, p := range steps {
		switch {
		case p.suite == realSuite:
			all = append(all, withNodeos(p, programs)...)
		case p.suite == sizeSuite && len(programs) > 0:
			all = append(all, withNodeos(p, programs[len(programs)-1:])...)
		default:
			all = append(all, p)
		}
	}
	return all
}

// withNodeos returns a copy of a step for each program.
func withNodeos(p plannedStep, programs []string) (all []plannedStep) {
	var checksums child.Checksums
	for i, path := range programs {
		next, own := programs[min(i+1, len(programs)-1)], p
		own.variant = path
		own.env = append(slices.Clone(p.env), nodeosVariable+"="+path, nodeosVariable+"_NEXT="+next,
			// A replaced program voids the passes on record.
			fmt.Sprintf("%s_CHECKSUMS=%s %s", nodeosVariable, checksums.Of(path), checksums.Of(next)))
		all = append(all, own)
	}
	return all
}
