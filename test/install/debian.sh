#!/usr/bin/env bash
# Imports a bare Debian with systemd into Docker as the image IMAGE, and keeps its files in CACHE: two minutes, later ten seconds.
# usage: debian.sh IMAGE CACHE CODENAME
set -euo pipefail
image=$1 cache=$2 codename=$3
mkdir -p "$(dirname "$cache")"
exec 9>"$cache.lock" # tests run side by side
flock 9
if docker image inspect "$image" >/dev/null 2>&1; then
	exit 0
fi
if [ ! -e "$cache" ]; then
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	# curl, jq, man-db, procps: the documentation uses them. openssh-server, python3: Ansible needs them.
	debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,procps,man-db,curl,jq,openssh-server,python3 \
		"$codename" "$work/root" "${DEBIAN_MIRROR:-http://deb.debian.org/debian}"
	# No machine listens for SSH: a test starts sshd for each connection.
	rm "$work/root/etc/systemd/system/multi-user.target.wants/ssh.service"
	# Without lists apt can install nothing but the package itself.
	rm -rf "$work"/root/var/{lib/apt/lists,cache/apt}/*
	tar -C "$work/root" --numeric-owner -cf "$cache.new" .
	mv "$cache.new" "$cache"
fi
docker import --change 'CMD ["/sbin/init"]' "$cache" "$image"
