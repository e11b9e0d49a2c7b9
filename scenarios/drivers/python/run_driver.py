"""Runs the driver file that is named on the command line. launch.sh starts this script."""

import sys

if sys.version_info < (3, 9):
    found = "%s is Python %s" % (sys.executable, sys.version.split()[0])
    sys.exit(found + ", but a driver needs 3.9 or later; change PATH or set HOLDFAST_PYTHON")

from holdfast_driver.host.main import main

main(sys.argv[1])
