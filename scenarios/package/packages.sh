# Shell functions shared by the run scripts.

# The Debian packages needed to build and run the program. The redis-server package is avoided because
# it enables a service. redis-tools contains the same binary under the name redis-check-rdb.
program_packages="g++ cmake ninja-build pkg-config libhiredis-dev libboost-program-options-dev libboost-context-dev
  nlohmann-json3-dev libuv1-dev liblua5.1-0-dev libmd-dev libfmt-dev libseccomp-dev node-d3-zoom
  libre2-dev libutf8proc-dev libyaml-cpp-dev libxxhash-dev libdw-dev redis-tools"

as_root() {
  if [ "$EUID" = 0 ]; then "$@"; else sudo "$@"; fi
}

# Runs apt-get as root, and prints the end of its output if it fails. Waits while another process has
# one of apt's locks, as the automatic updates of a new machine do. The option DPkg::Lock::Timeout
# would not wait for the package lists or the downloads, and all errors have the same exit status.
apt_get() {
  local output holder announced=
  until output=$(as_root env LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -qq "$@" 2>&1 </dev/null); do
    if ! holder=$(grep -E '^E: Could not get lock .*(held by|temporarily unavailable)' <<<"$output"); then
      tail -n 20 <<<"$output" >&2
      return 1
    fi
    [ "$holder" = "$announced" ] || echo "waiting for apt: ${holder#E: }"
    announced=$holder
    sleep 1
  done
}

# Succeeds if one of the alternatives 'a|b' is installed.
is_installed() {
  # shellcheck disable=SC2086
  [[ $(dpkg-query -W -f='${Status}\n' ${1//|/ } 2>/dev/null) == *' ok installed'* ]]
}

# Prints the first of the alternatives 'a|b' that apt offers. Fails if it offers none.
first_offered() {
  local name
  for name in ${1//|/ }; do
    if [[ $(LC_ALL=C apt-cache policy "?exact-name($name)") == *'Candidate: '[0-9]* ]]; then
      echo "$name"
      return
    fi
  done
  echo "apt offers no package ${1//|/ or }; add a source that has it, or use Debian 12" >&2
  return 1
}

# Installs those of the given packages that are missing. An argument 'a|b' lists alternatives, for a
# package whose name depends on the release. Returns 3 on failure. Without apt, only lists the
# packages; CMake or the program then reports what is missing.
install_missing() {
  if ! command -v apt-get >/dev/null; then
    echo "This system has no apt. Holdfast needs its equivalents of these Debian packages:"
    printf '  %s\n' "$@"
    echo "Continuing with what is installed. See scenarios/docs/install.md."
    return 0
  fi
  local package missing=() names=()
  for package in "$@"; do
    is_installed "$package" || missing+=("$package")
  done
  [ "${#missing[@]}" -gt 0 ] || return 0

  echo "installing Debian packages: ${missing[*]}"
  as_root true || { echo "need root or sudo to install: ${missing[*]}" >&2; return 3; }
  apt_get update || return 3
  for package in "${missing[@]}"; do
    [[ $package != *'|'* ]] || package=$(first_offered "$package") || return 3
    names+=("$package")
  done
  apt_get install -y --no-install-recommends "${names[@]}" || return 3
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

# Prints how many compilers may run at once: one for each core, if each can have 1.5 GB of free memory.
# The largest unit needs about that much. CMAKE_BUILD_PARALLEL_LEVEL overrides the result.
build_jobs() {
  local bytes limit jobs
  bytes=$(($(sed -n 's/^MemAvailable: *\([0-9]*\).*/\1/p' /proc/meminfo) * 1024))
  limit=$(cat /sys/fs/cgroup/memory.max 2>/dev/null || true)  # That of a container, or "max".
  [[ ! $limit =~ ^[0-9]+$ ]] || [ "$limit" -ge "$bytes" ] || bytes=$limit
  jobs=$((bytes / 1500000000))
  [ "$jobs" -le "$(nproc)" ] || jobs=$(nproc)
  echo "${CMAKE_BUILD_PARALLEL_LEVEL:-$((jobs > 0 ? jobs : 1))}"
}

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
