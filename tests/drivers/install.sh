#!/usr/bin/env bash
# Installs the packages that only the tests need, and current toolchains in build/platforms.
set -euo pipefail
cd "$(dirname "$0")/../.."
source scenarios/package/packages.sh
target=$PWD/build/platforms

if ! command -v micromamba >/dev/null; then
  echo "the driver tests install current JDKs and Node.js with micromamba; install micromamba first" >&2
  exit 3
fi
for package in openjdk=21 openjdk=25 nodejs=24; do
  prefix=$target/${package/=/-}
  [ -d "$prefix/bin" ] || quietly micromamba create -y -p "$prefix" --override-channels -c conda-forge "$package"
done

install_missing python3-venv
[ -x "$target/python/bin/pip" ] || /usr/bin/python3 -m venv "$target/python"
quietly "$target/python/bin/pip" install -r tests/drivers/requirements.txt
(cd tests/fixtures/locks && quietly npm ci --ignore-scripts)
