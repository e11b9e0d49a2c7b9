"""Runs the driver file that is named on the command line. launch.sh starts this script."""

import sys

from holdfast_driver.host.channel import Channel


def main(path):
    channel = Channel()
    try:
        hello = channel.receive()
        # Live runs must work without greenlet.
        if hello["world"] == "sim":
            from holdfast_driver.runtime.simulation import serve
        else:
            from holdfast_driver.host.live import serve
        serve(channel, path, hello)
    except Exception as error:
        channel.fail(error)


if __name__ == "__main__":
    main(sys.argv[1])
