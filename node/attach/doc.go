// Package attach moves a nodeos that runs without Roundtable into a cluster, and back. Look builds the Plan without
// changing anything. Steps executes or reverts the Plan. Record holds what Detach needs.
//
// Either the old node or the cluster can sign, and a "move" switches production from one side to the other. Begin with
// steps.go: it has the one list of steps, which attach (run.go) runs forward and detach (detach.go) backward. Both act on
// the observed state, not on an earlier run's intent, so either can follow a killed run. These rules hold:
//
//   - Every check (checks.go) runs before the question and again before the first stop, on the host as it is then. A
//     check that cannot tell has failed, unless nothing that works would be stopped.
//   - Nothing is stopped if the stop would also end something that matters (stopeffect.go), and no stop kills nodeos.
//   - After a failure, a move reverses only the steps that it, or the run that it resumes, has begun.
//   - The cluster takes over only when the old node has stopped signing (see takeOverEarly) and its config.ini has been
//     replaced by one that nodeos refuses, so that no unit, timer or script can start it again.
//   - An old node that can sign is started only after the cluster has yielded.
//   - An operator's command is judged by the processes, data directory usage and blocks seen, never by its exit status.
//   - A move succeeds when the new side is seen to sign a block, or its node is ready and our next window is far off.
//     A node is ready only once its head has advanced.
package attach
