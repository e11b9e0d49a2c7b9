"""Decides which imported modules the runs may share.

Runs are forked after the driver has been imported. A module with `OWNER = uuid4()` would then give
all clients the same token. Each run therefore imports the user's own modules again. Installed
packages are shared, unless the import of one used randomness or started a thread. Any other package
may have copied that state, so each run then imports all of them again.
"""

import os
import site
import sys
from pathlib import Path

_INSTALLED = tuple(
    os.path.join(os.path.realpath(folder), "")
    for folder in (Path(__file__).parents[2], site.getusersitepackages(), *site.getsitepackages())
)


def _package(name):
    return name.partition(".")[0]


def _is_installed(name):
    package = sys.modules.get(_package(name))
    locations = getattr(package, "__path__", None) or [getattr(package, "__file__", None)]
    return all(not path or os.path.realpath(path).startswith(_INSTALLED) for path in locations)


class SharedModules:
    def __init__(self):
        self._preloaded = set(sys.modules)
        self._stateful = set()
        self._unloaded = []
        self._importing = True

    def mark_importer(self):
        """Records that the module that is now being imported has per-process state."""
        frame = sys._getframe() if self._importing else None
        while frame and frame.f_code.co_name != "<module>":
            frame = frame.f_back
        if frame:
            self._stateful.add(frame.f_globals.get("__name__"))

    def unload_per_run_modules(self):
        """Ends the import phase, and removes the modules that are not shared from sys.modules."""
        self._importing = False
        imported = [
            name
            for name in sys.modules
            if name not in self._preloaded and _package(name) not in sys.stdlib_module_names
        ]
        installed = {name for name in imported if name != "__driver__" and _is_installed(name)}
        shared = set() if installed & self._stateful else installed
        # Keep the old modules alive, so that their finalizers never run.
        self._unloaded = [sys.modules.pop(name) for name in imported if name not in shared]
