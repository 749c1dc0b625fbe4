#!/bin/bash
# Prints the data of a transfer of an account's balance above a reserve, or skips the run if there is none.
# Usage: sweep.sh CONTRACT SYMBOL FROM TO RESERVE, with the reserve in whole tokens
set -euo pipefail
node=$(jq -r .node)
query=$(jq -cn --arg code "$1" --arg symbol "$2" --arg account "$3" '{code: $code, symbol: $symbol, account: $account}')
balance=$(curl -sS --fail --max-time 10 -d "$query" "$node/v1/chain/get_currency_balance" | jq -r '.[0] // "0.0"')

whole=${balance%%.*}
if ((whole <= $5)); then
  echo "{\"skip\": true, \"message\": \"the balance is only $balance\"}"
  exit
fi
jq -cn --arg from "$3" --arg to "$4" --arg quantity "$((whole - $5)).${balance#*.}" \
  '{from: $from, to: $to, quantity: $quantity, memo: "rewards"}'
