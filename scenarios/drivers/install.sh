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

# Debian 12 fixes the version of tooz. The packages of requirements.txt are pure Python. They come
# from conda-forge if micromamba is installed, and otherwise from pip.
install_python() {
  install_missing python3 python3-greenlet python3-tooz python3-distutils
  cmp -s python/requirements.txt python/packages/requirements.txt && return
  echo "installing Python packages in $PWD/python/packages"
  staging=$(mktemp -d)
  trap 'rm -rf "$staging"' EXIT
  local packages=$staging/env/lib/python3.11/site-packages
  if command -v micromamba >/dev/null; then
    sed 's/^redis=/redis-py=/' python/requirements.txt >"$staging/specs.txt"
    quietly xargs -a "$staging/specs.txt" \
      micromamba create -y -p "$staging/env" -c conda-forge --no-deps --no-pyc python=3.11
    rm -rf "$packages"/pip "$packages"/pip-*
  else
    install_missing python3-pip
    quietly /usr/bin/python3 -m pip install --no-deps --target "$packages" -r python/requirements.txt
  fi
  rm -rf python/packages
  cp -RL "$packages" python/packages
  /usr/bin/python3 -m compileall -q python/packages
  cp python/requirements.txt python/packages/
}

# Debian 12 fixes the versions.
install_php() {
  install_missing php-cli php-redis php-symfony-lock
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
