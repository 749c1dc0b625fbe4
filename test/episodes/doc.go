// Package episodes plays an operator's commands and faults at the same time against real clusters, and checks that each
// cluster heals by itself. docs/contributing.md describes how to run, replay and shrink episodes.
package episodes
