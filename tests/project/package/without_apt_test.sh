#!/usr/bin/env bash
# Checks that the set-up script lists its needs on a system without apt, and then tries to build.
set -euo pipefail
tools=$(mktemp -d)
trap 'rm -rf "$tools"' EXIT
for tool in cat dirname mktemp rm; do ln -s "$(command -v "$tool")" "$tools"; done
output=$(LC_ALL=C PATH=$tools "$BASH" scenarios/run.sh 2>&1) && exit 1
echo "$output"
[[ $output == *"no apt"*libhiredis-dev*"cmake: command not found"* ]]
