"""The client's end of the simulated connections."""

import base64
import errno
import itertools


class Connection:
    """The state that a kernel keeps for a TCP socket."""

    def __init__(self):
        self.id = None
        self.established = False
        self.received = bytearray()
        self.ended = False
        # An errno value that has not been reported yet, or 0.
        self.error = 0

    def is_readable(self):
        return bool(self.received) or self.ended

    def is_writable(self):
        return self.established or self.ended

    def take_error(self):
        error, self.error = self.error, 0
        return error


class Network:
    """Translates between connections and the protocol's socket messages."""

    def __init__(self, send):
        self._send = send
        self._ids = itertools.count(1)
        self._open = {}

    def connect(self, connection, host, port):
        connection.id = next(self._ids)
        self._open[connection.id] = connection
        self._send("connect", socket=connection.id, host=host, port=port)

    def write(self, connection, data):
        self._send("write", socket=connection.id, bytes=base64.b64encode(data).decode())

    def close(self, connection):
        connection.ended = True
        if self._open.pop(connection.id, None):
            self._send("close", socket=connection.id)

    def deliver(self, message):
        """Applies a `connected`, `data` or `closed` message."""
        connection = self._open.get(message["socket"])
        if not connection:
            return
        if message["type"] == "connected":
            connection.established = True
        elif message["type"] == "data":
            connection.received += base64.b64decode(message["bytes"])
        else:
            refused = message["reason"] == "refused"
            connection.error = errno.ECONNREFUSED if refused else errno.ECONNRESET
            connection.ended = True
            del self._open[connection.id]
