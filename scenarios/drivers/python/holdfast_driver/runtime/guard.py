"""Turns operations that would escape the simulation into errors. This is not a sandbox."""

import _thread
import os
import signal
import sys

from .. import DriverError

# Audit events of the interpreter. Simulated sockets raise none.
_ESCAPES = frozenset(
    """
    fcntl.flock fcntl.lockf os.exec os.fork os.forkpty os.kill os.killpg os.link os.mkdir
    os.posix_spawn os.remove os.rename os.rmdir os.symlink os.system os.truncate socket.__new__
    socket.connect socket.getaddrinfo socket.gethostbyaddr socket.gethostbyname socket.getnameinfo
    socket.sendto sqlite3.connect subprocess.Popen time.sleep
    """.split()
)
_WRITE_FLAGS = os.O_WRONLY | os.O_RDWR | os.O_CREAT


class Guard:
    def __init__(self):
        self._fail = None
        self.has_rejected = False

    def reject(self, what, fix="declare system_runtime=True in the Description"):
        """Ends a run with an error. Before a run it raises, because imports probe for features."""
        error = DriverError(f"{what} is not supported by the Python runtime; {fix}")
        self.has_rejected = True
        if self._fail:
            self._fail(error)
        raise error

    def install(self):
        """Disables features that have no audit event. Call it after all other replacements."""
        # These modules copy names from `socket`, `time` and `threading` when they are imported.
        import asyncio
        import ssl

        def rejecting(*reason):
            return lambda *arguments, **keywords: self.reject(*reason)

        asyncio.BaseEventLoop.__init__ = rejecting("asyncio")
        tls = rejecting("TLS", "connect without it")
        ssl.SSLContext.wrap_socket = ssl.SSLContext.wrap_bio = tls
        signal.alarm = signal.setitimer = rejecting("a signal timer", "use threading.Timer")
        _thread.start_new_thread = rejecting("_thread.start_new_thread", "use threading.Thread")

    def arm(self, fail):
        """Passes the error of every escape to `fail`, which must end the process."""
        self._fail = fail
        sys.dont_write_bytecode = True
        sys.addaudithook(self._audit)

    def _audit(self, event, arguments):
        if event in _ESCAPES:
            self.reject(f"real I/O ({event})")
        elif event == "open" and not isinstance(arguments[0], int):
            path, flags = os.fsdecode(arguments[0]), arguments[2]
            if path in (os.devnull, "/dev/stdout", "/dev/stderr"):
                return
            if flags & _WRITE_FLAGS:
                self.reject(f"real I/O (writing {path})")
            if path.startswith(("/dev/", "/proc/")):
                self.reject(f"real I/O (reading {path})")
