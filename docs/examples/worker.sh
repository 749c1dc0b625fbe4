#!/bin/bash
# A worker that stores each block in blocks.db. Usage: worker.sh NAME, with SERVERS and NODE in the environment.
set -uo pipefail
name=$1

# post PATH BODY SECONDS prints the answer of the first member that can give one. It fails if that is a refusal.
post() {
  local server answer
  for server in $SERVERS; do
    answer=$(curl -sS --connect-timeout 2 --max-time "$3" --cacert ca.pem -w '%{http_code}' -d "$2" \
      -H 'Content-Type: application/json' -H @<(echo "Authorization: Bearer $(<worker.token)") "$server$1") || continue
    case ${answer: -3} in
      2??) echo "${answer%???}"; return 0 ;;
      4??) echo "${answer%???}" >&2; return 1 ;;
    esac
  done
  return 1
}

# report FIELDS sends the attempt's next report.
report() {
  order=$((order + 1))
  post /cluster/work/report "$(jq -c "{job, attempt, order: $order, $1}" <<<"$work")" 5 >/dev/null
}

# store FIRST LAST writes these blocks into the database.
store() {
  for ((num = $1; num <= $2; num++)); do
    curl -sS --fail --max-time 10 -d "{\"block_num\": $num}" "$NODE/v1/chain/get_block_info" || exit
  done |
    jq -er '[.block_num, .id, .timestamp, .producer | tostring | gsub("\u0027"; "") | "\u0027\(.)\u0027"]
      | "INSERT OR REPLACE INTO blocks VALUES (\(join(",")));"' |
    sqlite3 -bail -cmd '.timeout 10000' blocks.db
}

attempt() {
  local from to last
  read -r from to < <(jq -r '"\(.from) \(.to)"' <<<"$work")
  order=0
  for ((; from <= to; from = last + 1)); do
    last=$((from + 9 < to ? from + 9 : to))
    store $from $last || { report "error: \"cannot store blocks $from to $last\""; return; }
    report "cursor: $last, final: ($last == $to)" || return
  done
}

while true; do
  work=$(post '/cluster/work/claim?wait=20s' "{\"worker\": \"$name\", \"can\": [\"blocks\"]}" 25) || sleep 1
  if [ -n "$work" ]; then attempt; fi
done
