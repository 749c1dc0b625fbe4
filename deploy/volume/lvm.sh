#!/bin/sh
# A volume driver for LVM: AN EXAMPLE, not tested here. The node's data folder is the mountpoint of the logical volume
# $VOLUME_GROUP/$VOLUME_NAME. It needs root, and sudo does not work under the systemd unit: see README.md. Elsewhere,
# add a sudo rule for just this script, and a wrapper that runs `exec sudo -n /etc/roundtable/lvm.sh "$@"`.
#
# A thin volume needs no size for its snapshots; a thick one needs $VOLUME_SIZE, to hold what nodeos writes until the
# release. If a snapshot fills up, it is lost and the backup fails.
set -eu
group=${VOLUME_GROUP:?} name=${VOLUME_NAME:?}
mounts=/run/roundtable-volumes
prefix=roundtable-

case ${1:-} in
take)
	lv=$prefix$2
	if ! lvs "$group/$lv" >/dev/null 2>&1; then
		lvcreate --snapshot ${VOLUME_SIZE:+--size "$VOLUME_SIZE"} --name "$lv" "$group/$name" >&2
	fi
	lvchange --activate y --ignoreactivationskip "$group/$lv" >&2
	mkdir -p "$mounts/$2"
	# XFS refuses to mount a duplicate UUID without nouuid; ext4 does not know that option.
	mountpoint -q "$mounts/$2" || mount -o ro,nouuid "/dev/$group/$lv" "$mounts/$2" 2>/dev/null || mount -o ro "/dev/$group/$lv" "$mounts/$2"
	echo "$mounts/$2"
	;;
release)
	if mountpoint -q "$mounts/$2"; then
		umount "$mounts/$2"
	fi
	rm -rf "${mounts:?}/$2"
	if lvs "$group/$prefix$2" >/dev/null 2>&1; then
		lvremove --yes "$group/$prefix$2" >&2
	fi
	;;
*)
	echo "lvm.sh: want take or release" >&2
	exit 1
	;;
esac
