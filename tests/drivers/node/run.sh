#!/usr/bin/env bash
# Checks the format of the Node.js runtime, lints it and runs its unit tests.
set -euo pipefail
cd "$(dirname "$0")/../../.."
package=scenarios/drivers/node
sources=("$package/**/*.js" "tests/drivers/node/*.js")

"$package/node_modules/.bin/prettier" --config "$package/.prettierrc.json" --check "${sources[@]}"
"$package/node_modules/.bin/eslint" --config "$package/eslint.config.js" "${sources[@]}"
node --test --test-reporter=spec tests/drivers/node/*_test.js
