#!/usr/bin/env bash
# usage: man_page.sh HOLDFAST
# Prints holdfast(1). The commands and options come from the program's --help.
set -euo pipefail
holdfast=$1

# Converts help text to roff. An indented name and its description become a tagged paragraph.
to_roff() {
  sed -E 's/\\/\\e/g; s/-/\\-/g; s/'\''/\\(aq/g; s/`/\\(ga/g; s/ +$//; s/(^| )\./\1\\\&./g' | sed -E '
    /^options:$/d
    s/^$/.PP/; t
    s/^(usage:| {6}) (holdfast .*)/\\fB\2\\fR\n.br/; t
    s/^  (\{.*)/.nf\n\1\n.fi/; t
    s/^  ([^ ]+( arg( \(=[^)]*\))?)?)( +|$)/.TP\n\\fB\1\\fR\n/; t
    s/^([^ ].*[^ ]) {2,}/.TP\n\\fB\1\\fR\n/; t
    s/^ +//' | sed '/^$/d'
}

cat <<TEXT
.TH HOLDFAST 1 "" "$("$holdfast" --version)" "User Commands"
.nh
.ad l
.SH NAME
holdfast \\- test Redis locks under faults
.SH DESCRIPTION
TEXT
"$holdfast" --help | to_roff
echo .SH COMMANDS
for command in $("$holdfast" --help | awk '/^  [a-z]/ { print $1 }'); do
  echo ".SS $command"
  "$holdfast" "$command" --help | to_roff
done
cat <<'TEXT'
.SH FILES
.TP
.I PREFIX/share/holdfast/scenarios
The catalogue, protocols, drivers and schemas. The variable HOLDFAST_DATA selects another folder.
.TP
.I PREFIX/share/holdfast/scenarios/docs
The tutorial and the reference.
.TP
.I ~/.local/share/holdfast/drivers
The lock libraries that drivers/install.sh has downloaded.
TEXT
