#!/usr/bin/env bash
# Installs the interpreters and the pinned lock libraries that the shipped drivers need.
#
# usage: scenarios/drivers/install.sh [node|python|php|java]...    (default: all)
set -euo pipefail
cd "$(dirname "$0")"
source ../package/packages.sh
drivers=$PWD
source ./state.sh

install_node() {
  command -v node >/dev/null || install_missing nodejs
  command -v npm >/dev/null || install_missing npm
  local installed=$state/node/node_modules/.installed-lock.json
  cmp -s node/package-lock.json "$installed" && return
  echo "installing npm packages in $state/node"
  [ "$state" = "$drivers" ] || install -D -m 644 -t "$state/node" node/{package.json,package-lock.json,.npmrc}
  (cd "$state/node" && quietly npm ci --include=dev)
  cp node/package-lock.json "$installed"
}

# Debian 12 fixes the version of tooz. The packages of requirements.txt come from pip.
install_python() {
  install_missing python3 python3-greenlet python3-tooz python3-distutils python3-psycopg2
  local target=$state/python/packages
  cmp -s python/requirements.txt "$target/requirements.txt" && return
  echo "installing Python packages in $target"
  staging=$(mktemp -d)
  trap 'rm -rf "$staging"' EXIT
  local packages=$staging/packages
  install_missing python3-pip
  quietly /usr/bin/python3 -m pip install --no-deps --target "$packages" -r python/requirements.txt
  rm -rf "$target"
  mkdir -p "$state/python"
  cp -RL "$packages" "$target"
  /usr/bin/python3 -m compileall -q "$target"
  cp python/requirements.txt "$target/"
}

# Debian 12 fixes the versions.
install_php() {
  install_missing php-cli php-redis php-symfony-lock
}

install_java() {
  command -v javac >/dev/null || install_missing default-jdk-headless
  install_missing libcurator-recipes-java libgoogle-gson-java
  source java/classpath.sh
  cat java/*/*.java | cmp -s - "$classes/sources" && return
  quietly javac --release 17 -proc:none -cp "$jars" -d "$classes" java/*/*.java
  cat java/*/*.java >"$classes/sources"
}

[ "$#" -gt 0 ] || set -- node python php java
for language in "$@"; do
  if [[ ! $language =~ ^(node|python|php|java)$ ]]; then
    echo "unknown language: $language; use node, python, php or java" >&2
    exit 2
  fi
done
for language in "$@"; do
  "install_$language"
done
