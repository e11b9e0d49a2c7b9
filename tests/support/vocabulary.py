#!/usr/bin/env python3
"""Usage: vocabulary.py

Generates the reference tables and the schema's names from the rows in reports/check/vocabulary/, and the tables of
keys from the schemas. A table shows the first line of each description. A page asks for one with a comment:

  <!-- keys of server -->             all keys of this definition; `scenario` and `protocol` are the schemas' roots
  <!-- keys of lock: ttl wait -->     these keys, and the names of the others in a last row
  <!-- steps -->                      the steps of a client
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
    fields: str  # As C++.

    def text(self, field):
        found = re.search(rf"\.{field} =((?:\s*{STRING})+)", self.fields)
        return "".join(map(json.loads, re.findall(STRING, found[1]))) if found else ""


def rows(*kinds):
    """Returns the rows with these macros, or all of them."""
    source = "".join((ROOT / f"reports/check/vocabulary/{name}.def").read_text()
                     for name in ("properties", "causes", "design_limits"))
    pattern = rf'(?m)^(\w+)\(\w+,\s+"([\w-]+)"((?:{STRING}|[^")])*)\)'
    return [Row(kind, name, fields) for kind, name, fields in re.findall(pattern, source) if not kinds or kind in kinds]


def names(*kinds):
    return [row.name for row in rows(*kinds)]


def markdown(lines):
    return "".join(f"| {' | '.join(cells)} |\n" for cells in lines)


def table(kinds):
    """Returns the Markdown table of the rows with these macros."""
    has_harm = kinds == ["PROPERTY"]
    lines = [["Name", *["Harm"] * has_harm, "What went wrong"], ["---"] * (2 + has_harm)]
    for row in rows(*kinds):
        name = f"`{row.name}`" + (f" † ({row.text('harm')})" if row.kind == "CHECKED_CAUSE" else "")
        lines.append([name, *[row.text("harm")] * has_harm, row.text("meaning")])
    return markdown(lines)


def updated_page(text):
    return re.sub(r"(<!-- generated: (.*) -->\n)(?:\|.*\n)*", lambda old: old[1] + table(old[2].split()), text)


def definitions():
    """Returns the objects of both schemas by name."""
    roots = {name: json.loads((ROOT / f"scenarios/{name}.schema.json").read_text()) for name in ("protocol", "scenario")}
    return roots["protocol"]["$defs"] | roots["scenario"]["$defs"] | roots


def quoted(keys):
    return ", ".join(f"`{key}`" for key in keys)


def summary(key):
    return key["description"].partition("\n")[0]


def key_table(name, selection):
    keys = definitions()[name]["properties"]
    shown = selection.split() or keys
    lines = [[quoted([key]), summary(keys[key])] for key in shown]
    if others := [key for key in keys if key not in shown]:
        lines.append([quoted(others), "See the schema."])
    return "| Key | Meaning |\n|---|---|\n" + markdown(lines)


def step_table():
    lines = []
    for name, step in definitions().items():
        if name.startswith("step_"):
            key, *options = step["properties"]
            lines.append([quoted([key]), summary(step["properties"][key]), quoted(options)])
    return "| Step | What the client does | Options |\n|---|---|---|\n" + markdown(lines)


def updated_keys(text):
    text = re.sub(r"(<!-- keys of (\w+):?(.*) -->\n)(?:\|.*\n)*", lambda old: old[1] + key_table(old[2], old[3]), text)
    return re.sub(r"(<!-- steps -->\n)(?:\|.*\n)*", lambda old: old[1] + step_table(), text)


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
GENERATED |= {f"scenarios/docs/{page}.md": updated_keys for page in ("format", "faults", "protocols", "applications")}

if __name__ == "__main__":
    for path, update in GENERATED.items():
        (ROOT / path).write_text(update((ROOT / path).read_text()))
