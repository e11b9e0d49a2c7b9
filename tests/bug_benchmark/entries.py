"""Reads the libraries and their entries. The classes describe the keys of their JSON files."""

import dataclasses
import functools
import json
import pathlib
import re

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
LANGUAGES = {"pypi": "Python", "npm": "Node.js", "go": "Go", "maven": "Java", "crates": "Rust"}
JSON_TYPES = {str: "a string", bool: "true or false", list: "an array", dict: "an object"}


class Error(Exception):
    """An entry cannot be read, installed or run. The message says why."""


@dataclasses.dataclass
class Decision:
    """Says whether a finding of some versions is true. `call` is "" if the finding names none."""

    cause: str
    call: str
    versions: list
    real: bool
    reason: str


@dataclasses.dataclass
class Library:
    """A library.json.

    A Rust library also needs a Cargo.toml without the library and its companions, which the benchmark adds. Its
    lock.json names the driver as ["../driver"], and that driver can test `cfg(library_version = "0.2.2")`.
    """

    folder: pathlib.Path
    registry: str  # A key of LANGUAGES.
    package: str  # For maven, GROUP:ARTIFACT.
    # Other packages, each with its exact version. For pypi, these are all dependencies.
    companions: dict = dataclasses.field(default_factory=dict, metadata={"key": "with"})
    # Changes to those for one version, as in {"4.12.0": {"PACKAGE": "VERSION"}}. null removes a package.
    with_for: dict = dataclasses.field(default_factory=dict)
    features: list = dataclasses.field(default_factory=list)  # For crates, whose default features are off.
    decisions: list = dataclasses.field(default_factory=list)

    def pins(self, version):
        """Returns the version of each package to install, starting with the library itself."""
        pins = {self.package: version, **self.companions, **self.with_for.get(version, {})}
        return {package: pin for package, pin in pins.items() if pin is not None}


@dataclasses.dataclass
class Entry:
    """An entry.json."""

    library: Library
    folder: pathlib.Path
    mistake: str  # One sentence, in our own words.
    broken: str  # The last release with the bug, or the nearest that can be installed.
    # The names that count as finding the bug: each cause that truly describes it, and each property that it violates.
    # Choose them from the report, before the first run.
    causes: list
    # Statements in the syntax of `requires`. All must be true together in some run of scenario.json with the broken
    # version, and in none with the fixed one. That file has `seeds`, and no `expect`.
    harm: list = dataclasses.field(default_factory=list)
    report: str = ""  # A link to the issue, pull request or commit.
    fixed: str = ""  # The first release without the bug. An unfixed bug needs no `report` and no lock.json.
    set: str = "working"  # Or "validation".

    @property
    def name(self):
        return f"{self.library.folder.name}/{self.folder.name}"

    @property
    def group(self):
        return self.set if self.fixed else "current"

    @property
    def versions(self):
        return [self.broken, self.fixed] if self.fixed else [self.broken]


def read_object(file):
    try:
        return json.loads(file.read_text())
    except (OSError, ValueError) as error:
        raise Error(f"{file}: {error}; it must be a JSON file without comments") from error


def make(kind, file, keys, **known):
    """Returns the dataclass `kind` with the fields `known` and those of the JSON object `keys`."""
    fields = {field.metadata.get("key", field.name): field for field in dataclasses.fields(kind)
              if field.name not in known}
    if not isinstance(keys, dict):
        raise Error(f"{file}: {json.dumps(keys)} must be an object")
    for key, value in keys.items():
        if key not in fields:
            raise Error(f'{file}: "{key}" is unknown; use {", ".join(fields)}')
        if not isinstance(value, fields[key].type):
            raise Error(f'{file}: "{key}" is {json.dumps(value)}; use {JSON_TYPES[fields[key].type]}')
    for key, field in fields.items():
        if key not in keys and field.default is field.default_factory is dataclasses.MISSING:
            raise Error(f'{file}: "{key}" is missing')
    return kind(**known, **{fields[key].name: value for key, value in keys.items()})


def check_choice(file, key, value, choices):
    if value not in choices:
        raise Error(f'{file}: "{key}" has {json.dumps(value)}; use one of {", ".join(choices)}')


@functools.cache
def known_causes():
    rows = "".join(file.read_text() for file in (ROOT / "reports/check/vocabulary").iterdir())
    return re.findall(r'(?m)^\w+\(\w+, "([\w-]+)"', rows)


def read_library(folder):
    file = folder / "library.json"
    library = make(Library, file, read_object(file), folder=folder)
    check_choice(file, "registry", library.registry, LANGUAGES)
    library.decisions = [make(Decision, file, keys) for keys in library.decisions]
    for decision in library.decisions:
        check_choice(file, "cause", decision.cause, known_causes())
    return library


def read_entry(folder):
    """Returns the entry in `folder`. Raises Error if one of its files is missing or invalid."""
    file = folder / "entry.json"
    entry = make(Entry, file, read_object(file), library=read_library(folder.parent), folder=folder)
    check_choice(file, "set", entry.set, ("working", "validation"))
    for cause in entry.causes:
        check_choice(file, "causes", cause, known_causes())

    for key in ("harm", "report", "causes") if entry.fixed else ("harm",):
        if not getattr(entry, key):
            raise Error(f'{file}: "{key}" is missing or empty')
    for name in ("scenario.json", "lock.json") if entry.fixed else ("scenario.json",):
        if not (folder / name).is_file():
            raise Error(f"{folder / name} is missing")
    return entry


def entry_folders():
    """Returns the folder of each entry, by its name."""
    files = sorted(HERE.glob("libraries/*/*/entry.json"))
    return {f"{file.parents[1].name}/{file.parent.name}": file.parent for file in files}
