// Package nodelog reads the output of nodeos. Parse splits a line, ParseEvent finds what it reports, and a Pipeline
// does both for a running node, keeps the last lines and passes them to slog. A Pipeline never logs a private key.
//
// "Fact N" in comments refers to docs/design/nodeos.md.
package nodelog
