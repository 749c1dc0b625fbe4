#!/usr/bin/env bash
# Unpacks the ansible-core of a Debian release into the folder CACHE, unless that exists. Its programs are in CACHE/bin.
# Those packages are pure Python. They run on this machine's Python, with its yaml, markupsafe and cryptography.
# usage: ansible.sh RELEASE CACHE
set -euo pipefail
release=$1 cache=$(realpath -m "$2")
mkdir -p "$(dirname "$cache")"
exec 9>"$cache.lock" # tests run side by side
flock 9
[ ! -e "$cache" ] || exit 0
work=$(mktemp -d "$cache.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"

# apt checks the signatures. With its own sources and lists, it leaves those of this machine alone.
mkdir -p lists/partial sources tree/bin
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]" \
	"${DEBIAN_MIRROR:-http://deb.debian.org/debian} $release main" >sources/debian.list
apt=(apt-get -q -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$work/sources" -o "Dir::Cache=$work"
	-o "Dir::State::Lists=$work/lists" -o Dir::State::Status=/dev/null -o Acquire::Languages=none)
"${apt[@]}" update --error-on=any
"${apt[@]}" download ansible-core python3-jinja2 python3-packaging python3-resolvelib
for package in *.deb; do
	dpkg-deb --extract "$package" tree
done

for program in ansible-playbook ansible-vault; do
	install /dev/stdin "tree/bin/$program" <<-'END'
		#!/bin/sh
		usr=$(dirname "$0")/../usr
		PYTHONPATH=$usr/lib/python3/dist-packages exec /usr/bin/python3 "$usr/bin/$(basename "$0")" "$@"
	END
done
mv -T tree "$cache"
