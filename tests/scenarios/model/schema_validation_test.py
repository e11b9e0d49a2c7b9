"""Validates the bundled scenario and protocol files against the JSON Schemas."""

import inspect
import json
import pathlib
import re
import unittest

import jsonschema

ROOT = pathlib.Path(__file__).resolve().parents[3]
STRING_OR_COMMENT = re.compile(r'("(?:[^"\\]|\\.)*")|//[^\n]*|/\*.*?\*/', re.DOTALL)


def load(path):
    """Parses a JSON file that may contain comments."""
    text = (ROOT / path).read_text(encoding="utf-8")
    return json.loads(STRING_OR_COMMENT.sub(lambda match: match[1] or "", text))


SCHEMAS = {kind: load(f"scenarios/{kind}.schema.json") for kind in ("scenario", "protocol")}


def errors(kind, document):
    store = {schema["$id"]: schema for schema in SCHEMAS.values()}
    if "registry" in inspect.signature(jsonschema.Draft202012Validator).parameters:  # Since jsonschema 4.18.
        import referencing

        lookup = {"registry": referencing.Registry().with_contents(store.items())}
    else:
        lookup = {"resolver": jsonschema.RefResolver.from_schema(SCHEMAS[kind], store=store)}
    validator = jsonschema.Draft202012Validator(SCHEMAS[kind], **lookup)
    return [error.message for error in validator.iter_errors(document)]


class SchemaValidation(unittest.TestCase):
    def test_schemas_are_valid(self):
        for schema in SCHEMAS.values():
            jsonschema.Draft202012Validator.check_schema(schema)

    def test_accepts_bundled_files(self):
        for kind, folder, minimum in (
            ("scenario", "scenarios/catalogue", 100),
            ("scenario", "tests/bench/workloads", 2),
            ("scenario", "scenarios/examples/sweep", 4),
            ("protocol", "scenarios/protocols", 10),
        ):
            files = sorted((ROOT / folder).rglob("*.json"))
            self.assertGreaterEqual(len(files), minimum, folder)
            for file in files:
                with self.subTest(file=file):
                    self.assertEqual(errors(kind, load(file)), [])

    def test_rejects_invalid_scenarios(self):
        valid = load("scenarios/catalogue/pauses/gc-pause.json")
        for change in (
            {"unknown": 1},
            {"until": "10 seconds"},
            {"lock": {"protocol": {"name": "incomplete"}}},
            {"clients": {"A": [{"slep": "1s"}]}},
            {"faults": [{"pause": "A"}]},
            {"faults": [{"pause": "A", "at": "1s", "unknown": 1}]},
            {"expect": {"unknown": "holds"}},
        ):
            with self.subTest(change=change):
                self.assertTrue(errors("scenario", valid | change))

    def test_rejects_invalid_protocols(self):
        valid = load("scenarios/protocols/set-nx-px.json")
        for change in ({"acquire": []}, {"every": "1s"}, {"claim": "always"}):
            with self.subTest(change=change):
                self.assertTrue(errors("protocol", valid | change))


if __name__ == "__main__":
    unittest.main()
