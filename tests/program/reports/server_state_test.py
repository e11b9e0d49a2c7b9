"""The keys and values in a report are those that the simulated server has."""

import re

import pytest
from harness.locks import DELETE, SET, driver, explain, protocol, turn

pytestmark = pytest.mark.fixes(False)

CRASH = [{"crash": "A", "on": {"client": "A", "point": "acquired"}}]
PAIR = {"A": turn(), "B": turn("1s", "9s")}


@pytest.mark.parametrize("kind, value", [("string", '"<A\'s \\w+>"'), ("list", r"\[<A's \w+>\]"), ("set", r"\{<A's \w+>\}"),
                                         ("hash", r"\{<A's \w+>: 1\}"), ("zset", r"\{<A's \w+>: 1.0*\}"),
                                         ("stream", r"\{1-1\}")])
def test_key_of_each_type_is_shown(kind, value):
    result = explain(driver("stored_values", type=kind), clients=PAIR, faults=CRASH)
    assert re.search(f"n1 has job = {value}, without a TTL; A's acquire last changed it at 0.00", result.text)
    assert "no key that can block" not in result.text


def test_full_list_is_shown_and_its_holders_got_their_replies():
    take = "if redis.call('LLEN', KEYS[1]) < $permits then return redis.call('RPUSH', KEYS[1], 'x') > 0 and 1 end return 0"
    lock = protocol(acquire=[{"script": take.replace("$permits", "tonumber(ARGV[1])"), "args": ["$permits"], "expect": 1}],
                    release=[{"send": ["RPOP", "$key"]}]) | {"permits": 2}
    result = explain(lock, clients={"A": turn(), "C": turn("200ms"), "B": turn("1s", "9s")},
                     faults=[*CRASH, {"crash": "C", "on": {"client": "C", "point": "acquired"}}])
    assert "n1 has job = [x, x], without a TTL" in result.text


def test_crash_after_an_answered_acquire_is_no_missing_reply():
    result = explain(driver("stored_values", type="list"), clients=PAIR, faults=CRASH)
    assert result.bugs == {"progress"} and not result.weaknesses


@pytest.mark.parametrize("kind", ["string", "set", "hash", "zset"])
def test_values_of_a_failed_comparison_are_shown_in_full(kind):
    result = explain(driver("stored_values", type=kind, encodes=True), clients=PAIR)
    assert re.search(r'the key has: "([0-9a-f]{32})".* it was sent: \1 ', result.text)


def test_release_that_spares_its_own_key_is_the_faulty_command():
    lock = protocol(acquire=[SET | {"send": [word.replace("$token", "v:$token") for word in SET["send"]]}], release=[DELETE])
    result = explain(lock, clients={"A": turn(), "B": turn("1s", "0s")})
    assert re.search(r"> [\d.]+ s script job .* the key has: v:(\S+) [\d.]+ s it was sent: \1 ", result.text)


def test_comparison_that_matches_shows_no_value():
    assert "the key has" not in explain(driver("stored_values", type="string"), clients=PAIR, faults=CRASH).text
