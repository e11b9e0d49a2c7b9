"""clang_tidy.py checks every changed file, in a small project that has no Git history."""

import os
import re
import shutil
import subprocess
import sys

import pytest
from harness.program import ROOT, read, write

pytestmark = pytest.mark.long  # The fast tests do not install clang-tidy.
FINDING = "inline int* planted() { return 0; }\n"
FILES = {
    "lib/one.cc": '#include "lib/outer.h"\n#ifdef NEVER\n#include "lib/optional.h"\n#endif\n',
    "lib/two.cc": '#include <public/api.h>\n#include "table.def"\n',
    "lib/unbuilt.cc": '#include "lib/outer.h"\n',
    "lib/outer.h": '#pragma once\n#include "lib/inner.h"\n',
    "lib/inner.h": "#pragma once\n",
    "lib/optional.h": "#pragma once\n",
    "lib/unused.h": "#pragma once\n",
    "lib/table.def": "",
    "include/public/api.h": "#pragma once\n",
}


def tidy(*options):
    """Returns the exit code, the files with findings, and the output."""
    result = subprocess.run([sys.executable, "-B", ROOT / "tests/project/lint/clang_tidy.py", *options],
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    print(result.stdout)
    files = re.findall(rf"{re.escape(os.getcwd())}/(\S+):\d+:\d+: error: .*modernize-use-nullptr", result.stdout)
    return result.returncode, set(files), result.stdout


@pytest.fixture(autouse=True)
def project(isolation):
    for name in ".clang-tidy", ".gitignore", "CMakePresets.json":
        shutil.copy(ROOT / name, name)
    write("CMakeLists.txt", "cmake_minimum_required(VERSION 3.25)\nproject(p CXX)\nset(CMAKE_EXPORT_COMPILE_COMMANDS ON)\n"
                            "include_directories(${PROJECT_SOURCE_DIR} include)\n"
                            "add_library(p lib/one.cc lib/two.cc lib/old.cc)\n")
    for name, text in (FILES | {"lib/old.cc": FINDING, ".ci/unchecked.txt": "lib/old.cc\n", ".ci/tidy-passed.txt": ""}).items():
        write(name, text)
    subprocess.run(["git", "init", "-q"], check=True)
    assert "checked 9 of 9 files" in tidy()[2]


@pytest.mark.parametrize("file", [*FILES, "lib/new.cc", "lib/new.h"])
def test_finding_in_a_changed_file_is_reported_until_it_is_fixed(file):
    write(file, FILES.get(file, "") + FINDING)
    assert tidy()[:2] == tidy()[:2] == (1, {file})
    write(file, read(file).replace("0;", "nullptr;"))
    assert "checked 1 of" in tidy()[2]
    assert "checked 0 of" in tidy()[2]


def test_finding_in_a_header_is_reported_in_a_checkout_behind_a_symbolic_link():
    shutil.rmtree("build")
    os.symlink("work", "../link")
    os.environ["PWD"] = os.path.abspath("../link")
    write("lib/inner.h", FILES["lib/inner.h"] + FINDING)
    assert tidy()[:2] == (1, {"lib/inner.h"})


def test_findings_of_all_units_are_reported():
    for file in "lib/two.cc", "lib/unbuilt.cc":
        write(file, FINDING)
    assert tidy()[:2] == (1, {"lib/two.cc", "lib/unbuilt.cc"})


def test_full_pass_and_new_settings_check_all_files():
    assert "9 of 9" in tidy("--all")[2]
    write(".clang-tidy", read(".clang-tidy") + "# Changed.\n")
    assert "9 of 9" in tidy()[2]
