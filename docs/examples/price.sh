#!/bin/bash
# Prints the data of delphioracle::write. $PRICES is the URL of a source that answers {"price": "0.7312"}.
set -euo pipefail
curl -sS --fail --max-time 10 "$PRICES/eosusd" |
  jq -ce '{owner: "mybp", quotes: [{pair: "eosusd", value: (.price | tonumber * 10000 | round)}]}'
