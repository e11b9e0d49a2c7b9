# Sets $state to the folder for the drivers' downloaded and compiled packages. The caller sets
# $drivers to this file's folder. An installed copy may be read-only, so each user has a folder.
if [ -e "$drivers/../CMakeLists.txt" ]; then
  state=$drivers
else
  state=${XDG_DATA_HOME:-$HOME/.local/share}/holdfast/drivers
fi

# Tells Holdfast that a launch script is "compiling", which has no time limit, or has "compiled".
announce() {
  [ "$mode" = --compile ] || echo "{\"type\":\"$1\"}" >&3
}
mode=${2-}
