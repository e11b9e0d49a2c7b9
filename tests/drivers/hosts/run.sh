#!/usr/bin/env bash
# Checks the format of the hosts, lints them and runs their tests.
set -euo pipefail
cd "$(dirname "$0")/../../.."
source scenarios/package/packages.sh
install_missing black flake8 php-codesniffer
sources=(scenarios/drivers/python/{*.py,drivers,holdfast_driver} tests/drivers/hosts)

/usr/bin/python3 -m black --line-length 100 --check --diff --quiet "${sources[@]}"
/usr/bin/python3 -m flake8 --max-line-length 100 "${sources[@]}"
node=scenarios/drivers/node
$node/node_modules/.bin/prettier --config $node/.prettierrc.json --check "$node/**/*.js"
$node/node_modules/.bin/eslint --config $node/eslint.config.js "$node/**/*.js"
phpcs --standard=PSR12 --extensions=php scenarios/drivers/php
/usr/bin/python3 -B -m unittest discover --start-directory tests/drivers/hosts --pattern '*_test.py'
