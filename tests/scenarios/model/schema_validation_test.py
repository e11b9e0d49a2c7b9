"""Validates the bundled scenario and protocol files against the JSON Schemas."""

import inspect
import unittest

import jsonschema
from harness.program import ROOT, read_json

SCHEMAS = {kind: read_json(ROOT / f"scenarios/{kind}.schema.json") for kind in ("scenario", "protocol")}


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
                    self.assertEqual(errors(kind, read_json(file)), [])

    def test_rejects_invalid_scenarios(self):
        valid = read_json(ROOT / "scenarios/catalogue/pauses/gc-pause.json")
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
        valid = read_json(ROOT / "scenarios/protocols/set-nx-px.json")
        for change in ({"acquire": []}, {"every": "1s"}, {"claim": "always"}):
            with self.subTest(change=change):
                self.assertTrue(errors("protocol", valid | change))
