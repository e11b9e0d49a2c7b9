#!/bin/sh
# Runs the driver file $1.
here=${0%/*}
drivers=${here%/*}
. "$drivers/state.sh"
if ! command -v php >/dev/null; then
  echo "php was not found in PATH; run $drivers/install.sh php" >&2
  exit 127
fi
# A shipped driver is written for Debian's packages. Others get the autoloader of their project.
project=$(project_of "$1" vendor/autoload.php)
[ "${1%/*}" != "$here/drivers" ] || project=
# PHP includes files from the working directory, which may have come with an untrusted scenario.
cd "${1%/*}" || exit
exec ${HOLDFAST_RUNTIME:+"$HOLDFAST_RUNTIME"} php -d display_errors=stderr -d log_errors=0 \
  "$here/host/main.php" "$1" "$project"
