#!/bin/bash
# keepalived's track and notify scripts: producer.sh check|uplink|apply|pause. The environment has NODE, the host:port
# of nodeos; VIRTUAL, the master's address; and UPLINK, the hosts of nodeos' peers.
#
# In a drill all members share one machine, so the checks start as few processes as they can: curl alone would take
# 30 ms of CPU for each request.
set -u

# ask posts to nodeos and leaves the response's body in $body.
ask() {
	local response
	{
		printf 'POST /v1/%s HTTP/1.0\r\nHost: %s\r\nContent-Length: 0\r\n\r\n' "$1" "$NODE" >&3
		IFS= read -r -d '' -t 0.9 response <&3
		[ $? = 1 ] # the end of the response, not of the time
	} 3<>"/dev/tcp/${NODE/://}" || return
	body=${response#*$'\r\n\r\n'}
	[[ $response == HTTP/1.?\ 2* ]]
}

# keepalived does not wait for one notify script before it starts the next, so their order is not reliable. The virtual
# address is: the master has it. The file "released" is the operator's, during a planned handoff.
should_produce() {
	local addresses
	read -r -d '' addresses <"${ADDRESSES:-/proc/net/fib_trie}"
	[[ ! -e released && $addresses == *" $VIRTUAL"$'\n'* ]]
}

# uplink succeeds as soon as one host answers, and fails after a second. Usually the first probe is enough.
uplink() {
	ping -n -q -c 1 -W 0.1 "${UPLINK%% *}" >/dev/null && return
	for host in $UPLINK; do
		{ ping -n -q -c 1 -i 0.1 -w 1 "$host" >/dev/null && echo "$host"; } 2>/dev/null 9>&- &
	done | read -r _
}

# lock keeps a resume from overtaking a later pause.
lock() { exec 9>lock && flock 9; }

pause() { ask producer/pause; }

# apply resumes or pauses nodeos. A member that became the master because it is cut off is not resumed.
apply() {
	lock || return
	if should_produce && uplink && should_produce; then
		ask producer/resume
	else
		pause
	fi
}

# check also repairs what the notify scripts miss: a request that failed, or a nodeos that was restarted and is paused.
check() {
	local paused head last
	ask producer/paused || return
	paused=$body
	ask chain/get_info || return
	if ! should_produce; then
		: >last_head
		[[ $paused == true* ]] || apply
		return
	fi
	[[ $paused == false* ]] || apply
	head=${body#*\"head_block_num\":}
	head=${head%%,*}
	read -r last <last_head
	echo "$head" >last_head
	[ "$head" != "$last" ]
}

case ${1-} in
check) check ;;
uplink) uplink ;;
apply) apply ;;
pause) lock && pause ;;
*)
	echo "usage: producer.sh check|uplink|apply|pause" >&2
	exit 2
	;;
esac
