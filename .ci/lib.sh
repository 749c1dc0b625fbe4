# shellcheck shell=bash
# Shared by .ci/run and .ci/full, which call it from the module's root.

command -v go >/dev/null || { echo "Go is missing: https://go.dev/dl, version $(awk '/^go /{print $2}' go.mod) or newer"; exit 1; }

# An unlisted skip fails.
export CI=true
# All phases compile in the same way, so that nothing is compiled twice, even in a copy of this tree.
GOFLAGS="$(go env GOFLAGS) -trimpath"
export GOFLAGS CGO_ENABLED=0

# Debian leaves these out of a plain user's PATH.
PATH=$PATH:/usr/sbin:/sbin

# need PROGRAM PACKAGE... notes the Debian packages of a missing program, for install_missing.
missing=()
need() { command -v "$1" >/dev/null || missing+=("${@:2}"); }

install_missing() {
	[ -r /etc/ssl/certs/ca-certificates.crt ] || missing+=(ca-certificates)
	[ ${#missing[@]} -gt 0 ] || return 0
	if ! command -v apt-get >/dev/null || [ "$(id -u)" != 0 ]; then
		echo "Only root on Debian can install the missing packages. Install these first: ${missing[*]}"
		return 1
	fi
	# RUNLEVEL=1 keeps the packages' services from starting.
	apt-get update -qq &&
		RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}"
}

# need_basics names what the race detector and the short tests use.
need_basics() {
	need cc gcc libc6-dev
	need promtool prometheus
	need systemd-analyze systemd
	need ip iproute2
	need nft nftables
	need keepalived keepalived
	need ping iputils-ping
	need pgrep procps
	need curl curl
	need python3 python3
	need zstd zstd
	need bzip2 bzip2
	need xz xz-utils
	need lz4 lz4
	need zip zip
	need b3sum b3sum
	need age age
	need shellcheck shellcheck
	need wat2wasm wabt
}

# wait_for_other_runs returns when no other run is active on this machine, and holds a lock until this script exits.
wait_for_other_runs() {
	local lock=/tmp/roundtable-ci.lock
	[ -e $lock ] || (umask 022 && touch $lock)
	exec 9<$lock
	if ! flock --nonblock 9; then
		echo "Waiting for another run of .ci/run or .ci/full, which holds $lock."
		until flock --timeout 1 9; do :; done # in steps, because a signal waits for the command
		SECONDS=0
	fi
}

# phase NAME COMMAND... runs a command. The table of all phases is printed on exit.
phases=()
phase() {
	local began=$SECONDS status=0 verdict=ok
	printf '\n== %s (%s)\n' "$1" "$(date -u +%H:%M:%S)"
	# As a job of its own, so that stop_phase reaches all of it. What a test leaves behind must not keep the lock.
	set -m
	"${@:2}" </dev/null 9<&- &
	set +m
	wait $! || { status=$? verdict=FAILED; }
	phases+=("$(printf '%-12s %s  %s' "$1" "$(minutes $((SECONDS - began)))" "$verdict")")
	return $status
}
minutes() { printf '%3d:%02d' $(($1 / 60)) $(($1 % 60)); }
print_phases() { [ ${#phases[@]} = 0 ] || printf '%s\n' "" "== minutes" "${phases[@]}" "total        $(minutes $SECONDS)"; }
trap print_phases EXIT

# stop_phase CODE ends the running phase before the script gives up its lock.
stop_phase() {
	for job in $(jobs -pr); do kill -- "-$job" || true; done
	wait
	echo "Interrupted."
	exit "$1"
}
trap 'stop_phase 129' HUP
trap 'stop_phase 130' INT
trap 'stop_phase 143' TERM
