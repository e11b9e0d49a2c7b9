#!/usr/bin/env bash
# usage: syntax_only_launcher.sh COMPILER OPTION... -o OUTPUT -c SOURCE
#
# A compiler launcher that only checks SOURCE, and leaves an empty OUTPUT for Ninja.
set -euo pipefail
output=${*: -3:1}
[[ $output == *.o ]] || exec "$@"  # A precompiled header.
"$@" -fsyntax-only --param=ggc-min-heapsize=524288
: >"$output"
