"""Compares the schema of a driver's messages with the examples of its page, and with the code."""

import json
import re

import jsonschema
import pytest
from harness.program import ROOT, read

SCHEMA = json.loads(read(ROOT / "scenarios/drivers/messages.schema.json"))
SIDES = {">": "to_driver", "<": "from_driver"}


def messages(side):
    return {one["properties"]["type"]["const"]: one["properties"] for one in SCHEMA["$defs"][side]["oneOf"]}


@pytest.mark.parametrize("mark, side", SIDES.items())
def test_examples_have_only_the_defined_fields(mark, side):
    examples = re.findall(rf"(?m)^{mark} (.*)", read(ROOT / "scenarios/drivers/README.md"))
    assert examples
    for example in map(json.loads, examples):
        jsonschema.validate(example, SCHEMA | {"$ref": f"#/$defs/{side}"})
        assert set(example) <= set(messages(side)[example["type"]])


@pytest.mark.parametrize("side", SIDES.values())
def test_program_knows_each_message_and_field(side):
    files = [*(ROOT / "scenarios/src/clients/external").rglob("*.cc"), *(ROOT / "sim/runtime").rglob("*.cc")]
    known = set(re.findall(r'"(\w+)(?=\\?")', "".join(map(read, files))))
    defined = {word for name, fields in messages(side).items() for word in (name, *fields)}
    assert defined <= known
