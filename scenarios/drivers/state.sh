# Sets $state to the folder for the drivers' downloaded and compiled packages. The caller sets
# $drivers to this file's folder. An installed copy may be read-only, so each user has a folder.
if [ -e "$drivers/../CMakeLists.txt" ]; then
  state=$drivers
else
  state=${XDG_DATA_HOME:-$HOME/.local/share}/holdfast/drivers
fi

# Prints the nearest folder above the path $1 that has the file $2, or nothing. The search ends at a
# shared folder such as /tmp, where anyone could have put that file.
project_of() {
  above=${1%/*}
  while [ -n "$above" ] && [ ! -k "$above" ] && [ ! -e "$above/$2" ]; do above=${above%/*}; done
  [ -k "$above" ] || printf %s "$above"
}

# Tells Holdfast that a launch script is "compiling", which has no time limit, or has "compiled".
# Sends only a change.
announce() {
  [ "$mode" = --compile ] || [ "$1" = "$announced" ] || echo "{\"type\":\"$1\"}" >&3
  announced=$1
}
mode=${2-}
announced=compiled
