#!/bin/sh
# Installs a Debian package from a file. The package lists are only fetched if its dependencies need that.
set -eu
# Each member on this machine may run this at the same moment.
exec 9>/run/roundtable-ansible.lock
flock 9
state=$(dpkg-query -Wf '${db:Status-Status} ${Version}' "$(dpkg-deb --field "$1" Package)" 2>/dev/null) || true
[ "$state" != "installed $(dpkg-deb --field "$1" Version)" ] || exit 0

export DEBIAN_FRONTEND=noninteractive
install_package() {
	apt-get install -y --allow-downgrades -o DPkg::Lock::Timeout=120 -o Dpkg::Options::=--force-confold "$1" 9>&-
}
install_package "$1" && exit
dpkg --configure --pending # an interrupted run may have left this undone
apt-get update
install_package "$1"
