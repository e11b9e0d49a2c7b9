#!/usr/bin/env bash
# usage: root.sh FOLDER PACKAGE...
#
# Unpacks Debian's arm64 packages, with their dependencies, into FOLDER/root. It uses the host's
# mirrors, but changes none of the host's packages and runs no package's scripts.
set -euo pipefail
source "$(dirname "$0")/../../../../scenarios/package/packages.sh"
folder=$1 root=$1/root
shift
[ "$(cat "$folder/packages" 2>/dev/null)" != "$*" ] || exit 0

echo "unpacking Debian's arm64 packages in $root"
rm -rf "$root" "$folder/packages" "$folder/apt"
mkdir -p "$folder"/apt/{lists,archives}/partial "$root"/usr/{bin,sbin,lib}
ln -s usr/{bin,sbin,lib} "$root"
# shellcheck disable=SC2016
apt-get indextargets --format 'deb $(REPO_URI) $(RELEASE) main' 'Origin: Debian' | sort -u >"$folder/apt/sources.list"
apt=(apt-get -y --no-install-recommends -o APT::Architecture=arm64 -o APT::Architectures=arm64
  -o Dir::State="$folder/apt" -o Dir::State::status=/dev/null -o Dir::Cache="$folder/apt"
  -o Dir::Etc::SourceList="$folder/apt/sources.list" -o Dir::Etc::SourceParts=/dev/null -o Debug::NoLocking=1)
quietly "${apt[@]}" update
quietly "${apt[@]}" install --download-only "$@"

# The emulated machine needs no kernel module.
for package in "$folder"/apt/archives/*.deb; do
  dpkg-deb --fsys-tarfile "$package" |
    tar -x -C "$root" --keep-directory-symlink --exclude=./{lib,usr/lib}/modules --exclude=./usr/share/{doc,man,locale}
done
rm -r "$folder/apt"

# The linker would follow an absolute link to the host's own files.
find "$root" -type l -lname '/*' -printf '%l %p\n' | while read -r target link; do
  ln -sfnr "$root$target" "$link"
done
echo "$*" >"$folder/packages"
