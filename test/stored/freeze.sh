#!/usr/bin/env bash
# Lets a released program write homes and backup repositories, and packs them as testdata/COMMIT.tar.zst, together with
# what that program reported about them. It takes about three minutes, and needs curl, jq and zstd.
# usage: freeze.sh COMMIT ROUNDTABLE SIMNODEOS
set -euo pipefail
shopt -s inherit_errexit
umask 077
commit=${1:0:7}
program=$(realpath "$2")
simnodeos=$(realpath "$3")
testdata=$(realpath "$(dirname "$0")/testdata")
version=$(git -C "$testdata" grep -h '^const EntryVersion = ' "$commit" -- ':/*.go' | awk '{print $4}')

# attach records its node's environment, and nothing of this machine belongs in the archive.
mapfile -t variables < <(compgen -e)
export -n "${variables[@]}"
export PATH=/usr/local/bin:/usr/bin:/bin

# Homes record their paths and addresses, so the tests use the same ones. Each release has its own.
root=/tmp/roundtable-stored-$commit
network=127.$((16#${commit:0:2})).$((16#${commit:2:2}))
declare -A host=([m1]=$network.1 [m2]=$network.2 [m3]=$network.3 [relay]=$network.4 [attached]=$network.5)
declare -A pid=()

node_args=(--sim-state-mb 0 --sim-trx-rate 0 --sim-savanna --sim-p2p-reconnect 1s --sim-clock-file "$root/clock")
node_ini='chain-state-db-size-mb = 16
chain-state-db-guard-size-mb = 1
p2p-max-nodes-per-host = 10'

rt() { "$program" "${@:2}" --home "$root/$1"; }

get() { curl -fsS --unix-socket "$root/$1/api.sock" "http://localhost$2"; }

# holds HOME PATH FILTER succeeds if a jq filter is true of an answer of the API.
holds() { get "$1" "$2" | jq -e "$3"; }

await() {
	local deadline=$((SECONDS + 180))
	until "$@" >"$root/await.log" 2>&1; do
		if ((SECONDS > deadline)); then
			echo "gave up waiting for: $*" >&2
			cat "$root/await.log" >&2
			exit 1
		fi
		sleep 1
	done
}

start() {
	for home; do
		"$program" run --home "$root/$home" 2>>"$root/$home.log" &
		pid[$home]=$!
	done
}

stop_all() {
	((${#pid[@]} > 0)) || return 0
	kill "${pid[@]}"
	wait "${pid[@]}"
	pid=()
}

await_cluster() {
	for home in m1 m2 m3; do
		await rt $home healthcheck --role synced
	done
	await holds m1 /cluster '[.members[].role] | index("holder") and index("standby")'
	await holds m1 /cluster/operations 'all(.ended)'
}

# place HOME moves a home's listeners to its own address, and gives its node a small state.
place() {
	sed -i -E -e "s/\"(0\.0\.0\.0|127\.0\.0\.1):/\"${host[$1]}:/" -e 's/^# (config_template = )/\1/' \
		-e 's/, "--sim-lib-lag", "200"//' "$root/$1/config.toml"
	echo "$node_ini" >"$root/$1/nodeos.ini"
}

create_cluster() {
	local reader=()
	((version < 6)) || reader=(--readers m3)
	"$program" init --dir "$root" --members "m1=${host[m1]},m2=${host[m2]},m3=${host[m3]}" "${reader[@]}" \
		--cluster stored --producers mybp --demo-chain --nodeos "$root/simnodeos" --token-dir "$root/tokens" \
		--api 0.0.0.0:19080 --raft 0.0.0.0:19070 --gossip 0.0.0.0:19060 --p2p 0.0.0.0:19876 --http 127.0.0.1:18888 \
		"${node_args[@]/#/--node-arg=}"
	"$program" backup keygen "$root/backup.key"
	mkdir "$root/plain" "$root/encrypted"
	for home in m1 m2 m3; do
		place $home
		((version >= 5)) || sed -i 's,/simnodeos",/nodeos",' "$root/$home/config.toml" # it signs for no other name
		cp "$root/backup.key" "$root/$home/"
		cat >>"$root/$home/config.toml" <<-END

			[raft]
			snapshot_threshold = 32
			trailing_logs = 100000 # the tests replay the whole log

			[backup]
			repository = "plain"

			[backup.repositories.plain]
			url = "file://$root/plain"

			[backup.repositories.encrypted]
			url = "file://$root/encrypted"
			encryption_key_file = "backup.key"
		END
		((version < 9)) || printf '\n[upgrade]\nmin_ready = "1s"\n' >>"$root/$home/config.toml"
	done
}

# add_jobs writes the job files, and gives the chain an account with a key for transfers.
add_jobs() {
	"$program" init --dir "$root/scratch" --members key --cluster key --producers key --demo-chain >/dev/null
	local account
	account=$(jq '{name: "mybp", balance: 1000000,
		permissions: [{name: "jobs", key: .initial_key, links: ["eosio.token::transfer"]}]}' \
		"$root/scratch/key/genesis.json")
	for home in m1 m2 m3; do
		jq --argjson account "$account" '.sim_accounts = [$account, {name: "alice"}]' "$root/$home/genesis.json" \
			>"$root/scratch/genesis.json"
		mv "$root/scratch/genesis.json" "$root/$home/"
		mkdir -p "$root/$home/jobs.d"
		cp "$root/scratch/key/keys" "$root/$home/jobs.d/jobs.key"
		cat >"$root/$home/jobs.d/pay.toml" <<-END
			[action]
			account = "eosio.token"
			name = "transfer"
			permission = "mybp@jobs"
			key_file = "jobs.key"
			data = { from = "mybp", to = "alice", quantity = "1.0000 SYS", memo = "stored" }
		END
		cat >"$root/$home/jobs.d/export.toml" <<-END
			[command]
			run = ["echo", '{"state":{"rows":12},"items":[{"place":"https://example.org/1","size":5}],"final":true}']

			[items]
			keep = "7d"
		END
		cat >"$root/$home/jobs.d/daily.toml" <<-END
			after = "24h"

			[command]
			run = ["echo", '{"final":true}']
		END
	done
	rm -r "$root/scratch"
}

# add_finalizer_key gives m1 a throw-away key, in the file in which init --start would keep it.
add_finalizer_key() {
	cp "$testdata/finalizer-key.ini" "$root/m1/"
	chmod 600 "$root/m1/finalizer-key.ini"
	echo "sim-finalizer = true" >>"$root/m1/nodeos.ini"
}

create_relay() {
	local args=(--genesis-json "$root/m1/genesis.json" --sim-schedule mybp "${node_args[@]}")
	rt relay init --id relay --cluster relays --no-producer --advertise "${host[relay]}" --nodeos "$root/simnodeos" \
		--api 0.0.0.0:19080 --raft 0.0.0.0:19070 --gossip 0.0.0.0:19060 --p2p 0.0.0.0:19876 --http 127.0.0.1:18888 \
		--public-api 0.0.0.0:18080 --token-dir "$root/relay-tokens" "${args[@]/#/--node-arg=}"
	place relay
	printf 'p2p-peer-address = %s:19876\n' "${host[m1]}" "${host[m2]}" >>"$root/relay/nodeos.ini"
}

# attach_node starts a node of another chain with scripts, and lets attach make a member of it.
attach_node() {
	local old=$root/old-node at=${host[attached]}
	"$program" init --dir "$root/scratch" --members key --cluster key --producers key --demo-chain >/dev/null
	mkdir "$old"
	cp "$root/scratch/key/genesis.json" "$old/"
	cat >"$old/config.ini" <<-END
		$node_ini
		http-server-address = $at:18888
		p2p-listen-endpoint = $at:19876
		plugin = eosio::chain_api_plugin
		plugin = eosio::producer_api_plugin
		producer-name = eosio
		enable-stale-production = true
		signature-provider = $(jq -r .initial_key "$old/genesis.json")=KEY:$(<"$root/scratch/key/keys")
	END
	rm -r "$root/scratch"
	cat >"$old/start.sh" <<-END
		#!/bin/sh
		$root/nodeos --config-dir $old --data-dir $old/data --genesis-json $old/genesis.json ${node_args[*]} \\
			>>$root/old-node.log 2>&1 &
		echo \$! >$old/pid
	END
	cat >"$old/stop.sh" <<-END
		#!/bin/sh
		kill \$(cat $old/pid)
		while curl -s -o /dev/null http://$at:18888/; do sleep 1; done
		sleep 1
	END
	chmod 700 "$old"/*.sh
	"$old/start.sh"
	await holds_block "$at:18888"
	local flags=()
	"$program" attach --help | grep -e --allow-shared-user >/dev/null && flags=(--allow-shared-user)
	rt attached attach --yes --pid "$(<"$old/pid")" --cluster attached --id attached "${flags[@]}" \
		--start-command "$old/start.sh" --stop-command "$old/stop.sh" \
		--manager-start "$program run --home $root/attached >>$root/attached.log 2>&1 & echo \$! >$root/attached.pid" \
		--manager-stop "kill \$(cat $root/attached.pid)" \
		--advertise "$at" --api "$at:19080" --raft "$at:19070" --gossip "$at:19060"
	report attached
	kill "$(<"$root/attached.pid")"
	await test ! -S "$root/attached/api.sock"
}

holds_block() { curl -fsS "http://$1/v1/chain/get_info" | jq -e '.last_irreversible_block_num > 2'; }

# back_up FLAG... makes a backup, and prints its id.
back_up() {
	await_cluster
	rt m1 backup create --wait "$@" >&2
	get m1 /cluster/backups | jq -r 'max_by(.created).id'
}

# work_before_snapshot makes the entries whose effect the raft snapshot records.
work_before_snapshot() {
	rt m1 token create night --role read --ttl 90d >"$root/tokens/night.token"
	rt m1 config set slots=6
	rt m1 config set --overlay - <<<'max-clients = 31'
	await holds m1 /cluster/operations 'any(.kind == "rollout" and .outcome == "done")'
	rt m1 plan add weekly --every 7d --keep 30d --jitter 20m
	((version < 11)) || rt m1 plan add proof --action verify --kind snapshot --every 14d

	local expired kept
	expired=$(back_up --kind snapshot)
	rt m1 backup verify "$expired" --trial --wait
	rt m1 backup verify "$expired" --wait
	kept=$(back_up --kind data)
	rt m1 backup pin "$kept"
	rt m1 backup rm "$expired" --yes
	await rt m1 backup sweep --wait

	((version >= 6)) || return 0
	await_cluster
	rt m1 job run pay
	rt m1 job run export
	sed -i 's/"7d"/"9d"/' "$root"/m?/jobs.d/export.toml
	await holds m1 /cluster/jobs/export '.definition.keep | test("9d|216h")'
}

await_snapshot() {
	local index
	index=$(get m1 /cluster | jq .index)
	for home in m1 m2 m3; do
		await holds $home /cluster/raft "any(.snapshots[]; .index >= $index)"
	done
}

# work_after_snapshot makes the entries that are only in the log.
work_after_snapshot() {
	rt m1 token create day --role operate >"$root/tokens/day.token"
	rt m1 plan add snapshots --kind snapshot --cron '30 3 1 7 *' --repository encrypted
	rt m1 backup verify "$(back_up --kind snapshot --repository encrypted --keep 30d)" --wait
	await rt m1 backup sweep --wait
	rt m1 handoff --wait
	await_cluster
	((version < 5)) || rt m1 handoff --at +20h
	((version < 6)) || rt m1 job run pay
	((version < 6)) || await holds m3 /v1/reader '.last_uploaded >= 99'
	((version < 8)) || await rt relay healthcheck --role synced
}

# report HOME saves the answers of a member's API, in files that are named after their paths.
report() {
	local paths=(tokens config plans backups members operations history)
	((version < 6)) || paths+=(jobs)
	mkdir -p "$root/reported/$1"
	for path in "${paths[@]}"; do
		get "$1" "/cluster/$path" >"$root/reported/$1/$path.json"
	done
}

# report_reader saves the reader's status, and a stream of one block with its cursor.
report_reader() {
	get m3 /v1/reader >"$root/reported/reader.json"
	printf '\0\0\0\0\4\10\24\30\24' | # a request in protobuf, for the blocks from 20 to 20
		curl -fsS --http2 --cacert "$root/m3/tls/ca.pem" -H "Authorization: Bearer $(<"$root/tokens/read.token")" \
			-H 'Content-Type: application/grpc' --data-binary @- -o "$root/reported/stream" \
			"https://${host[m3]}:10015/sf.firehose.v2.Stream/Blocks"
}

# report_backups restores each backup, and saves the checksums of its files.
report_backups() {
	mkdir "$root/reported/restored"
	jq -r '.[] | select(.state == "done") | .id + " " + .repository' "$root/reported/m1/backups.json" |
		while read -r id repository; do
			key=()
			[ "$repository" = plain ] || key=(--key-file "$root/backup.key")
			"$program" backup restore "$id" --url "file://$root/$repository" "${key[@]}" --to "$root/scratch" --yes
			(cd "$root/scratch" && find . -type f ! -name .roundtable-restore -printf '%P\0' | xargs -0 sha256sum) \
				>"$root/reported/restored/$id"
			rm -r "$root/scratch"
		done
}

pack() {
	jq -n --argjson version "$version" '{entry_version: $version, frozen: (now | ceil | todate)}' >"$root/release.json"
	tar -C "$root" -c --sparse --format=posix --sort=name --owner=0 --group=0 --numeric-owner \
		--anchored --no-wildcards-match-slash --exclude='./*.log' --exclude='./*nodeos' --exclude=./roundtable \
		--exclude=./clock . |
		zstd -19 --long=24 -f -o "$testdata/$commit.tar.zst"
	chmod 644 "$testdata/$commit.tar.zst"
}

mkdir "$root"
trap stop_all EXIT
cd "$root"
cp "$simnodeos" simnodeos
ln simnodeos nodeos # attach looks for this name
cp "$program" roundtable # attach records its path
program=$root/roundtable
((version < 5)) || attach_node

homes=(m1 m2 m3)
create_cluster
((version < 6)) || add_jobs
((version < 8)) || create_relay
((version < 8)) || homes+=(relay)
((version < 9)) || add_finalizer_key

start "${homes[@]}"
await_cluster
work_before_snapshot
await_snapshot
stop_all

sed -i '/^snapshot_threshold/d' m?/config.toml
start "${homes[@]}"
await_cluster
work_after_snapshot
for home in "${homes[@]}"; do
	report "$home"
done
((version < 6)) || get m1 /cluster/jobs/export/items >reported/items.json
((version < 6)) || report_reader
stop_all

report_backups
((version < 10)) || rt m1 home export | cat >settings.export
pack
rm -r "$root"
