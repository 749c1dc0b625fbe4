#!/usr/bin/env bash
# The long suites of `make test-all`, which has built the programs. A suite that fails does not stop the others.
set -euo pipefail
cd "$(dirname "$0")/.."
export ROUNDTABLE_PROGRAMS="$PWD/bin" CGO_ENABLED=0
failed=0
step() { printf '\n== %s (%s)\n' "$*" "$(date -u +%H:%M:%S)"; }
# -count=1: the cache of test results does not know the programs that tests start.
plain() { go test -count=1 -timeout 25m -trimpath -ldflags '-s -w' -vet=off "$@" || failed=1; }
if command -v "${CC:-cc}" >/dev/null; then
	raced() { CGO_ENABLED=1 plain -race "$@"; }
else
	echo "no C compiler: no race detector (install gcc for it)"
	raced() { plain "$@"; }
fi

# No long tests and no goroutines: `make test` has run them.
short=(./chain ./config ./logkey ./node/k1 ./node/options ./node/tx ./textfile ./test/mutation ./test/references)
# These repeat a scenario at every byte, step or seed. The race detector gets the sample that -short takes.
exhaustive=(./attach ./backup)
# The race detector would distort the limits that backup workers are held to, and finds nothing in packaging.
unraced=(./backup/worker ./test/deploy)
# These need no real time, so they can run at the lowest priority beside the clusters.
virtual=(./fsm/... ./test/sim)
# Clusters of real processes, the longest first.
clusters=(./test/{install,operations} ./test ./test/{drills,backup,observe,page,docs,balance,public})
mapfile -t others < <(go list ./... |
	grep -vxF -f <(go list "${short[@]}" "${exhaustive[@]}" "${unraced[@]}" "${virtual[@]}" "${clusters[@]}"))

step "race detector"
raced -p 4 "${others[@]}"
raced -short -skip AnyRepository "${exhaustive[@]}" ./backup/worker
step "exhaustive tests and packaging"
plain "${unraced[@]}" "${exhaustive[@]}"

log=$(mktemp)
(
	renice -n 19 -p $BASHPID >/dev/null
	step "virtual time"
	plain -p 1 "${virtual[@]}"
	raced -run 'Seeds|Schedules' ./test/sim
	step "Go API and Kubernetes"
	make -k compat kubernetes || failed=1
	exit $failed
) >"$log" 2>&1 &
background=$!
trap 'kill $background 2>/dev/null || true; rm -f "$log"' EXIT

step "clusters"
plain -p 3 "${clusters[@]}"
if docker info >/dev/null 2>&1; then
	step "containers"
	make compose-drill || failed=1
fi
wait $background || failed=1
cat "$log"
exit $failed
