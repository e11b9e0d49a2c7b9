#!/usr/bin/env bash
# Installs Debian's servers for scenarios with a "backend". No new service is started or enabled, and
# a server that is already installed is left alone.
#
# usage: scenarios/drivers/servers/install.sh [etcd|zookeeper|postgresql]...    (default: all)
set -euo pipefail
source "$(dirname "$0")/../../packages.sh"

as_root() {
  if [ "$EUID" = 0 ]; then "$@"; else sudo "$@"; fi
}

# usage: install_without_service SERVICE PACKAGE...
install_without_service() (
  service=$1
  shift
  if [ -e "/etc/init.d/$service" ]; then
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

[ "$#" -gt 0 ] || set -- etcd zookeeper postgresql
for backend in "$@"; do
  if [[ ! $backend =~ ^(etcd|zookeeper|postgresql)$ ]]; then
    echo "unknown backend: $backend; use etcd, zookeeper or postgresql" >&2
    exit 2
  fi
done
for backend in "$@"; do
  case $backend in
    etcd) install_without_service etcd etcd-server etcd-client ;;
    zookeeper) install_missing default-jre-headless libzookeeper-java ;;  # These have no service.
    postgresql)
      compgen -G '/usr/lib/postgresql/*/bin/postgres' >/dev/null ||
        install_without_service postgresql postgresql
      ;;
  esac
done
