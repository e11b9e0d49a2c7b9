"""Loads a driver file and answers `hello` from its describe()."""

import json
import sys
import types
from pathlib import Path

from .. import Config, Description, DriverError

PROTOCOL = 1
_SHIPPED = Path(__file__).resolve().parents[2] / "drivers"


class DriverFile:
    """A compiled driver file and the configuration from `hello`."""

    def __init__(self, path, hello):
        if hello["protocol"] != PROTOCOL:
            raise DriverError(f"this host speaks protocol {PROTOCOL}, not {hello['protocol']}")
        self._path = path
        self._hello = hello
        self._code = compile(Path(path).read_bytes(), path, "exec")
        self.description = None
        # Shipped drivers are named after their libraries and would shadow them.
        folder = Path(path).resolve().parent
        if folder != _SHIPPED:
            sys.path.insert(0, str(folder))

    def load(self):
        """Executes the file and returns it as a new module."""
        module = sys.modules["__driver__"] = types.ModuleType("__driver__")
        module.__file__ = self._path
        exec(self._code, vars(module))
        if not (hasattr(module, "describe") and hasattr(module, "connect")):
            raise DriverError(f"{self._path} must define describe(config) and connect(config)")
        return module

    def config(self, client=None, nodes=()):
        hello = self._hello
        return Config(
            ttl=hello["ttl_ms"] / 1000,
            retry=hello["retry_ms"] / 1000,
            watchdog=hello["watchdog"],
            node_count=hello["node_count"],
            sentinel=hello["sentinel"],
            options=dict(hello.get("options") or {}),
            permits=hello.get("permits", 1),
            client=client,
            nodes=nodes,
            cluster=hello.get("cluster", False),
        )

    def handshake(self, module, send, suits_runtime=lambda: True):
        """Sets `description` and sends `hello` or `unsupported`.

        `suits_runtime()` returns whether the Python runtime can simulate the driver.
        """
        # This imports much of the standard library, which the runtime must patch first.
        from importlib.metadata import version

        description = self.description = module.describe(self.config())
        if not isinstance(description, Description):
            raise DriverError(f"describe() must return a Description, not {description!r}")
        reason = _find_unsupported(description, self.config())
        if reason:
            send("unsupported", message=reason)
            return
        send(
            "hello",
            protocol=PROTOCOL,
            worlds=["sim", "live"] if suits_runtime() else ["live"],
            snapshot=True,
            backend=description.backend,
            store=description.store,
            permits=description.permits,
            read_mode=description.read_mode,
            claim=description.claim,
            key=description.key,
            wait=description.wait,
            extend=description.extend,
            callers=True,
            cancel=True,
            reentrant=description.reentrant,
            acquire_all=description.acquire_all,
            cluster=description.cluster,
            versions={name: version(name) for name in description.packages},
            options=list(description.options),
            fixes=description.fixes,
        )


def _find_unsupported(description, config):
    if config.node_count > 1 and not description.multiple_nodes:
        return (
            f"this driver uses one node, but the lock has {config.node_count};"
            ' set "nodes" to one server'
        )
    if config.watchdog and not description.watchdog:
        return 'this driver declares no automatic renewal; remove "watchdog"'
    if config.sentinel and not description.sentinel:
        return 'this driver does not support Sentinel; remove "sentinels"'
    for name, kind in description.options.items():
        value = config.options.get(name)
        accepted = (int, float) if kind is float else (kind,)
        if name in config.options and type(value) not in accepted:
            return f"the option {name} must be of type {kind.__name__}, not {json.dumps(value)}"
    return description.unsupported
