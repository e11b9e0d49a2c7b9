# Shell functions shared by the run scripts.

# The Debian packages needed to build and run the program. The redis-server package is avoided because
# it enables a service. redis-tools contains the same binary under the name redis-check-rdb.
program_packages="g++ cmake ninja-build pkg-config libhiredis-dev libboost-program-options-dev
  nlohmann-json3-dev libuv1-dev liblua5.1-0-dev libmd-dev libfmt-dev libseccomp-dev node-d3-zoom
  libre2-dev redis-tools"

as_root() {
  if [ "$EUID" = 0 ]; then "$@"; else sudo "$@"; fi
}

# Installs those of the given packages that are missing. Returns 3 on failure. Without apt, only lists
# the packages; CMake or the program then reports what is missing.
install_missing() {
  if ! command -v apt-get >/dev/null; then
    echo "This system has no apt. Holdfast needs its equivalents of these Debian packages:"
    printf '  %s\n' "$@"
    echo "Continuing with what is installed. See scenarios/docs/install.md."
    return 0
  fi
  local missing=()
  local package
  for package in "$@"; do
    dpkg-query -W -f='${Status}' "$package" 2>/dev/null | grep -q '^install ok installed$' ||
      missing+=("$package")
  done
  [ "${#missing[@]}" -gt 0 ] || return 0
  echo "installing Debian packages: ${missing[*]}"
  as_root true || { echo "need root or sudo to install: ${missing[*]}" >&2; return 3; }
  local log
  log=$(mktemp)
  if ! { as_root apt-get update -qq &&
         as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq \
           --no-install-recommends "${missing[@]}"; } >"$log" 2>&1 </dev/null; then
    tail -n 20 "$log" >&2
    rm -f "$log"
    return 3
  fi
  rm -f "$log"
}

# usage: install_without_service SERVICE PACKAGE...
# Like install_missing, but does not start or enable a new service.
install_without_service() (
  service=$1
  shift
  if [ -e "/etc/init.d/$service" ] || ! command -v apt-get >/dev/null; then
    install_missing "$@"
    exit
  fi
  # Debian's packages start their service unless this program forbids it.
  policy=/usr/sbin/policy-rc.d
  restore() {
    as_root rm -f $policy
    [ ! -e $policy.holdfast ] || as_root mv $policy.holdfast $policy
    # This disables the systemd unit, too.
    [ ! -e "/etc/init.d/$service" ] || quietly as_root update-rc.d "$service" disable
  }
  as_root true || { echo "need root or sudo to install: $*" >&2; exit 3; }
  [ ! -e $policy ] || as_root mv -n $policy $policy.holdfast
  trap restore EXIT
  printf '#!/bin/sh\nexit 101\n' | as_root tee $policy >/dev/null
  as_root chmod 755 $policy
  install_missing "$@"
)

# Runs a command and prints its output only if it fails.
quietly() {
  local log
  log=$(mktemp)
  if ! "$@" >"$log" 2>&1; then
    cat "$log" >&2
    rm -f "$log"
    return 1
  fi
  rm -f "$log"
}
