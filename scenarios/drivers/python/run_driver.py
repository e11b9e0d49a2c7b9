"""Runs the driver file that is named on the command line. launch.sh starts this script."""

import sys

from holdfast_driver.host.main import main

main(sys.argv[1])
