"""Prints the rows of ../project.awk for the Python manifests whose paths are on standard input.

The arguments are a pattern for the names of packages, and the driver's folder. The interpreter must
be the driver's, because the rows have the versions that are installed for it.
"""

from __future__ import annotations

import ast
import configparser
import json
import re
import sys
from collections.abc import Callable, Iterable, Iterator
from importlib import import_module, metadata
from pathlib import Path
from typing import Any, NamedTuple

import requirement_markers as markers

REQUIREMENT = re.compile(r"\s*(\w[\w.-]*)\s*(?:\[([^]]*)\])?\s*\(?([<>=!~][^;)]*)?")
TOML_STRING = re.compile(r"""'[^']*'|"(?:\\.|[^"\\])*\"""")
INCLUDE = re.compile(r"(?:-[rc]|--requirement|--constraint)[\s=]*(.+)")

# A requirements file with any other word in its name, such as "dev" or "old", is secondary.
MAIN_WORDS = {
    "requirements",
    "constraints",
    "base",
    "common",
    "main",
    "prod",
    "production",
    "lock",
    "frozen",
}


class Entry(NamedTuple):
    kind: str
    name: str
    wanted: str = ""
    marker: str = ""
    is_extra: bool = False


def read_text(file: Path) -> str:
    """Decodes a file as pip does, which accepts the UTF-16 that PowerShell writes."""
    data = file.read_bytes()
    return data.decode(json.detect_encoding(data), errors="replace")


def normalized(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name.strip()).lower()


def applicable(entries: Iterable[Entry]) -> list[Entry]:
    """Keeps the entries of each package that are meant for this interpreter. If none is, the
    project runs on another, and its versions still count. An extra counts only if nothing else
    names the package.
    """
    ranked = [
        ((not entry.is_extra, markers.applies(entry.marker, unknown=True)), entry)
        for entry in entries
    ]
    best = {normalized(entry.name): rank for rank, entry in sorted(ranked)}
    return [entry for rank, entry in ranked if rank == best[normalized(entry.name)]]


def from_requirements(requirements: Iterable[object]) -> Iterator[Entry]:
    for requirement in requirements:
        if isinstance(requirement, str) and (match := REQUIREMENT.match(requirement)):
            name, extras, specifier = match.groups("")
            yield Entry("uses", name, specifier, requirement.partition(";")[2])
            # An extra is usually named after the package that it adds, as in celery[redis].
            yield from (Entry("uses", extra, is_extra=True) for extra in extras.split(",") if extra)


def requirement_lines(file: Path, seen: set[Path]) -> Iterator[str]:
    """Yields the requirements of a file and of those that it includes, without their options."""
    if file.resolve() in seen or not file.is_file():
        return
    seen.add(file.resolve())
    for line in re.sub(r"\\\r?\n", " ", read_text(file)).splitlines():
        line = re.sub(r"(^|\s)#.*", "", line).strip()
        if include := INCLUDE.fullmatch(line):
            yield from requirement_lines(file.parent / include[1], seen)
        else:
            yield line.partition("#egg=")[2] or line.partition(" --")[0]


def from_requirements_file(file: Path) -> Iterator[Entry]:
    """Adds an entry for each pin, unless a range with an undecided marker may apply instead."""
    entries = applicable(from_requirements(requirement_lines(file, set())))
    pins = [(entry, re.fullmatch(r"===?\s*([^\s,*]+)\s*", entry.wanted)) for entry in entries]
    undecided = {
        normalized(one.name)
        for one, pin in pins
        if not pin and not markers.applies(one.marker, unknown=False)
    }
    for entry, pin in pins:
        if pin and normalized(entry.name) not in undecided:
            is_lock = file.suffix == ".lock" and not is_secondary(file)
            yield entry._replace(kind="locks" if is_lock else "pins", wanted=pin[1])
    yield from entries


def is_secondary(file: Path) -> bool:
    return reader_of(file) is from_requirements_file and not MAIN_WORDS.issuperset(
        normalized(file.stem).split("-")
    )


def from_conda(file: Path) -> Iterator[Entry]:
    """Reads the list for pip, and conda's redis-py. Conda's package "redis" is the server."""
    text = read_text(file)
    for version in re.findall(
        r"(?m)^ *- +(?:\S+::)?redis-py(?![\w-]) *([<>=!~]*[\d.*]*(?:,[<>=!\d.*]+)*)", text
    ):
        yield Entry("uses", "redis", version)
    for _, block in re.findall(r"(?m)^( *)- +pip:.*((?:\n\1 .*|\n\s*(?:#.*)?$)*)", text):
        yield from from_requirements(
            re.findall(r"(?m)^ *- +[\"']?([^#\n]*?)[\"']?\s*(?:#.*)?$", block)
        )


def from_table(table: dict[str, Any], is_dependencies: bool = False) -> Iterator[Entry]:
    """Yields the dependencies in a pyproject.toml or Pipfile, whichever tool's table has them."""
    for key, value in table.items():
        has_dependencies = is_dependencies or bool(re.search("dependenc|^(dev-)?packages$", key))
        if isinstance(value, list) and has_dependencies:
            yield from from_requirements(value)
            for alternative in value:  # Poetry has a table for each platform.
                if isinstance(alternative, dict):
                    yield from from_table({key: alternative}, True)
        elif is_dependencies and isinstance(value, str):
            yield Entry("uses", key, value)
        elif is_dependencies and isinstance(value, dict):
            conditions = (value.get("markers"), markers.from_poetry(str(value.get("python", ""))))
            marker = " and ".join(f"({condition})" for condition in conditions if condition)
            yield Entry("uses", key, str(value.get("version", "")), marker)
            yield from from_requirements(value.get("extras", []))
        elif isinstance(value, dict):
            yield from from_table(value, has_dependencies)


def from_toml(file: Path) -> Iterator[Entry]:
    parser = import_module("tomllib" if sys.version_info >= (3, 11) else "pip._vendor.tomli")
    return from_table(parser.loads(read_text(file)))


def from_setup_py(file: Path) -> Iterator[Entry]:
    for node in ast.walk(ast.parse(read_text(file))):
        is_setting = isinstance(node, (ast.keyword, ast.Assign))
        if is_setting and "require" in ast.unparse(node).partition("=")[0].lower():
            constants = (one.value for one in ast.walk(node) if isinstance(one, ast.Constant))
            yield from from_requirements(constants)


def from_setup_cfg(file: Path) -> Iterator[Entry]:
    config = configparser.ConfigParser(interpolation=None)
    config.read_string(read_text(file))
    for title, section in config.items():
        for key, value in section.items():
            if "require" in title + key:
                yield from from_requirements(value.splitlines())


def locked(name: str, version: str, marker: str) -> list[Entry]:
    """An environment has one version of a package, so a module uses whatever its lock file has."""
    return [Entry("uses", name, "", marker), Entry("locks", name, version, marker)]


def from_toml_lock(file: Path) -> Iterator[Entry]:
    """Reads the lines that Poetry, uv, PDM and pip all write. Python 3.9 has no parser for TOML."""
    text = read_text(file)
    if "\n<<<<<<<" in text:
        raise ValueError("unresolved merge conflict")
    for package in re.split(r"(?m)^\[\[packages?\]\]", text)[1:]:
        table = package.partition("\n[")[0]
        fields = dict(re.findall(r'(?m)^(name|version) = "(.*)"', table))

        # The value is one marker, or a list or table of alternatives.
        value = "".join(
            re.findall(r"(?ms)^(?:resolution-)?markers? = (\[\s*$.*?^\]|[^\n]*)", table)
        )
        strings = TOML_STRING.findall(value)
        marker = " or ".join(f"({ast.literal_eval(string)})" for string in strings)
        yield from locked(fields["name"], fields.get("version", ""), marker)


def from_pipfile_lock(file: Path) -> Iterator[Entry]:
    for category, packages in json.loads(read_text(file)).items():
        if category != "_meta":
            for name, package in packages.items():
                yield from locked(
                    name, package.get("version", "").lstrip("="), package.get("markers", "")
                )


def reader_of(file: Path) -> Callable[[Path], Iterator[Entry]]:
    readers = {
        r"Pipfile\.lock": from_pipfile_lock,
        r"(poetry|uv|pdm)\.lock|pylock.*\.toml": from_toml_lock,
        r"pyproject\.toml|Pipfile": from_toml,
        r"setup\.py": from_setup_py,
        r"setup\.cfg": from_setup_cfg,
        r"environment\.ya?ml": from_conda,
        r".*": from_requirements_file,
    }
    return next(reader for names, reader in readers.items() if re.fullmatch(names, file.name))


def entries_of(file: Path) -> list[Entry]:
    """Parses a manifest. If that fails, any word in it may be a package."""
    reader = reader_of(file)
    try:
        return applicable(reader(file))
    except OSError:
        return []
    except (ValueError, KeyError, AttributeError, SyntaxError, ImportError, configparser.Error):
        words = set(re.findall(r"[\w.-]+", read_text(file)))
        is_lock = reader in (from_pipfile_lock, from_toml_lock)
        return [
            Entry("locks", word, "?") if is_lock else Entry("uses", word) for word in sorted(words)
        ]


def installed_version(name: str, folders: Iterable[object]) -> str:
    """Returns the version of a package in the first of the folders that has it, or ""."""
    found = metadata.distributions(name=name, path=[str(folder) for folder in folders])
    return next((distribution.version for distribution in found), "")


def main(names: str, start: Path) -> None:
    for file in map(Path, sys.stdin.read().splitlines()):
        standing = "secondary" if is_secondary(file) else ""
        for kind, name, wanted, *_ in entries_of(file):
            name = normalized(name)
            if not re.search(names, name):
                continue
            found = installed_version(name, sys.path)
            print(kind, name, " ".join(wanted.split()), found, file, "", standing, sep="\t")

            # The code of another module runs in the environment that it has.
            if file.parent != start and file.parent not in start.parents:
                for packages in file.parent.glob("*venv/lib/*/site-packages"):
                    if (its_own := installed_version(name, [packages])) not in ("", found):
                        print("pins", name, its_own, found, file, packages, sep="\t")


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
