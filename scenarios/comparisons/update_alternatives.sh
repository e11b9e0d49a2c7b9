#!/usr/bin/env bash
# Regenerates the tables of scenarios/docs/alternatives.md. Use an idle machine.
#
# usage: update_alternatives.sh HOLDFAST [--check]
#   --check  changes nothing, and fails if a verdict differs or a documented figure is not measured
set -euo pipefail

holdfast=${1:?usage: update_alternatives.sh HOLDFAST [--check]}
page=$(dirname "$0")/../docs/alternatives.md
out=$(mktemp -d)  # After a failure, it keeps the reports.
matrix=$out/compare/matrix.md

columns() { grep '^|' "$matrix" | sed -E 's/\[([^]]*)\]\([^)]*\)/\1/g' | cut -d '|' -f "$1"; }
terms() { sed -n "/^## $1/,/^## /p" "$matrix" | grep '^- '; }
without_figures() { grep '^|' "$1" | sed -E 's,[0-9.]+( ms|/s),N,g'; }

"$holdfast" compare --alternatives --out "$out"
if grep -F ', !**' "$matrix" >&2; then exit 1; fi
versions=$(grep -oP '(Versions?|Server): \K.*?(?=\.( |$))' "$matrix" | sort -fu | paste -sd ,)
cat >"$out/page.md" <<END
$(sed '/^<!-- Generated/q' "$page")

$(columns 1-10,15)

$(terms Verdicts | grep -vE '^- \*\*[!+]')

$(columns 1,2,11-)

$(terms Faults)

Measured on $(nproc) cores ($(uname -m)) with ${versions//,/, }.

$(sed -n '/^<!-- End/,$p' "$page")
END
if [[ ${2:-} == --check ]]; then
  diff <(without_figures "$page") <(without_figures "$out/page.md")
else
  cp "$out/page.md" "$page"
fi
rm -rf "$out"
