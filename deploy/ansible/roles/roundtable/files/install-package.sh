#!/bin/sh
# Installs a Debian package from a file. The package lists are only fetched if its dependencies need that.
set -eu
export DEBIAN_FRONTEND=noninteractive
install_package() {
	apt-get install -y --allow-downgrades -o DPkg::Lock::Timeout=120 -o Dpkg::Options::=--force-confold "$1"
}
install_package "$1" && exit
dpkg --configure --pending # an interrupted run may have left this undone
apt-get update
install_package "$1"
