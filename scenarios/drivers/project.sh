# shellcheck shell=sh disable=SC2154,SC3013
# Makes sure that a driver gets the versions that the user's project has. docs/drivers.md introduces
# the rules, in "Which version is tested". In a module, the first of these that lists a package decides:
#
# 1. The lock files: poetry.lock, uv.lock, pdm.lock, pylock.toml, Pipfile.lock, requirements.lock,
#    package-lock.json, npm-shrinkwrap.json, pnpm-lock.yaml, yarn.lock, bun.lock, gradle.lockfile and
#    composer.lock. Each must have the installed version. Go builds with go.mod and go.work.
# 2. The manifests: pyproject.toml, Pipfile, setup.py, setup.cfg, environment.yml, package.json, pom.xml,
#    Gradle's scripts and version catalogs, composer.json, and the main requirements files. Each must allow
#    the installed version. The name of a main file has only the words requirements, constraints, base,
#    common, main, prod, production, lock and frozen.
# 3. Other requirements files, unless a module above has a file of the first two kinds that lists the
#    package. One of them must allow the installed version. If any has a pin (==), one pin must match.
#
# The nearest module that lists the package decides. If it has only a range, the nearest lock file or pin
# above it must match too, except for a pin outside that range. Of versions for several Python releases,
# the one for the driver's interpreter counts. Versions with other markers are alternatives.
#
# A driver also stops if it would get Holdfast's pinned version of a package that any manifest in the
# repository lists, or if its module does not list the library and another module has a different version.
# The line `holdfast-library` of a shipped driver has the oldest version that it can use.
#
# The repository is the nearest folder with .git. Without one, it is the outermost folder that has a
# manifest, or in which Holdfast was started. The search skips hidden folders, installed packages, and the
# folders build, dist and target. C++ drivers and commands are not checked. Holdfast's own scenarios, and
# the drivers for ZooKeeper and PostgreSQL, always use the pinned versions.
#
# A launch script sources this file after state.sh, and defines:
#
#   $manifests      A pattern for the names of its language's manifests, including their lock files.
#   $install        Advice on how to install the packages that those list.
#   read_manifests  A function that reads paths, one per line, and prints the rows that project.awk
#                   describes. It may leave out packages whose name does not match its argument.
#
# All patterns are extended regular expressions.

if [ "${1%/*}" = "${0%/*}/drivers" ]; then start=$HOLDFAST_PROJECT; else start=${1%/*}; fi
[ -z "$start" ] || start=$(cd -P "$start" && pwd)
tab=$(printf '\t')

# Only its name shows that a package may be the lock or the client of a user's own driver.
likely_packages='redis|valkey|rueidis|jedis|lettuce|redlock|redsync|pottery|tooz|portalocker|sherlock|shedlock'
likely_packages="$likely_packages|laravel/framework|illuminate/cache|(^|[^a-z])(locks?|mutex|semaphore)(\$|[^a-z])"

# Succeeds if the path $1 belongs to Holdfast's own examples or tests, which are no user's project.
is_part_of_holdfast() {
  part=$1
  while [ -n "$part" ]; do
    case ${part##*/} in scenarios | tests) [ ! -e "${part%/*}/scenarios/drivers/state.sh" ] || return 0 ;; esac
    part=${part%/*}
  done
  return 1
}

has_project() { [ -n "$start" ] && [ "$mode" != --compile ] && ! is_part_of_holdfast "$start"; }

# Prints the folders from $start up to the root of its checkout. Like project_of, it avoids /tmp.
folders_above() {
  above=$start
  while [ -n "$above" ] && [ ! -k "$above" ]; do
    printf '%s\n' "$above"
    [ ! -e "$above/.git" ] || break
    above=${above%/*}
  done
}

manifests_in() {
  find "$1" "$1/requirements" "$1/gradle" -maxdepth 1 -regextype posix-extended -regex ".*/($manifests)" \
    -xtype f 2>/dev/null
}

manifests_above() { folders_above | while IFS= read -r above; do manifests_in "$above"; done; }

# Prints the root of the checkout. Sources may also come without one. Their root is then the outermost
# folder that has a manifest, or in which Holdfast was started. A home folder has unrelated projects.
repository() {
  folders_above | while IFS= read -r above; do
    if [ "$above" -ef "$HOME" ]; then
      [ -e "$above/.git" ] && [ -n "$(manifests_in "$above")" ]
    else
      [ -e "$above/.git" ] || [ "$above" -ef . ] || [ "$above" = "$start" ] || [ -n "$(manifests_in "$above")" ]
    fi && printf '%s\n' "$above"
  done | tail -n 1
}

# Prints the manifests below the folder $1, except for those of installed packages and in build output.
manifests_below() {
  foreign='\.[^/]*|node_modules|vendor|third[-_]party|(site|dist)-packages|pkg/mod|target|build|dist'
  [ -z "$1" ] || find "$1" -mindepth 1 -regextype posix-extended -type d -regex ".*/($foreign)" -prune \
    -o -regex ".*/($manifests)" -xtype f -print 2>/dev/null |
    while IFS= read -r manifest; do is_part_of_holdfast "$manifest" || printf '%s\n' "$manifest"; done
}

# Reads paths of manifests, and prints their rows for the packages that match the pattern $1.
rows_for() {
  paths=$(LC_ALL=C sort -u)
  [ -n "$paths" ] || return 0
  all_rows=$(printf '%s\n' "$paths" | read_manifests "$1" 3>&-) || fail "the project's manifests cannot be read"
  printf '%s\n' "$all_rows" | awk -F "$tab" -v names="$1" '$2 ~ names && $2 !~ /^@?types[-\/]|stubs|fake|mock/'
}

# Sets $rows to those for the pattern $1. If no module above the driver uses its library, the code under
# test is in another. That may be any module below the folder $2, by default the repository.
collect_rows() {
  rows=
  has_project || return 0
  rows=$(manifests_above | rows_for "$1") || exit
  case $rows in *"uses$tab${library:+$library$tab}"*) return ;; esac
  rows=$({ manifests_above; manifests_below "${2:-$(repository)}"; } | rows_for "$1") || exit
}

# Prints what the rule $1 of project.awk finds wrong with $rows, or nothing.
apply_rule() {
  [ -z "$rows" ] || printf '%s\n' "$rows" | START=$start WORKING_FOLDER=$(pwd -P) LIBRARY=$library \
    INSTALL=$install TRUSTED=$HOLDFAST_TRUSTED awk -F "$tab" -v rule="$1" -f "$drivers/project.awk"
}

# Succeeds if any manifest in the repository lists a package that matches the pattern $1. Sets $listing
# to a text that names both, and $problem to one that also says what to do.
is_listed() {
  collect_rows "$1"
  [ -n "$rows" ] || return
  { read -r listing && read -r advice; } <<TEXT
$(apply_rule listed)
TEXT
  problem="$listing, $advice"
}

# Stops if the project has its own version of a package that matches the pattern $1, which Holdfast's
# copy must not replace.
reject_if_listed() { ! is_listed "$1" || fail "$problem"; }

# Stops because a shipped driver needs the client $1, which the project's file $2 does not have.
reject_missing_client() {
  fail "the shipped driver needs $1, which ${2#"$PWD"/} does not have; for another client or version, write your own driver with holdfast new"
}

# Stops if an installed package that matches the pattern $1 has another version than the project asks
# for. $2 is as for collect_rows.
reject_other_versions() {
  collect_rows "$@"
  problem=$(apply_rule versions)
  [ -z "$problem" ] || fail "$problem"
}
