"""Runs the checks of .clang-tidy on the C and C++ files of the project in the working directory.

By default, checks each file that has not yet passed with its present content, and an includer of each such header.
.ci/tidy-passed.txt records what has passed, so neither the Git history nor an earlier build is needed.
"""

import argparse
import collections
import concurrent.futures
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

TIDY = "clang-tidy-19"
SETTINGS, PASSED, UNCHECKED = ".clang-tidy", Path(".ci/tidy-passed.txt"), Path(".ci/unchecked.txt")
BUILD = Path("build/tidy")
SOURCES, HEADERS = (".c", ".cc"), (".h", ".def")

# Sources that one call of clang-tidy checks together, and their compiler options.
Unit = collections.namedtuple("Unit", "files options")


def output_of(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def project_files():
    names = output_of("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")
    return sorted({name for name in names if name.endswith(SOURCES + HEADERS) and os.path.isfile(name)})


def entry(file):
    """Returns the file's line in PASSED."""
    return f"{file} {hashlib.sha256(Path(file).read_bytes()).hexdigest()[:12]}"


def includes_of(file):
    return re.findall(r'(?m)^\s*#\s*include\s*["<](.*?)[">]', Path(file).read_text(errors="replace"))


def includers_by_file(files):
    """Maps each file to those that include it directly. An #include may name the file by any end of its path."""
    by_name = collections.defaultdict(list)
    for file in files:
        for name in includes_of(file):
            by_name[name].append(file)
    ends = {file: ["/".join(Path(file).parts[i:]) for i in range(len(Path(file).parts))] for file in files}
    return {file: [includer for end in ends[file] for includer in by_name[end]] for file in files}


def nearest_source(header, includers, rank):
    """Returns the source with the lowest rank among those that include the header most directly, or None."""
    level, seen = {header}, set()
    while level:
        if sources := [file for file in level if file.endswith(SOURCES)]:
            return min(sources, key=rank)
        seen |= level
        level = {includer for file in level for includer in includers[file]} - seen
    return None


def units_of_build():
    """Returns the build's unity groups and single files. Files of one group are known to compile together."""
    # clang cannot read GCC's precompiled headers.
    output_of("cmake", "--preset", "release", "-B", BUILD, "-DHOLDFAST_TESTS=ON", "-DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON")
    units = []
    for command in json.loads((BUILD / "compile_commands.json").read_text()):
        words = shlex.split(command["command"])
        files = includes_of(command["file"]) if "/Unity/" in command["file"] else [command["file"]]
        units.append(Unit([os.path.relpath(file) for file in files], words[1:words.index("-o")]))
    return units


def plan(changed, files, unchecked):
    """Returns the units that cover the changed files."""
    groups, includers = units_of_build(), includers_by_file(files)
    group_of = {file: group for group in reversed(groups) for file in group.files}

    # Each header follows its includer, in case that includes it only under a condition.
    chosen = {file: [file] for file in changed if file.endswith(SOURCES)}
    for header in (file for file in changed if file.endswith(HEADERS)):
        def rank(source):
            is_namesake = Path(source).stem == Path(header).stem
            return source not in chosen, source not in group_of, source in unchecked, not is_namesake, source
        source = nearest_source(header, includers, rank) or header
        chosen.setdefault(source, [source]).extend([header] if header.endswith(".h") and source != header else [])

    units = {}
    for source, together in sorted(chosen.items()):
        # A file that this machine does not build gets the options of the nearest one that it does.
        nearest = source if source in group_of else max(group_of, key=lambda file: (
            file.endswith(".c") == source.endswith(".c"), len(os.path.commonpath([file, source]))))
        key = group_of[source].files[0] if source in group_of else source
        units.setdefault(key, Unit([], group_of[nearest].options)).files.extend(together)
    return sorted(units.values(), key=lambda unit: -len(unit.files))


def check(number, unit, tidy_options):
    """Prints the findings of a unit. Returns whether it has none."""
    # The static analyzer examines included sources only if the path of the main file contains "UnifiedSource".
    main = BUILD / f"UnifiedSource{number}{'.c' if unit.files[0].endswith('.c') else '.cc'}"
    main.write_text("".join(f'#include "{os.path.abspath(file)}"\n' for file in unit.files))
    result = subprocess.run([TIDY, "--quiet", *tidy_options, main, "--", *unit.options, "-Wno-unknown-warning-option"],
                            env=os.environ | {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"},  # Huge pages make it faster.
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    if result.returncode != 0:
        print(result.stdout, end="", flush=True)
    return result.returncode == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--all", action="store_true", help="check every file, and record nothing")
    parser.add_argument("--analyzer", action="store_true", help="like --all, with the slow checks of the static analyzer")
    arguments = parser.parse_args()
    is_full_pass = arguments.all or arguments.analyzer
    os.environ["PWD"] = os.getcwd()  # Through a symbolic link, CMake would give the headers other paths.

    files, unchecked = project_files(), set(UNCHECKED.read_text().splitlines())
    entries = {file: entry(file) for file in [SETTINGS, *files] if file not in unchecked}
    passed = set(PASSED.read_text().splitlines())
    if is_full_pass or entries[SETTINGS] not in passed:
        passed = set()
    changed = [file for file in entries if entries[file] not in passed]

    checks = ["-clang-analyzer-*", "-bugprone-suspicious-include"]
    if arguments.analyzer:
        checks = ["-*", *re.findall(r"clang-analyzer\S+", output_of(TIDY, "--list-checks"))]
    # clang-tidy sees the sources of a unit as headers.
    shown = f"^{re.escape(os.getcwd())}/({'|'.join(map(re.escape, entries))})$"
    options = [f"--checks={','.join(checks)}", f"--header-filter={shown}"]
    units = plan(changed, files, unchecked) if changed else []
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        if not all(list(pool.map(check, range(len(units)), units, [options] * len(units)))):
            sys.exit("clang-tidy: see the findings above")

    print(f"clang-tidy: checked {len(set(changed) - {SETTINGS})} of {len(entries) - 1} files, without a finding")
    record = "".join(f"{line}\n" for line in entries.values())
    if not is_full_pass and record != PASSED.read_text():
        PASSED.write_text(record)
        print(f"Commit {PASSED} with your change, so that these files are not checked again.")


if __name__ == "__main__":
    main()
