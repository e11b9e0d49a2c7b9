#!/usr/bin/env bash
# Packs a finished build into FOLDER/holdfast-VERSION-linux-PROCESSOR.tar.gz, and prints that path.
# The archive runs from any folder, and needs only a glibc that is as new as this machine's.
# The script needs dpkg, to find the licences of the libraries that it bundles.
set -euo pipefail
if [ "$#" != 2 ] || [[ $1 == -* ]]; then
  echo "usage: scenarios/package/archive.sh BUILD FOLDER" >&2
  exit 2
fi
# shellcheck source=scenarios/package/packages.sh
source "$(dirname "$0")/packages.sh"
install_missing binutils patchelf >&2

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
prefix=$work/prefix
bundled=$prefix/lib/holdfast/bundled
quietly cmake --install "$1" --prefix "$prefix" --strip
name=holdfast-$("$prefix/bin/holdfast" --version | awk '{ print $2 }')-linux-$(uname -m)

# The C++ libraries are left out, because their users need a compiler and development packages.
rm -r "$prefix/include"
find "$prefix/lib" -mindepth 1 -maxdepth 1 ! -name holdfast -exec rm -r {} +

# Prints the Debian package that contains a library. dpkg may know it with or without /usr.
package_of() {
  local file
  file=$(realpath "$1")
  dpkg-query --search "*${file#/usr}" | sed -n '1s/[:,].*//p'
}

mkdir "$bundled"
programs=("$prefix/bin/holdfast" "$prefix/lib/holdfast/holdfast-runtime")
libraries=$(ldd "${programs[@]}" | awk '$2 == "=>" { print $3 }' | sort -u)
for library in $libraries; do
  package=$(package_of "$library") || {
    echo "no Debian package contains $library, so its licence is unknown; build with Debian's" >&2
    exit 3
  }
  [ "$package" != libc6 ] || continue
  cp "$library" "$bundled"
  cp "/usr/share/doc/$package/copyright" "$prefix/share/doc/holdfast/copyright.$package"
  dpkg-query --show -f '${Package}: built from the source package ${source:Package} ${source:Version}\n' \
    "$package:$(dpkg --print-architecture)" >>"$prefix/share/doc/holdfast/sources.txt"
done
# Debian's copyright files refer to these texts.
cp -rL /usr/share/common-licenses "$prefix/share/doc/holdfast"

# Unlike LD_LIBRARY_PATH, a search path in the file does not reach the drivers and servers.
for file in "${programs[@]}" "$bundled"/*; do
  patchelf --set-rpath "\$ORIGIN/$(realpath --relative-to "${file%/*}" "$bundled")" "$file"
done

mv "$prefix" "$work/$name"
mkdir -p "$2"
tar -C "$work" --owner=0 --group=0 --mode=go=u,go-w --sort=name -czf "$work/archive" "$name"
mv "$work/archive" "$2/$name.tar.gz"
echo "$2/$name.tar.gz"
