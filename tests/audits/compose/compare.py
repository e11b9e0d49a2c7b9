#!/usr/bin/env python3
"""Checks that Holdfast reads generated Compose projects as Compose does, or refuses them.

Compose resolves each project into one file without variables. Holdfast must find the same directives in that file as in the
project. If it stops at a file that is not listed, the comparison follows its advice and lists the file. No container is started.
"""

import argparse
import collections
import json
import random
import re
import subprocess
import sys
import tempfile
from pathlib import Path

DIRECTIVES = {"appendonly": ["yes", "no"], "appendfsync": ["always", "everysec", "no"], "maxmemory": ["1mb", "2mb"],
              "maxmemory-policy": ["noeviction", "allkeys-lru", "volatile-ttl"]}
BASES = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"]
IMAGES = ["redis:7.4", "redis:8.8", "valkey/valkey:9.1", "redis/redis-stack-server:7.4.0-v3", "bitnami/redis:7.4"]


def variable(directive):
    return directive.upper().replace("-", "_")


class Project:
    """Writes a random project into `folder`. JSON is valid YAML."""

    def __init__(self, rng, folder):
        self.rng, self.folder, self.image = rng, folder, rng.choice(IMAGES)
        self.base = rng.choice(BASES)
        self.write("a.conf", self.lines())
        self.write("b.conf", self.lines())
        base = self.document(is_base=True)
        env = self.assignments()

        if rng.random() < 0.25:
            self.write("common/base.yaml", self.document(is_base=True))
            self.write("common/extra.env", self.env_file())
            base["services"]["redis"]["extends"] = {"file": "common/base.yaml", "service": "redis"}
        if rng.random() < 0.2:
            self.write("more.yaml", rng.choice([{"services": {"web": {"image": "nginx"}}}, self.document(is_base=True)]))
            base["include"] = [rng.choice(["more.yaml", {"path": ["more.yaml"]}])]
        if rng.random() < 0.6:
            self.write(rng.choice(BASES).replace(".y", ".override.y"), self.document())
        if rng.random() < 0.25:
            self.write("prod.yaml", self.document())
            env += f"COMPOSE_FILE={self.base}:prod.yaml\n"
        self.write(self.base, base)
        self.write(".env", env)
        self.write("extra.env", self.env_file())

    def write(self, name, content):
        (self.folder / name).parent.mkdir(exist_ok=True)
        (self.folder / name).write_text(content if isinstance(content, str) else json.dumps(content, indent=1))

    def some(self):
        return [(name, self.rng.choice(DIRECTIVES[name])) for name in self.rng.sample(list(DIRECTIVES), self.rng.randint(1, 3))]

    def lines(self):
        return "".join(f"{name} {value}\n" for name, value in self.some())

    def flags(self):
        forms = ["{1}", "{1}", "${{{0}:-{1}}}", "${{{0}-{1}}}", "${{UNSET:-${{{0}:-{1}}}}}"]
        return " ".join(f"--{name} " + self.rng.choice(forms).format(variable(name), value) for name, value in self.some())

    def assignments(self):
        forms = ["{}={}", "{}='{}'", '{}="{}"', "export {}={} # Why", "{} = {}\r", "{}: {}", "# {}={}", 'NOTE="\n{}={}\n"',
                 "NOTE='It\\'s\n{}={}\n'", 'OTHER={1}\n{0}="$OTHER"']
        return "".join(self.rng.choice(forms).format(variable(name), value) + "\n" for name, value in self.some())

    def env_file(self):
        return self.assignments() + "".join(f'{name}="{self.flags()}"\n' for name in self.flag_variables())

    def flag_variables(self):
        return ["VALKEY_EXTRA_FLAGS", "REDIS_EXTRA_FLAGS" if "bitnami" in self.image else "REDIS_ARGS"]

    def document(self, is_base=False):
        rng, flags = self.rng, self.flags()
        name = rng.choice(self.flag_variables())
        choices = {
            "command": [f"redis-server {flags}", ["redis-server", *flags.split()], "redis-server /r.conf", None,
                        ["sh", "-c", "redis-server " + flags.replace("$", "$$")]],
            "environment": [{name: self.flags()}, [f"{name}={self.flags()}"], {"APPENDONLY": None}, ["APPENDFSYNC"]],
            "env_file": ["extra.env", [{"path": "extra.env"}]],
            "volumes": [["data:/data"], ["./data:/data"], ["data:/bitnami/redis/data"], ["/dev/shm/redis:/data"],
                        [{"type": "tmpfs", "target": "/data"}], ["./b.conf:/r.conf"]],
            "ports": [["6379"]]}
        service = {key: rng.choice(values) for key, values in choices.items() if rng.random() < (0.6 if is_base else 0.3)}
        definitions = {"configs": {"c": {"file": rng.choice(["a.conf", "b.conf"])}},
                       "volumes": {"data": rng.choice([None, None, {"driver_opts": {"type": "tmpfs", "device": "tmpfs"}}])}}
        if is_base:
            service |= {"image": self.image, "configs": [{"source": "c", "target": "/r.conf"}]}
        document = {key: value for key, value in definitions.items() if is_base or rng.random() < 0.3}
        return document | {"services": {"redis": service} if service else {}}


def reading(holdfast, folder, config):
    """Returns the server's directives and version, or else the error."""
    file = {"servers": {"n1": {"config": config}}, "lock": {"ttl": "2s", "watchdog": False}, "work": "100ms"}
    (folder / "lock.json").write_text(json.dumps(file))
    done = subprocess.run([holdfast, "test", "lock.json", "--row", "no fault", "--jobs", "1"], cwd=folder, capture_output=True,
                          text=True)
    if done.returncode == 2:
        return done.stderr
    evidence = min((folder / "reports-out/test/lock.evidence").iterdir()).read_text()
    return json.loads(re.sub(r"(?m)^//.*", "", evidence))["servers"]["n1"]


def compare(holdfast, compose, number, folder):
    """Returns the outcome of the project with this number."""
    config = [Project(random.Random(number), folder).base + "#redis"]
    resolved = subprocess.run([compose, "config"], cwd=folder, capture_output=True, text=True, env={"HOME": str(folder)})
    if resolved.returncode != 0:
        return "invalid for Compose"
    (folder / "resolved.yaml").write_text(resolved.stdout)

    found = reading(holdfast, folder, config)
    while isinstance(found, str) and (advice := re.search(r'if you deploy it, add "(.*?)"', found)):
        found = reading(holdfast, folder, config := [*config, advice[1]])
    if isinstance(found, str):
        return "refused"
    expected = reading(holdfast, folder, "resolved.yaml#redis")
    if found != expected:
        print(f"project {number}: Holdfast reads {found}\n  but Compose gives {expected}")
        return "MISREAD"
    return "read alike" if len(config) == 1 else "read alike after listing a file"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("holdfast", type=Path, help="the program")
    parser.add_argument("compose", type=Path, help="the program docker-compose")
    parser.add_argument("--first", type=int, default=0, help="the number of the first project")
    parser.add_argument("--count", type=int, default=200, help="how many projects to compare")
    arguments = parser.parse_args()

    outcomes = collections.Counter()
    for number in range(arguments.first, arguments.first + arguments.count):
        with tempfile.TemporaryDirectory(prefix="project") as folder:
            outcomes[compare(arguments.holdfast.resolve(), arguments.compose.resolve(), number, Path(folder))] += 1
    print(", ".join(f"{count} {outcome}" for outcome, count in outcomes.most_common()))
    return 1 if outcomes["MISREAD"] or not outcomes["read alike"] else 0


if __name__ == "__main__":
    sys.exit(main())
