"""Errors that the comparison must notice. Each changes a scenario so that the simulator acts as if it had the error."""

import copy

from generate import milliseconds


def failure_detection_is_750_ms_slower(scenario):
    for settings, key in (scenario["servers"]["n1"], "down_after"), (scenario.get("cluster", {}), "node_timeout"):
        if key in settings:
            settings[key] = f"{milliseconds(settings[key]) + 750}ms"


def healed_link_delivers_at_once(scenario):
    for fault in scenario["faults"]:
        if "partition" in fault and "for" in fault and fault.get("mode", "hold") == "hold":
            fault["mode"] = "buffer"


def wait_has_the_rule_of_another_version(scenario):
    if "protocol" in scenario["lock"]:
        master = scenario["servers"]["n1"]
        master["version"] = "7.2" if master["version"] == "7.0" else "7.0"


def full_sync_starts_at_once(scenario):
    if "r1" in scenario["servers"] and any("restart_after" in fault for fault in scenario["faults"]):
        for server in scenario["servers"].values():
            server["repl_diskless_sync_delay"] = "0ms"


def moved_name_resets_connections(scenario):
    for fault in scenario["faults"]:
        if milliseconds(fault.get("name_moves_after", "1000ms")) < 1000:
            del fault["name_moves_after"]


def orderly_restart_saves_nothing(scenario):
    for fault in scenario["faults"]:
        if fault.get("orderly"):
            del fault["orderly"]


ERRORS = [failure_detection_is_750_ms_slower, healed_link_delivers_at_once, wait_has_the_rule_of_another_version,
          full_sync_starts_at_once, moved_name_resets_connections, orderly_restart_saves_nothing]


def with_error(scenario, error):
    """Returns a changed copy of the scenario, or None if the error cannot affect it."""
    changed = copy.deepcopy(scenario)
    error(changed)
    return None if changed == scenario else changed
