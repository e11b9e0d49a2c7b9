#!/bin/sh
# Runs the driver file $1.
here=${0%/*}
if ! command -v php >/dev/null; then
  echo "php was not found in PATH; run ${here%/*}/install.sh php" >&2
  exit 127
fi
# PHP includes files from the working directory, which may have come with an untrusted scenario.
cd "${1%/*}" || exit
exec ${HOLDFAST_RUNTIME:+"$HOLDFAST_RUNTIME"} php -d display_errors=stderr -d log_errors=0 "$here/host/main.php" "$1"
