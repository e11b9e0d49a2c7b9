#!/usr/bin/env bash
# Runs the TLS tests. Debian 12's hiredis has no TLS, so this script builds Debian 13's from source.
# It also runs the other I/O tests, to check the library against hiredis 1.x.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
source scenarios/package/packages.sh
# shellcheck disable=SC2086
install_missing $program_packages libgtest-dev libgmock-dev libssl-dev make openssl

hiredis=$PWD/build/hiredis-tls
if [ ! -e "$hiredis/lib/libhiredis_ssl.a" ]; then
  rm -rf "$hiredis"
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
  mkdir source
  tar -xzf hiredis_*.orig.tar.gz --strip-components=1 -C source
  quietly make -C source USE_SSL=1 OPTIMIZATION=-O2 PREFIX="$hiredis" LIBRARY_PATH=lib install
  cd - >/dev/null
fi

# These tests mostly wait for servers, so optimization would only lengthen the build.
quietly cmake --preset release -B build/tls -DCMAKE_CXX_FLAGS_RELEASE=-O0 \
  -DHOLDFAST_TESTS=ON -DHOLDFAST_TLS=ON \
  -DHIREDIS_INCLUDE_DIR="$hiredis/include" -DHIREDIS_LIBRARY="$hiredis/lib/libhiredis.a"
quietly cmake --build build/tls --target holdfast_tls_test holdfast_io_test holdfast
bash tests/support/run_ctest.sh build/tls 'live|long' -R '^(io|tls):|^cli: --redis'
