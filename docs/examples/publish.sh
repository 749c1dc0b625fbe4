#!/bin/bash
# Publishes the newest chain snapshot of a repository. Usage: publish.sh URL KEY_FILE FOLDER
# The job's state has the last published backup, so that a backup of the data does not publish its snapshot again.
set -euo pipefail
repository=(--url "$1" --key-file "$2")
public=$3

published=$(jq -r '.state.backup // ""')
newest=$(/usr/bin/roundtable backup list "${repository[@]}" --output json |
  jq -c 'map(select(.meta.kind == "snapshot")) | first // {}')
id=$(jq -r '.id // ""' <<<"$newest")
if [ -z "$id" ] || [ "$id" = "$published" ]; then
  echo '{"final": true, "message": "no new snapshot"}'
  exit
fi

block=$(jq .meta.head <<<"$newest")
file=$public/snapshot-$block.bin.gz
rm -rf restored
trap 'rm -rf restored "$file.part"' EXIT
/usr/bin/roundtable backup restore "$id" "${repository[@]}" --to restored >&2
gzip -c restored/*/snapshot-*.bin >"$file.part"
chmod 644 "$file.part"
mv "$file.part" "$file"

jq -cn --arg id "$id" --arg file "$file" --argjson size "$(stat -c %s "$file")" --argjson block "$block" \
  '{items: [{place: $file, size: $size, from: $block, to: $block}], state: {backup: $id}, final: true}'
