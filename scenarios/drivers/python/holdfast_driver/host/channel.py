"""JSON lines to and from Holdfast."""

import json
import os
import threading
import traceback

INSTALL_SCRIPT = os.path.abspath(f"{__file__}/../../../../install.sh")
DESCRIPTOR = 3


def error_text(error):
    return f"{type(error).__name__}: {error}"


class Channel:
    """The socket to Holdfast. The process exits when the socket closes."""

    def __init__(self):
        self._input = open(DESCRIPTOR, "rb", closefd=False)
        self._sending = threading.RLock()

    def receive(self):
        """Blocks until the next message arrives."""
        try:
            line = self._input.readline()
        except ConnectionError:
            line = None
        if not line:
            os._exit(0)
        return json.loads(line.decode())

    def send(self, kind, **fields):
        """Sends a message. Thread-safe."""
        data = (json.dumps({"type": kind, **fields}) + "\n").encode()
        with self._sending:
            try:
                while data:
                    written = os.write(DESCRIPTOR, data)
                    data = data[written:]
            except ConnectionError:
                os._exit(0)

    def fail(self, error):
        """Reports a failure of the driver and exits, so that no library can catch it."""
        message = error_text(error)
        if isinstance(error, ModuleNotFoundError):
            message += (
                f"; run {INSTALL_SCRIPT} python,"
                " or set HOLDFAST_PYTHON to an interpreter that has this package"
            )
        traceback.print_exception(type(error), error, error.__traceback__)
        self.send("error", message=message)
        os._exit(1)
