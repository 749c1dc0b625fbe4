#!/bin/bash
# Removes an expired snapshot that publish.sh has listed.
set -euo pipefail
rm -f "$(jq -er .remove.place)"
