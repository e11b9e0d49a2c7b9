#!/usr/bin/env bash
# usage: clean_root.sh 12|13 CHECK
# Runs a check in a minimal root of that Debian release. Needs root or sudo.
#
#   package FILE.deb  an ordinary user runs the installed package, without the sources
#   archive FILE      the same for a file of archive.sh, with only Python or Node.js
#   apt               the scripts choose between packages, and wait for apt's locks
#   readme            the README's commands in a clone, in a root that has only git; then the installed program
#   container         the container image, with the root as its base
#
# The base system is cached in $HOLDFAST_ROOT_CACHE (default: build/clean-root). `container` and `readme` would both
# compile the program in /source with the same compiler and flags. So `container` leaves its build in that folder too,
# and `readme` starts from it if the commit is the same.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
project=${here%/tests/*}
source "$project/scenarios/package/packages.sh"
source "$project/tests/support/parts.sh"
release=${1:-} check=${2:-} file=${3:-}
case $release in
  12) suite=bookworm ;;
  13) suite=trixie ;;
  *) echo "unknown Debian release '$release'; use 12 or 13" >&2; exit 2 ;;
esac
if [[ ! ${*:2} =~ ^(apt|readme|container)$ && ! ($check =~ ^(package|archive)$ && -f $file) ]]; then
  echo "usage: clean_root.sh 12|13 (package FILE.deb | archive FILE | apt | readme | container)" >&2
  exit 2
fi
cache=${HOLDFAST_ROOT_CACHE:-$project/build/clean-root}
mkdir -p "$cache"
[ "$(id -u)" = 0 ] || exec sudo HOLDFAST_ROOT_CACHE="$cache" bash "$0" "$@"

# All mounts and processes end with these namespaces, so the cleanup never meets a mount.
isolated() { unshare --mount --propagation private --pid --fork --kill-child "$@"; }
work=$(mktemp -d "$cache/work.XXXXXX")
trap 'rm -rf --one-file-system "$work"' EXIT
root=$work/root
mkdir -m 755 "$root"
eval "$(apt-config shell http_proxy Acquire::http::Proxy)"
export http_proxy

# Runs the shell commands $1 in the root, with a clean environment.
in_root() {
  # shellcheck disable=SC2016
  isolated sh -ec 'mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"; exec chroot "$0" "$@"' \
    "$root" env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive \
    ${http_proxy:+"http_proxy=$http_proxy"} bash -ec "$1"$'\nexit' </dev/null
}

# Prints the host's mirror of the archive with the label $1.
mirror() {
  # shellcheck disable=SC2016
  apt-get indextargets --format '$(REPO_URI)' "Label: $1" | sed -n 1p
}

if [ -f "$cache/$suite.tar" ]; then
  tar -C "$root" --numeric-owner -xf "$cache/$suite.tar"
else
  install_missing debootstrap
  [ -n "$(mirror Debian)" ] || apt_get update
  url=$(mirror Debian)
  echo "creating a Debian $release root"
  quietly isolated --mount-proc debootstrap --variant=minbase "$suite" "$root" ${url:+"$url"}
  # A package built on an updated host may need updated libraries.
  url=$(mirror Debian-Security)
  [ -z "$url" ] || echo "deb $url $suite-security main" >>"$root/etc/apt/sources.list"
  in_root 'apt-get clean'
  tar -C "$root" --numeric-owner -cf "$work/$suite.tar" .
  mv "$work/$suite.tar" "$cache"
fi
cp --remove-destination /etc/hosts /etc/resolv.conf "$root/etc"
install='apt-get update; apt-get install -y --no-install-recommends'
commit=$(cd "$project" && clean_commit)
image_build=$cache/build-$suite-$commit

if [ "$check" = package ]; then
  install -m 644 "$file" "$root/tmp/holdfast.deb"
  install -m 644 "$here/installed_test.sh" "$root/tmp"
  quietly in_root "$install /tmp/holdfast.deb; useradd --create-home user"
  in_root 'su - user -c "bash /tmp/installed_test.sh /usr"'
  quietly in_root 'dpkg --purge holdfast; test ! -e /usr/share/holdfast'
elif [ "$check" = archive ]; then
  declare -A needs=([gz]=python3-redis [whl]=python3-venv [tgz]=npm)
  install -m 644 "$file" "$here/archive_test.sh" "$root/tmp"
  quietly in_root "$install ${needs[${file##*.}]}; useradd --create-home user"
  # pip and npm download a Redis client, and must trust the same servers as the host.
  trusted=/etc/ssl/certs/ca-certificates.crt
  install -D -m 644 "$trusted" "$root$trusted"
  in_root "su - user -c 'NODE_EXTRA_CA_CERTS=$trusted bash /tmp/archive_test.sh /tmp/${file##*/}'"
elif [ "$check" = container ]; then
  rm -rf "$cache/build-$suite-"*
  mkdir "$work/build"
  isolated --mount-proc bash "$here/container_test.sh" "$root" "$work"
  chown -R --reference="$cache" "$work/build"  # So that the user can delete it.
  [ -z "$commit" ] || mv "$work/build" "$image_build"
elif [ "$check" = apt ]; then
  cp "$here/apt_test.sh" "$project/scenarios/package/packages.sh" "$root/tmp"
  in_root 'rm -r /var/lib/apt/lists/*; bash /tmp/apt_test.sh /tmp/packages.sh'
else
  quietly in_root "$install git; rm -r /var/lib/apt/lists/*"
  mkdir "$root/root/origin"
  git -c safe.directory="$project" -C "$project" ls-files -z --cached --others --exclude-standard |
    tar -C "$project" --null --ignore-failed-read -T - -c | tar -C "$root/root/origin" --no-same-owner -x
  quietly in_root 'cd /root/origin; git init; git add .; git -c user.name=test -c user.email= commit -m Snapshot
    git clone file:///root/origin /source'
  if [ -d "$image_build" ]; then
    echo "starting from the container's build of this commit"
    find "$root/source" -exec touch --no-dereference --date=2000-01-01 {} +  # Older than what was built from them.
    cp -a --no-preserve=ownership "$image_build" "$root/source/build"
  fi
  commands=$(awk '/^```$/ { on = 0 } on; /^```sh$/ { on = 1 }' "$project/README.md")
  in_root "cd /source; set -x; ${commands:?README.md has no sh block}"
  cp "$here/installed_test.sh" "$root/tmp"
  in_root 'rm -r /root/origin /source; bash /tmp/installed_test.sh /root/.local'
fi
echo "passed in a clean Debian $release root: $check${file:+ ${file##*/}}"
