#!/usr/bin/env bash
# usage: build_hiredis.sh PREFIX
#
# Debian 12's hiredis has no TLS, so this builds Debian 13's from source. PREFIX is an absolute path.
set -euo pipefail
hiredis=${1:?usage: build_hiredis.sh PREFIX}
source "$(dirname "$0")/../../../../scenarios/package/packages.sh"
install_missing libssl-dev make openssl
[ ! -e "$hiredis/lib/libhiredis_ssl.a" ] || exit 0

mkdir -p "$hiredis/lists/partial"
# Use the configured mirror with private package lists, so that the system's apt state is unchanged.
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Codename: bookworm' |
           sort -u | sed -n 1p)
cat >"$hiredis/debian.sources" <<SOURCES
Types: deb-src
URIs: $mirror
Suites: trixie
Components: main
Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg
SOURCES
own=(-o "Dir::Etc::sourcelist=$hiredis/debian.sources" -o Dir::Etc::sourceparts=-
     -o "Dir::State::lists=$hiredis/lists" -o "Dir::Cache=$hiredis" -o APT::Sandbox::User=root)
cd "$hiredis"
quietly apt-get "${own[@]}" update
quietly apt-get "${own[@]}" source --download-only hiredis
mkdir -p source
tar -xzf hiredis_*.orig.tar.gz --strip-components=1 -C source
quietly make -C source USE_SSL=1 OPTIMIZATION=-O2 PREFIX="$hiredis" LIBRARY_PATH=lib install
