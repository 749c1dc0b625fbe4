// Package download fetches files that may be as large as a chain's data, and small HTTP documents that describe them.
//
// A download resumes after a lost connection, and after a process restart if a checksum is known. Redirects from https
// to http are refused, and credentials are never sent to another host. A file with a wrong checksum is deleted before
// anybody can use it. Messages never show a token, or the user, password or query of a URL.
//
// Read file.go first.
package download
