#!/usr/bin/env bash
# Regenerates the Go code from the .proto files. Needs Debian's protobuf-compiler and libprotobuf-dev.
set -euo pipefail
cd "$(dirname "$0")"
plugin=$(mktemp)
trap 'rm -f "$plugin"' EXIT
go build -o "$plugin" google.golang.org/protobuf/cmd/protoc-gen-go
protoc --plugin=protoc-gen-go="$plugin" --go_out=. --go_opt=paths=source_relative ./*/*.proto
go run ./genfields >field/field.go
