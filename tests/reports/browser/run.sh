#!/usr/bin/env bash
# run.sh HOLDFAST FOLDER: writes reports to FOLDER and tests them in headless Chromium.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
CHROMIUM=${CHROMIUM:-$(command -v chromium)} || { echo "install chromium, or set CHROMIUM" >&2; exit 1; }
HOLDFAST=$(realpath "$1")
bash "$here/../../conformance/client_suites/install_packages.sh" "$2" "$here"
cd "$2"
export CHROMIUM HOLDFAST NODE_PATH=$PWD/node_modules
exec node "$here/pages_test.js"
