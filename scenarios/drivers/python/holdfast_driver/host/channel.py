"""JSON lines to and from Holdfast."""

import json
import traceback

# These names keep the real functions after the runtime has replaced them.
from _thread import RLock
from os import _exit, path, write

INSTALL_SCRIPT = path.abspath(f"{__file__}/../../../../install.sh")
DESCRIPTOR = 3
# Tells the parent of a forked run that the conversation with Holdfast is over.
EXIT_DISCONNECTED = 70


def error_text(error):
    return f"{type(error).__name__}: {error}"


class Channel:
    """The socket to Holdfast. The process exits when the socket closes."""

    def __init__(self):
        self._input = open(DESCRIPTOR, "rb", closefd=False)
        self._output = []
        self._sending = RLock()

    def receive(self):
        """Blocks until the next message arrives."""
        try:
            line = self._input.readline()
        except ConnectionError:
            line = None
        if not line:
            _exit(EXIT_DISCONNECTED)
        return json.loads(line.decode())

    def queue(self, kind, **fields):
        """Buffers a message until the next send(). Not thread-safe."""
        self._output.append(json.dumps({"type": kind, **fields}) + "\n")

    def send(self, kind, **fields):
        """Sends the buffered messages and this one. Thread-safe."""
        with self._sending:
            self.queue(kind, **fields)
            lines, self._output = self._output, []
            data = "".join(lines).encode()
            try:
                while data:
                    written = write(DESCRIPTOR, data)
                    data = data[written:]
            except ConnectionError:
                _exit(EXIT_DISCONNECTED)

    def fail(self, error):
        """Reports a failure of the driver and exits, so that no library can catch it."""
        message = error_text(error)
        if isinstance(error, ModuleNotFoundError):
            message += (
                f"; run {INSTALL_SCRIPT} python,"
                " or set HOLDFAST_PYTHON to an interpreter that has this package"
            )
        if error.__traceback__:
            traceback.print_exception(type(error), error, error.__traceback__)
        else:
            traceback.print_stack()
        self.send("error", message=message)
        _exit(EXIT_DISCONNECTED)
