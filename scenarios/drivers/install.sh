#!/usr/bin/env bash
# Installs the interpreters and the pinned lock libraries that the shipped drivers need.
#
# usage: scenarios/drivers/install.sh [node|python|php]...    (default: all)
set -euo pipefail
cd "$(dirname "$0")"
source ../packages.sh

install_node() {
  command -v node >/dev/null || install_missing nodejs
  command -v npm >/dev/null || install_missing npm
  local installed=node/node_modules/.installed-lock.json
  cmp -s node/package-lock.json "$installed" && return
  echo "installing npm packages in $PWD/node"
  (cd node && quietly npm ci --include=dev)
  cp node/package-lock.json "$installed"
}

[ "$#" -gt 0 ] || set -- node python php
for language in "$@"; do
  if [[ ! $language =~ ^(node|python|php)$ ]]; then
    echo "unknown language: $language; use node, python or php" >&2
    exit 2
  fi
done
for language in "$@"; do
  "install_$language"
done
