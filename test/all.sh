#!/usr/bin/env bash
# The long suites of `make test-all`, which has built the programs. A suite that fails does not stop the others.
# shellcheck disable=SC2317 # start calls functions by name
set -euo pipefail
cd "$(dirname "$0")/.."
export ROUNDTABLE_PROGRAMS="$PWD/bin" CGO_ENABLED=0
failed=0
step() { printf '\n== %s (%s)\n' "$*" "$(date -u +%H:%M:%S)"; }
# -count=1: the cache of test results does not know the programs that tests start.
plain() { go test -count=1 -timeout 40m -trimpath -ldflags '-s -w' -vet=off "$@" || failed=1; }
if command -v "${CC:-cc}" >/dev/null; then
	raced() { CGO_ENABLED=1 plain -race "$@"; }
else
	echo "no C compiler: no race detector (install gcc for it)"
	raced() { plain "$@"; }
fi

# start runs a function in the background. Its output is held back until finish, so that it stays in one piece.
logs=$(mktemp -d)
trap 'jobs -p | xargs -r kill 2>/dev/null; rm -r "$logs"' EXIT
declare -A started
start() {
	(failed=0; "$1"; exit $failed) >"$logs/$1" 2>&1 &
	started[$1]=$!
}
finish() {
	wait "${started[$1]}" || failed=1
	cat "$logs/$1"
}

# No long tests and no goroutines: `make test` has run them.
short=(./chain ./config ./logkey ./node/k1 ./node/options ./node/tx ./textfile ./test/mutation ./test/references)
# These repeat a scenario at every byte, step or seed. The race detector gets the sample that -short takes.
exhaustive=(./attach ./backup ./chain/abi ./manager/internal/jobs/schedule ./node/reader/internal/{archive,child,deepmind})
# Packages that the functions below name.
named=(./backup/worker ./fsm/... ./test ./test/{backup,balance,deploy,docs,drills,install,jobs,lastresort,observe,operations,page,public,reader,sim})
mapfile -t others < <(go list ./... | grep -vxF -f <(go list "${short[@]}" "${exhaustive[@]}" "${named[@]}"))

units() {
	step "race detector"
	raced -p 4 -skip AnyRepository "${others[@]}" ./backup/worker
	plain -run AnyRepository ./backup/worker # the race detector would distort the limits on time and memory
}

# What needs no real time runs beside the clusters, at the lowest priority.
computations() {
	renice -n 19 -p "$BASHPID" >/dev/null
	step "virtual time, exhaustive tests and packaging"
	plain -p 1 ./fsm/... ./test/sim "${exhaustive[@]}" ./test/deploy
	raced -p 1 -short "${exhaustive[@]}"
	raced -run 'Seeds|Schedules' ./test/sim
	step "Go API and Kubernetes"
	make -k compat kubernetes || failed=1
}

# The clusters of real processes run in two queues of equal length. A cluster takes about a seventh of a CPU: two CPUs
# carry seven with room to spare. test/install starts with a burst, so the other queue starts with its light packages.
first_queue() {
	step "clusters, first queue"
	plain -skip '^TestAnsible$' ./test/install
	plain -p 1 -parallel 3 ./test ./test/{observe,reader}
	if docker info >/dev/null 2>&1; then
		step "Compose"
		make compose-drill || failed=1
	fi
}
second_queue() {
	step "clusters, second queue"
	plain -p 2 -parallel 2 ./test/{docs,page,balance,public}
	plain -parallel 4 ./test/operations
	plain -p 1 -parallel 4 ./test/{drills,backup}
	plain -p 2 -parallel 3 ./test/{jobs,lastresort}
}

units
start computations
start first_queue
second_queue
finish first_queue
# Ansible keeps a CPU busy for minutes, which would starve the other clusters.
step "Ansible"
plain -run '^TestAnsible$' ./test/install
finish computations
exit $failed
