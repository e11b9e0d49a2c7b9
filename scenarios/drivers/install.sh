#!/usr/bin/env bash
# Installs the interpreters and the pinned lock libraries that the shipped drivers need.
#
# usage: scenarios/drivers/install.sh [node|python|php|java|go]...    (default: all)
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

# Debian fixes the version of tooz. Older ones import distutils, which setuptools provides since
# Python 3.12. The packages of requirements.txt come from pip, and suit only one version of Python.
install_python() {
  install_missing python3 python3-tooz 'python3-distutils|python3-setuptools' python3-psycopg2
  local target=$state/python/packages installed
  installed=$target/requirements-$(/usr/bin/python3 -c 'import sys; print(sys.implementation.cache_tag)').txt
  cmp -s python/requirements.txt "$installed" && return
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
  cp python/requirements.txt "$installed"
}

# Debian fixes the versions.
install_php() {
  install_missing php-cli php-redis php-symfony-lock
}

# Puts the libraries of the driver NAME, a profile of pom.xml, into a folder.
install_jars() {
  local target=$state/java/packages/$1
  cmp -s java/pom.xml "$target/pom.xml" && return
  echo "installing Maven packages in $target"
  rm -rf "$target"
  quietly mvn -B -f java/pom.xml -P "$1" -DoutputDirectory="$target" dependency:copy-dependencies
  cp java/pom.xml "$target/"
}

# Debian fixes the version of Curator, as it does that of the ZooKeeper server.
install_java() {
  command -v javac >/dev/null || install_missing default-jdk-headless
  command -v mvn >/dev/null || install_missing maven
  install_missing libcurator-recipes-java
  mkdir -p "$state/java/packages/curator"
  ln -sf /usr/share/java/{slf4j-{nop,api},guava,curator-{client,framework,recipes},zookeeper{,-jute}}.jar \
    "$state/java/packages/curator"

  install_jars starter
  for file in "$drivers"/java/drivers/*.java; do
    name=$(basename "$file" .java)
    [ "$name" = curator ] || install_jars "$name"
    sh "$drivers/java/launch.sh" "$file" --compile
  done
}

# Debian 12's Go is too old for redsync, so the user provides one.
install_go() {
  if ! command -v go >/dev/null; then
    echo "go was not found in PATH; install Go 1.25 or later" >&2
    exit 3
  fi
  quietly go -C go mod download
  for file in "$drivers"/go/drivers/*.go; do
    sh "$drivers/go/launch.sh" "$file" --compile
  done
}

[ "$#" -gt 0 ] || set -- node python php java go
for language in "$@"; do
  if [[ ! $language =~ ^(node|python|php|java|go)$ ]]; then
    echo "unknown language: $language; use node, python, php, java or go" >&2
    exit 2
  fi
done
for language in "$@"; do
  "install_$language"
done
