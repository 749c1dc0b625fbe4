package proc

// The arguments of ioprio_get(2) and ioprio_set(2), from linux/ioprio.h. Package unix does not define them. They are
// the same on every architecture.
const (
	IOPrioWhoProcess = 1
	IOPrioWhoGroup   = 2

	IOPrioClassRealtime   = 1
	IOPrioClassBestEffort = 2
	IOPrioClassIdle       = 3

	IOPrioClassShift = 13 // the priority level occupies the lower bits
)
