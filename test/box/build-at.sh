#!/usr/bin/env bash
# Builds the manager of each commit as DIR/at-COMMIT/roundtable, unless that exists. COMMIT is cut to seven digits.
# usage: build-at.sh DIR COMMIT...
set -euo pipefail
dir=$(realpath -m "$1")
cd "$(git rev-parse --show-toplevel)"
mkdir -p "$dir"
work=$(mktemp -d "$dir/.build.XXXXXX")
trap 'rm -rf "$work"' EXIT
for commit in "${@:2}"; do
	into=$dir/at-${commit:0:7}
	[ ! -e "$into/roundtable" ] || continue
	mkdir -p "$work/$commit" "$into"
	git archive "$commit" | tar -x -C "$work/$commit"
	CGO_ENABLED=0 go build -C "$work/$commit" -trimpath -buildvcs=false -ldflags '-s -w' -o "$work/" ./cmd/roundtable
	mv "$work/roundtable" "$into/"
done
