#!/usr/bin/env bash
# Checks the format of the Python runtime and the PHP host, lints them and runs their unit tests.
set -euo pipefail
cd "$(dirname "$0")/../../.."
source scenarios/package/packages.sh
install_missing black flake8 php-codesniffer
sources=(scenarios/drivers/python/{*.py,drivers,holdfast_driver} tests/drivers/python)

/usr/bin/python3 -m black --line-length 100 --check --diff --quiet "${sources[@]}"
/usr/bin/python3 -m flake8 --max-line-length 100 "${sources[@]}"
phpcs --standard=PSR12 --extensions=php scenarios/drivers/php
/usr/bin/python3 -B -m unittest discover --start-directory tests/drivers/python --pattern '*_test.py'
