// Package textutil parses and formats small values: durations that users write (duration.go), durations and sizes for
// display (format.go), lists in messages (short_list.go), CPU lists (cpu_list.go), checksum files (checksums.go), and
// JSON whose bytes must not change (stable_json.go). The files are independent of each other.
package textutil
