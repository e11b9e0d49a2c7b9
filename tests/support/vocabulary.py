#!/usr/bin/env python3
"""Usage: vocabulary.py

Generates the reference tables and the schema's names from the rows in reports/check/vocabulary/.
"""

import dataclasses
import json
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
STRING = r'"(?:\\.|[^"\\])*"'


@dataclasses.dataclass
class Row:
    kind: str  # The row's macro.
    name: str
    example: str
    fields: str  # As C++.

    def text(self, field):
        found = re.search(rf"\.{field} =((?:\s*{STRING})+)", self.fields)
        return "".join(map(json.loads, re.findall(STRING, found[1]))) if found else ""


def rows(*kinds):
    """Returns the rows with these macros, or all of them."""
    source = "".join((ROOT / f"reports/check/vocabulary/{name}.def").read_text()
                     for name in ("properties", "causes", "design_limits"))
    pattern = rf'(?m)((?:^// .*\n)*)^(\w+)\(\w+,\s+"([\w-]+)"((?:{STRING}|[^")])*)\)'
    return [Row(kind, name, " ".join(comment.replace("// ", "").split()), fields)
            for comment, kind, name, fields in re.findall(pattern, source) if not kinds or kind in kinds]


def names(*kinds):
    return [row.name for row in rows(*kinds)]


def table(kinds):
    """Returns the Markdown table of the rows with these macros."""
    has_harm = kinds == ["PROPERTY"]
    lines = [["Name", *["Harm"] * has_harm, "What went wrong", "Example"], ["---"] * (3 + has_harm)]
    for row in rows(*kinds):
        name = f"`{row.name}`" + (f" † ({row.text('harm')})" if row.kind == "CHECKED_CAUSE" else "")
        lines.append([name, *[row.text("harm")] * has_harm, row.text("meaning"), row.example])
    return "".join(f"| {' | '.join(cells)} |\n" for cells in lines)


def updated_page(text):
    return re.sub(r"(<!-- generated: (.*) -->\n)(?:\|.*\n)*", lambda old: old[1] + table(old[2].split()), text)


def updated_schema(text):
    checks = names("PROPERTY", "CHECKED_CAUSE")
    enums = {"check": checks, "diagnosis": [name for name in names() if name not in checks],
             "data_property": [row.name for row in rows() if "kDeclaration" in row.fields]}
    for key, words in enums.items():
        listed = json.dumps(words, indent=2).replace("\n", "\n      ")
        text, count = re.subn(rf'(?m)(^    "{key}": {{\s*"enum": )\[[^]]*\]', rf"\1{listed}", text)
        assert count == 1, f"the schema must define {key}"
    return text


GENERATED = {"scenarios/docs/contract.md": updated_page, "scenarios/scenario.schema.json": updated_schema}

if __name__ == "__main__":
    for path, update in GENERATED.items():
        (ROOT / path).write_text(update((ROOT / path).read_text()))
