#!/usr/bin/env bash
# usage: installed_test.sh PREFIX
# Uses each part of the program that is installed in PREFIX. Needs only a minimal Debian system.
set -Eeuo pipefail
prefix=$1
data=$prefix/share/holdfast/scenarios
PATH=$prefix/bin:$PATH
unset HOLDFAST_DATA HOLDFAST_DRIVERS
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2' ERR
cd "$work"

exits_with() {  # code, command... The output goes to the file `log`.
  local status=0
  "${@:2}" >log 2>&1 || status=$?
  [ "$status" = "$1" ] || { cat log; echo "exit code $status: ${*:2}"; return 1; }
}

echo "== the catalogue, in both worlds and with a live clock fault"
[[ $(holdfast list gc-pause) == *"$data/catalogue/"* ]]
holdfast run gc-pause --world both
holdfast run fast-server-clock --world live
ls "$prefix"/lib/holdfast/holdfast-{host-shim.so,runtime} "$data"/{scenario,protocol}.schema.json \
  "$data"/{comparisons/{alternatives,libraries},examples/{locks,sweep}} >/dev/null

echo "== test and compare"
echo '{ "servers": { "n1": {} }, "lock": { "protocol": "bare-del", "ttl": "1s" } }' >lock.json
exits_with 1 holdfast test lock.json --faults pause --out known
grep '^BUG: ' log
exits_with 0 holdfast test lock.json --faults pause --set 'accept.deleted-by-non-owner (no fault)=known'

echo "== a driver without its packages names the installed script"
exits_with 0 holdfast new mine --driver python
XDG_DATA_HOME=$work exits_with 3 holdfast run mine.json --set lock.driver=pottery
grep -qF "$data/drivers/install.sh python" log
[ -x "$data/drivers/install.sh" ]

echo "== completion and the man page"
# shellcheck disable=SC1091
source "$prefix/share/bash-completion/completions/holdfast"
completions() {
  trap - ERR  # compgen fails if nothing matches.
  COMP_WORDS=(holdfast "$@") COMP_CWORD=$#
  _holdfast holdfast "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}" || true
  echo "${COMPREPLY[*]}"
}
[ "$(completions te)" = test ]
[ "$(completions test --str)" = --strict ]
[ "$(completions run --world l)" = live ]
[ "$(completions run --explain failover-loses-l)" = failover-loses-lock ]
[ "$(completions run lock.j)" = lock.json ]
[ "$(completions run --out gc-)" = "" ]
for command in $(completions ""); do
  [[ $command != -* ]] || continue
  sed -n "/^.SS $command\$/,/^.S[SH]/{s/\\\\-/-/g;p}" "$prefix/share/man/man1/holdfast.1" >section
  for word in "holdfast $command" $(completions "$command" --); do grep -qe "$word" section; done
done
