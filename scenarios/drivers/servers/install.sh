#!/usr/bin/env bash
# Installs Debian's servers for scenarios with a "backend". No new service is started or enabled, and
# a server that is already installed is left alone.
#
# usage: scenarios/drivers/servers/install.sh [etcd|zookeeper|postgresql]...    (default: all)
set -euo pipefail
source "$(dirname "$0")/../../package/packages.sh"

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
