#!/usr/bin/env bash
# Installs missing packages, builds Holdfast and installs it in PREFIX.
set -euo pipefail
if [ "$#" != 1 ] || [[ $1 == -* && $1 != --dependencies ]]; then
  echo "usage: scenarios/package/install.sh PREFIX | --dependencies" >&2
  exit 2
fi
prefix=$(realpath -m -- "$1")
cd "$(dirname "$0")/../.."
source scenarios/package/packages.sh

# shellcheck disable=SC2086
install_missing $program_packages
[ "$1" != --dependencies ] || exit 0
echo "Building Holdfast..."
quietly cmake --preset release
quietly cmake --build --preset release --parallel "$(build_jobs)" --target holdfast holdfast_lock_driver
quietly cmake --install build/release --prefix "$prefix"
echo "Installed $prefix/bin/holdfast"
