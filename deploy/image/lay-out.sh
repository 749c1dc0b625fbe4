#!/usr/bin/env bash
# Builds the two archives in bin/image that the Dockerfile adds: minimal system files, and the programs with their
# licences and their user's folders. They are reproducible: timestamps come from the commit, and owners are numeric.
# usage: lay-out.sh [FOLDER]; FOLDER replaces bin
set -euo pipefail
umask 022
root=$(realpath "$(dirname "$0")/../..")
bin=$(realpath "${1:-$root/bin}")
cd "$root"
certificates=${CERTIFICATES:-/etc/ssl/certs/ca-certificates.crt}
[ -r "$certificates" ] || { echo "no CA certificates at $certificates: install the package ca-certificates, or name a bundle with CERTIFICATES="; exit 1; }
for program in "$bin"/{roundtable,simnodeos}; do
	go version -m "$program" | grep -q CGO_ENABLED=0 || { echo "$program is not static, and the image has no C library: make build"; exit 1; }
done
at=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}

# pack ARCHIVE OWNER FOLDER PATH... appends the paths, without recursing into folders.
pack() { tar --append --no-recursion --format=ustar --mtime="@$at" --owner="$2" --group="$2" --numeric-owner --file="$1" --directory="$3" "${@:4}"; }

rm -rf "$bin/image"
mkdir -p "$bin/image" && cd "$bin/image"
install -d -m 0755 system/etc/ssl/certs programs/usr/bin programs/var/lib programs/homes
install -d -m 1777 system/tmp
install -m 0644 "$root"/deploy/image/{passwd,group} system/etc/
install -m 0644 "$certificates" system/etc/ssl/certs/ca-certificates.crt
install -m 0755 ../roundtable ../simnodeos programs/usr/bin/
install -d -m 0700 programs/var/lib/roundtable programs/homes/{m{1,2,3,4,5,6,7},tokens,scraper,prometheus}
doc=usr/share/doc/roundtable
install -D -m 0644 -t programs/$doc "$root"/{LICENSE,NOTICE}
GOOS='' GOARCH='' go -C "$root" run ./deploy/debian/content licenses >programs/$doc/THIRD-PARTY-LICENSES
pack system.tar 0 system etc etc/passwd etc/group etc/ssl etc/ssl/certs etc/ssl/certs/ca-certificates.crt tmp
pack programs.tar 0 programs usr usr/bin usr/bin/roundtable usr/bin/simnodeos var var/lib homes
pack programs.tar 0 programs usr/share usr/share/doc $doc $doc/{LICENSE,NOTICE,THIRD-PARTY-LICENSES}
pack programs.tar 65532 programs var/lib/roundtable homes/{m{1,2,3,4,5,6,7},tokens,scraper,prometheus}
rm -rf system programs
