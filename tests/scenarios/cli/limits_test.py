"""The keys "work", "survives" and "max_unused" in `holdfast run`. Usage: limits_test.py HOLDFAST"""

import unittest

from project import Project

LOCK = {"servers": {"n1": {}}, "lock": {"ttl": "2s", "watchdog": False}, "seeds": 6}


class Keys(Project):
    def run_with(self, keys, status=0):
        self.write("a.json", LOCK | keys)
        return self.holdfast("run a.json", status=status)

    def test_invalid_values_are_errors(self):
        for keys, error in (({"work": "0.5ttl"}, "must not change with the TTL"),
                            ({"work": "10us"}, "1ms or longer"),
                            ({"survives": ["pause"]}, "must be an object"),
                            ({"survives": {"pause": "1ttl"}}, "must not change with the TTL"),
                            ({"survives": {"pause": "0s"}}, "longer than 0s"),
                            ({"survives": {"pause": False}}, "must be true or a duration"),
                            ({"app": {}, "max_unused": "1s"}, "does not apply to an application")):
            self.assertIn(error, self.run_with(keys, status=2))

    def test_default_clients_do_the_job(self):
        self.assertNotIn("warning", self.run_with({"work": "1s"}))
        self.assertIn("two holders", self.run_with({"work": "3s"}, status=1))

    def test_keys_without_effect_get_a_warning(self):
        clients = {"A": {"count": 2, "steps": [{"acquire": "k", "wait": "9s"}, {"work": "1s"}, {"release": "k"}]}}
        output = self.run_with({"work": "1s", "survives": {"pause": "1s"}, "clients": clients})
        self.assertEqual(output.count("only holdfast test reads it"), 2)


if __name__ == "__main__":
    unittest.main()
