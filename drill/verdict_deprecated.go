package drill

import "roundtable/drill/replay"

// EpochSpan is replay.Epoch.
//
// Deprecated: use replay.Epoch.
type EpochSpan = replay.Epoch

// Replay is replay.Result.
//
// Deprecated: use replay.Result.
type Replay = replay.Result

// ReplayLogs is replay.Logs.
//
// Deprecated: use replay.Logs.
func ReplayLogs(dirs []string) (Replay, error) { return replay.Logs(dirs) }
