// Package episodes plays an operator's commands and faults at the same time against real clusters, and checks that each
// cluster heals by itself. docs/contributing.md describes how to run, replay and shrink episodes.
//
// The files power_* cut the power of clusters at random moments of their work, so that their hosts lose the page cache.
// Each member must return by itself, and all that was reported as done must be there.
package episodes
