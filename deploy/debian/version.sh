#!/bin/sh
# Converts the program's version (git describe) to a package version that dpkg sorts correctly:
#   v1.2.0-rc1 < v1.2.0 < v1.2.0-5-gabc1234 < v1.2.1      a commit without any tag < every tag
# usage: version.sh VERSION DATE, where DATE is the commit's Unix time
set -eu
version=$1 dirty=
case $version in *-dirty) version=${version%-dirty} dirty=+dirty ;; esac
case $version in
v[0-9]*) # TAG, or TAG-COMMITS-gHASH
	printf '%s' "${version#v}" | sed -E 's/-([0-9]+)-g([0-9a-f]+)$/+\1.g\2/; s/-/~/; s/-/./g' ;;
*) printf '0~%s.%s' "$(date -u -d "@$2" +%Y%m%d.%H%M%S)" "$version" ;;
esac
echo "$dirty"
