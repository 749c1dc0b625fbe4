package manager

import "roundtable/manager/nodeupdate"

// LayOut is nodeupdate.LayOut.
//
// Deprecated: use nodeupdate.LayOut.
func LayOut(home string) error { return nodeupdate.LayOut(home) }
