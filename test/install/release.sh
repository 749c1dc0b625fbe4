#!/usr/bin/env bash
# Builds the working tree's packages as DIR/VERSION, and unpacks the Debian package into the folder tree there.
# usage: release.sh DIR VERSION...
set -euo pipefail
dir=$(realpath -m "$1")
cd "$(dirname "$0")/../.."
for version in "${@:2}"; do
	rm -rf "${dir:?}/$version"
	# Strong compression would take most of the time.
	OUT=$dir/$version DPKG_DEB_COMPRESSOR_LEVEL=0 deploy/debian/release.sh "$version" "$(go env GOHOSTARCH)"
	dpkg-deb --extract "$dir/$version"/*.deb "$dir/$version/tree"
done
