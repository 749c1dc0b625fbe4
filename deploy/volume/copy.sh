#!/bin/sh
# A volume driver that needs no volume manager: it copies the data, including the blocks. With reflinks (XFS, Btrfs,
# bcachefs) that takes no time or space; elsewhere it takes both. Without a driver, the manager copies only the state;
# use this one where that is not enough.
#
#   copy.sh take ID DIR    copy.sh release ID
#
# The copies go to $VOLUME_SIDE, which should be on DIR's file system, but outside DIR. The default is in the home,
# where the systemd unit allows writes. Only what a backup reads is copied: blocks/ and state/, never finalizers/.
set -eu
side=${VOLUME_SIDE:-/var/lib/roundtable/volumes}

fail() { echo "copy.sh: $*" >&2; exit 1; }

case ${1:-} in
take)
	[ $# -eq 3 ] || fail "want: take ID DIR"
	id=$2 dir=$3
	[ -d "$dir" ] || fail "$dir is no folder"
	if [ ! -d "$side/$id" ]; then
		umask 077
		mkdir -p "$side"
		rm -rf "$side/$id.part" # left by an interrupted call
		mkdir "$side/$id.part"
		for name in blocks state; do
			[ ! -e "$dir/$name" ] || cp -aH --reflink=auto --sparse=always "$dir/$name" "$side/$id.part/"
		done
		mv "$side/$id.part" "$side/$id" # only a complete copy gets the final name
	fi
	echo "$side/$id"
	;;
release)
	[ $# -eq 2 ] || fail "want: release ID"
	rm -rf "$side/$2.part" "$side/$2"
	;;
*)
	fail "want take or release"
	;;
esac
