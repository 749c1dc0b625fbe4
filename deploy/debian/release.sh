#!/usr/bin/env bash
# Builds the release in bin/release: for each architecture a Debian package and a tar.gz with the same content, and SHA256SUMS.
# The same commit gives the same bytes with the same version of Go: times are the commit's.
# usage: release.sh VERSION ARCH...; OUT names another folder
set -euo pipefail
umask 022
export LC_ALL=C TZ=UTC CGO_ENABLED=0
version=$1 out=$(realpath -m "${OUT:-$(dirname "$0")/../../bin/release}")
cd "$(dirname "$0")/../.."
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
export SOURCE_DATE_EPOCH
package_version=$(deploy/debian/version.sh "$version" "$SOURCE_DATE_EPOCH")
maintainer=${MAINTAINER:-Roundtable maintainers <maintainers@roundtable.example.org>}
for tool in dpkg-deb gzip; do
	command -v $tool >/dev/null || { echo "$tool is missing (Debian: apt-get install dpkg gzip)" >&2; exit 1; }
done

mkdir -p "$out"
rm -f "$out"/roundtable[-_]*.{deb,tar.gz} "$out/SHA256SUMS"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# A checkout may hold notes and secrets, which the manual would include and the program would embed.
# So the release is built from a copy of the tracked files.
if [ -e .git ]; then
	mkdir "$work/sources"
	git ls-files -z | tar --create --null --files-from=- --ignore-failed-read | tar --extract --directory="$work/sources"
	cd "$work/sources"
fi

# build ARCH: the program. No stamp of the repository: the version is given, and a source archive builds as well.
build() { GOOS=linux GOARCH=$1 go build -trimpath -buildvcs=false -ldflags "-s -w -X main.version=$version" -o "$work/$1/roundtable" ./cmd/roundtable; }

# put MODE FILE PATH: a file of the common content.
common=$work/common
put() { install -D -m "$1" "$2" "$common/$3"; }

host=$(go env GOHOSTARCH)
build "$host"
program=$work/$host/roundtable
put 644 deploy/systemd/roundtable.service usr/lib/systemd/system/roundtable.service
put 644 deploy/systemd/roundtable@.service usr/lib/systemd/system/roundtable@.service
put 644 deploy/systemd/wg-quick.conf usr/lib/systemd/system/wg-quick@.service.d/roundtable.conf
put 644 deploy/systemd/roundtable.sysusers usr/lib/sysusers.d/roundtable.conf
put 644 deploy/systemd/roundtable.tmpfiles usr/lib/tmpfiles.d/roundtable.conf
put 644 deploy/debian/package/lintian-overrides usr/share/lintian/overrides/roundtable
put 644 deploy/debian/needrestart.conf etc/needrestart/conf.d/roundtable.conf
while read -r shell file; do
	"$program" completion "$shell" >"$work/completion"
	put 644 "$work/completion" "$file"
done <<-END
	bash usr/share/bash-completion/completions/roundtable
	zsh usr/share/zsh/vendor-completions/_roundtable
	fish usr/share/fish/vendor_completions.d/roundtable.fish
END
"$program" manpages "$common/usr/share/man/man1"
gzip -9n "$common"/usr/share/man/man1/*
doc=$common/usr/share/doc/roundtable
go run ./deploy/debian/content docs "$doc"
go run ./deploy/debian/content copyright >"$doc/copyright"
gzip -9n >"$doc/changelog.gz" <<END
roundtable ($package_version) unstable; urgency=medium

  * $version. The changes are in /usr/share/doc/roundtable/CHANGELOG.md.

 -- $maintainer  $(date -u -R -d "@$SOURCE_DATE_EPOCH")
END

for arch in "${@:2}"; do
	[ "$arch" = "$host" ] || build "$arch"
	name=roundtable-$version-linux-$arch
	root=$work/$name
	cp -r "$common" "$root"
	install -D -m 755 "$work/$arch/roundtable" "$root/usr/bin/roundtable"
	find "$root" -exec touch --no-dereference --date="@$SOURCE_DATE_EPOCH" {} +
	tar --create --directory="$work" --sort=name --format=ustar --owner=0 --group=0 --numeric-owner "$name" | gzip -9n >"$out/$name.tar.gz"

	mkdir "$root/DEBIAN"
	install -m 755 deploy/debian/package/{postinst,prerm,postrm} "$root/DEBIAN"
	find "$root/etc" -type f -printf '/etc/%P\n' | sort >"$root/DEBIAN/conffiles"
	(cd "$root" && find usr -type f -print0 | sort -z | xargs -0 md5sum) >"$root/DEBIAN/md5sums"
	sed -e "s|@VERSION@|$package_version|; s|@ARCH@|$arch|; s|@MAINTAINER@|$maintainer|; s|@SIZE@|$(du -k --apparent-size -s "$root" | cut -f1)|" \
		deploy/debian/package/control >"$root/DEBIAN/control"
	# GitHub would rename a file with a ~, which SHA256SUMS would then miss.
	dpkg-deb --root-owner-group -Zxz --build "$root" "$out/roundtable_${package_version//\~/.}_$arch.deb" >/dev/null
done
cd "$out"
sha256sum roundtable[-_]*.{deb,tar.gz} >SHA256SUMS
cat SHA256SUMS
