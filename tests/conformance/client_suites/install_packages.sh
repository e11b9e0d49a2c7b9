#!/usr/bin/env bash
# install_packages.sh FOLDER [SOURCE]: installs the packages pinned in SOURCE/package-lock.json into
# FOLDER/node_modules, unless they are up to date. Install scripts are disabled.
set -euo pipefail
here=$(cd "${2:-$(dirname "$0")}" && pwd)
mkdir -p "$1"
cd "$1"
if cmp -s "$here/package-lock.json" installed.json; then exit 0; fi
rm -f installed.json
cp "$here/package.json" "$here/package-lock.json" .
npm ci --ignore-scripts --no-audit --no-fund --fetch-retries 5
cp package-lock.json installed.json
