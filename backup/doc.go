// Package backup implements backup repositories: it writes, verifies, restores and deletes the backups of a node.
//
// A file is split into segments at fixed offsets (segment.go), and a chain snapshot by its content (cut.go). A segment
// that no earlier backup has is compressed and added to a pack, an object of about 16 MiB (pack.go). Tables map each
// segment of each file to its pack (entry.go, table.go), and a backup's manifest lists its files, tables and packs
// (manifest.go). The manifest is written last: first as pending/<id>, then as manifests/<id> once the backup has been
// read back. Objects are immutable, so a writer or sweeper that resumes after being frozen does no harm: each backup
// writes packs under its own ID, and refers to other packs only through the manifests of finished backups.
// docs/reference/backup-format.md specifies the format byte by byte. A "base" is an earlier backup whose segments a new
// one reuses. Numbered facts, such as "fact 18", are in docs/design/nodeos.md.
//
// The package starts no processes and knows nothing about store locations; its subpackages handle both. Read backup.go
// first, then check.go, restore.go and sweep.go. age_key.go generates the keys that encrypt backups.
package backup
