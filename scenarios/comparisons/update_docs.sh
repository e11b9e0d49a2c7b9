#!/usr/bin/env bash
# Regenerates scenarios/docs/matrix.md. Requires the packages of scenarios/drivers/install.sh.
#
# usage: update_docs.sh HOLDFAST [--check]
#   --check  changes nothing, and fails if a verdict differs from the documented one
set -euo pipefail

holdfast=${1:?usage: update_docs.sh HOLDFAST [--check]}
page=$(dirname "$0")/../docs/matrix.md
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT

"$holdfast" compare --out "$out"
cat >"$out/introduction.md" <<'TEXT'
This page shows how several Redis locks behave under the same faults. Each row of the table is a lock, and each column
is a fault. The two sections after the table explain the words in the cells, and the faults. Each lock then has a
section with its settings and the details of its problems.

[`holdfast compare`](compare.md) generated this page. Run that command yourself to get a full report for each cell.

TEXT
# The cells' reports are not in the repository, so remove the links to them.
sed -E -e '/^\|/s/\[([^]]*)\]\([^)]*\)/\1/g' \
  -e "2r $out/introduction.md" \
  "$out/compare/matrix.md" > "$out/page.md"
if [[ ${2:-} == --check ]]; then
  diff <(grep '^|' "$page") <(grep '^|' "$out/page.md")
else
  cp "$out/page.md" "$page"
fi
