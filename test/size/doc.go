// Package size tests a real nodeos with a large state and a pruned block log: that it comes back, how fast, and that
// the manual's recipe frees disk space. Begin with cluster_test.go.
package size
