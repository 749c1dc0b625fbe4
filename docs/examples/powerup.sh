#!/bin/bash
# Prints the data of eosio::powerup if an account is short of CPU time, and otherwise skips the run.
# Usage: powerup.sh PAYER RECEIVER MICROSECONDS CPU_FRAC MAX_PAYMENT
set -euo pipefail
node=$(jq -r .node)
# The field "available" does not recover while the account is idle.
left=$(curl -sS --fail --max-time 10 -d "{\"account_name\": \"$2\"}" "$node/v1/chain/get_account" |
  jq -er '.cpu_limit | (.max | tonumber) as $max |
    if $max < 0 then -1 else [$max - (.current_used // .used | tonumber), 0] | max end')

if ((left >= $3 || left < 0)); then # -1 means no limit
  echo "{\"skip\": true, \"message\": \"$left us of CPU time are left\"}"
  exit
fi
jq -cn --arg payer "$1" --arg receiver "$2" --arg cpu "$4" --arg most "$5" \
  '{payer: $payer, receiver: $receiver, days: 1, net_frac: 0, cpu_frac: $cpu, max_payment: $most}'
