"""A server's "config" that points into a Compose file, a chart's values or a manifest."""

import json
import random
import shlex
import textwrap
from pathlib import Path

import pytest
from harness.program import holdfast, read, read_json, run_scenario, write

POLICY = "maxmemory-policy"
EVICTS = {POLICY: "allkeys-lru"}
FLAG = "--maxmemory-policy allkeys-lru"
SECRET = "hunter2"


def lock_file(config="compose.yaml#redis", **keys):
    return {"servers": {"n1": {"config": config, **keys}}, "lock": {"ttl": "2s", "watchdog": False}, "work": "100ms"}


def compose(service, top="", name="compose.yaml"):
    """Writes a file with the service `redis`, whose image is Redis 7.4 unless `service` has another."""
    image = "" if "image:" in service or "extends:" in service else "image: redis:7.4\n"
    write(name, top + "\nservices:\n  web:\n    build: .\n  redis:\n" + textwrap.indent(image + service, "    ") + "\n")


def settings(file=None, *options):
    """Returns the directives and the version of n1, as a saved run has them, and the warnings."""
    write("lock.json", file or lock_file())
    result = holdfast("test lock.json --jobs 1 --row", "no fault", *options)
    saved = min(Path("reports-out/test/lock.evidence").iterdir())
    assert SECRET not in result.text + read(saved)
    server = read_json(saved)["servers"]["n1"]
    return server["config"] | {"version": server.get("version"), "warnings": " ".join(result.searches[0]["warnings"])}


def has(expected, file=None, *options):
    found = settings(file, *options)
    return {name: found.get(name) for name in expected} == expected


def error(file=None):
    text = run_scenario(file or lock_file(), "--seeds=1", status=2).text
    assert SECRET not in text
    return text


# -- Pull requests

def test_pull_request_that_adds_a_policy_misses_the_requirement():
    write("lock.json", lock_file("compose.yml") | {"survives": {"eviction": True}})
    compose("command: redis-server --maxmemory 200mb", name="compose.yml")
    holdfast("test lock.json --row eviction")
    compose(f"command: redis-server --maxmemory 200mb {FLAG}", name="compose.yml")
    assert holdfast("test lock.json --row eviction", status=1).searches[0]["table"][0]["missed"]


def test_baseline_names_the_change_and_ignores_other_services():
    write("lock.json", lock_file())
    compose("command: --maxmemory 200mb")
    holdfast("test lock.json --update")
    write("compose.yaml", read("compose.yaml").replace("build: .", "image: ${UNSET}\n    command: a | b"))
    assert " -> " not in holdfast("test lock.json --row eviction").text

    compose(f"image: redis:7.2\ncommand: --maxmemory 200mb {FLAG}")
    text = holdfast("test lock.json --row eviction", status=1).text
    assert 'servers.n1.config.maxmemory-policy: "noeviction" -> "allkeys-lru"' in text
    assert 'servers.n1.version: "7.4" -> "7.2"' in text


# -- Commands

@pytest.mark.parametrize("service", [
    f"command: {FLAG}",
    f"command: >\n  redis-server --requirepass '{SECRET} x'\n  {FLAG}",
    'command: ["/usr/local/bin/redis-server", "--maxmemory-policy", allkeys-lru, --port, 1]',
    f"command:\n- redis-server\n- {FLAG}",
    f'command: sh -c "exec redis-server {FLAG}"',
    f"command:\n- /bin/sh\n- -ec\n- |\n  # It's a comment.\n  mkdir -p /data && redis-server \\\n    {FLAG}\n",
    f"entrypoint: redis-server --maxmemory-policy volatile-ttl\ncommand: {FLAG}",
    f"entrypoint: [sh, -c]\ncommand: [docker-entrypoint.sh {FLAG}]",
    "command: --maxmemory-policy ${UNSET:-${ALSO_UNSET-allkeys-lru}}",
    "command: --maxmemory-policy ${FROM_FILE:-noeviction}",
    "command: redis-server $FLAGS",
    f"command: --requirepass ${{UNSET:?set it}} --port $PORT --masterauth ${{DB_PASSWORD}} {FLAG}",
    f"command: redis-server ${{DB_PASSWORD:+--requirepass $DB_PASSWORD}} --masterauth ${{EMPTY:-}} {FLAG}",
    """command: [sh, -c, 'redis-server --requirepass "$$(cat /run/secrets/a)" --maxmemory-policy $$P']\n"""
    "environment: [P=allkeys-lru]",
    "command: sh -c 'redis-server $$FLAGS'\nenv_file: .env",
    "<<: [*evicts, *keeps]",
    "<<: *keeps\ncommand: *flags",
    "extends: {file: base/base.yaml, service: redis}",
    f"image: valkey/valkey:8\nenvironment: {{VALKEY_EXTRA_FLAGS: {FLAG}}}",
    f"image: redis/redis-stack-server:7.4.0-v3\nenvironment: {{REDIS_ARGS: {FLAG}}}",
    f"image: bitnami/redis:7.4\nenvironment: [REDIS_EXTRA_FLAGS={FLAG}, REDIS_PASSWORD]",
    f"image: bitnami/redis:7.4\ncommand: /opt/bitnami/scripts/redis/run.sh {FLAG}",
    f"image: corp.example/mirror/redis:7.4\ncommand: redis-server {FLAG}",
])
def test_each_way_to_write_a_flag_is_read(service):
    write(".env", f"# A comment\r\nexport FROM_FILE=allkeys-lru # Why\r\nFLAGS=\"--maxmemory-policy $FROM_FILE\"\n"
                  f"DB_PASSWORD='{SECRET}\" ;'\n")
    compose("command: ./redis.conf\nvolumes: [./redis.conf:/data/redis.conf]", name="base/base.yaml")
    write("base/redis.conf", "maxmemory-policy allkeys-lru")
    compose(service, f"x-a: &evicts\n  command: &flags {FLAG}\nx-b: &keeps\n  command: --maxmemory-policy noeviction")
    assert has(EVICTS)


def test_generated_commands_mean_the_same_as_their_lines_in_a_file():
    lines = [["appendonly", "yes"], ["appendonly", "no"], ["save", ""], ["save", "60", "1"], ["save", "900 1"],
             ["maxmemory", "1gb"], [POLICY, "volatile-ttl"], ["requirepass", "a'b\" ;#>&"], ["rename-command", "KEYS", ""]]
    generator = random.Random(1)
    for _ in range(5):
        chosen = generator.choices(lines, k=5)
        write("redis.conf", "".join(" ".join([name, *map(json.dumps, rest)]) + "\n" for name, *rest in chosen))
        expected = settings(lock_file("redis.conf", version="7.4")) | {"warnings": ""}
        words = ["redis-server", *(word for name, *rest in chosen for word in ["--" + name, *rest])]
        for command in (words, shlex.join(words), shlex.join(["sh", "-c", shlex.join(words)])):
            compose("command: " + json.dumps(command))
            assert settings() | {"warnings": ""} == expected


def test_shell_keeps_extra_flags_from_the_server():
    compose("image: valkey/valkey:8\ncommand: sh -c valkey-server\nenvironment: {VALKEY_EXTRA_FLAGS: --appendonly yes}")
    assert has({"appendonly": "no"})


def test_file_from_windows_gives_the_same_result():
    compose(f"command: >\n  redis-server\n  {FLAG}")
    Path("compose.yaml").write_bytes(b"\xef\xbb\xbf" + Path("compose.yaml").read_bytes().replace(b"\n", b"\r\n"))
    assert has(EVICTS | {"version": "7.4"})


def test_own_environment_has_no_effect(monkeypatch):
    monkeypatch.setenv("POLICY", "allkeys-lru")
    compose("command: --maxmemory-policy ${POLICY:-noeviction}")
    assert has({POLICY: "noeviction"})


def test_later_file_replaces_the_command_and_an_unlisted_override_is_named():
    compose("command: --appendonly yes")
    write("compose.override.yaml", f"services:\n  redis:\n    command: {FLAG}")
    assert 'add "compose.override.yaml#redis" to "config", and otherwise "!compose.override.yaml"' in error()
    assert has({"appendonly": "yes"}, lock_file(["compose.yaml#redis", "!compose.override.yaml"]))
    assert has(EVICTS | {"appendonly": "no", "version": "7.4"}, lock_file(["compose.yaml#redis", "compose.override.yaml#redis"]))


@pytest.mark.parametrize("end", ["\r", "\r\n"])
def test_override_is_read_with_any_line_ending(end):
    compose("command: --appendonly yes")
    write("compose.override.yaml", end.join(["services:", "  redis:", f"    command: {FLAG}", ""]))
    assert "can configure redis" in error()
    assert has(EVICTS, lock_file(["compose.yaml#redis", "compose.override.yaml#redis"]))


@pytest.mark.parametrize("service", [f"command:\N{NO-BREAK SPACE}{FLAG}", f"command:{FLAG}", f"- command: {FLAG}"])
def test_override_whose_service_is_no_mapping_is_refused(service):
    compose("command: --appendonly yes")
    write("compose.override.yaml", f"services:\n  redis:\n    {service}")
    assert "compose.override.yaml" in error()
    assert "must be a mapping" in error(lock_file(["compose.yaml#redis", "compose.override.yaml#redis"]))


def test_replica_must_be_one_in_the_lock_file():
    compose("command: redis-server --replicaof ${MASTER} 6379")
    assert 'add "replica_of" to n1' in error()
    file = lock_file(replica_of="n0")
    file["servers"] = {"n0": {}} | file["servers"]
    assert has({"version": "7.4"}, file)


# -- Files

@pytest.mark.parametrize("mount, top", [
    ("volumes: ['./conf/r.conf:/etc/redis/r.conf:ro']", ""),
    ("volumes: [data:/data, ./conf/:/etc/redis/]", ""),
    ("volumes: ['${PWD}/conf/r.conf:/etc/redis/r.conf', ./other:/etc]", ""),
    ("volumes: [{type: bind, source: conf, target: /etc/redis}]", ""),
    ("configs: [{source: c, target: /etc/redis/r.conf}]", "configs: {c: {file: ./conf/r.conf}}"),
    ("configs: [{source: c, target: /etc/redis/r.conf}]",
     "configs:\n  c:\n    content: |\n      appendonly no\n      maxmemory-policy ${P:-allkeys-lru}"),
])
def test_mounted_file_is_read_and_flags_replace_its_directives(mount, top):
    write("deploy/conf/r.conf", "appendonly no\nmaxmemory-policy allkeys-lru\n")
    compose(f"command: redis-server /etc/redis/r.conf --appendonly yes\n{mount}", top, "deploy/compose.yaml")
    assert has(EVICTS | {"appendonly": "yes"}, lock_file("deploy/compose.yaml#redis"))


def test_volume_hides_a_config_at_the_same_place():
    write("a.conf", "appendonly yes")
    write("b.conf", "maxmemory-policy allkeys-lru")
    compose("command: /r.conf\nconfigs: [{source: r, target: /r.conf}]\nvolumes: [./b.conf:/r.conf]",
            "configs: {r: {file: ./a.conf}}")
    assert has(EVICTS | {"appendonly": "no"})


def test_mounted_file_that_the_command_does_not_name_has_no_effect():
    write("redis.conf", "maxmemory-policy allkeys-lru")
    compose("volumes: [./redis.conf:/usr/local/etc/redis/redis.conf]")
    assert has({POLICY: "noeviction"})


def test_include_is_a_path_of_the_container():
    write("redis.conf", f"port 1\ninclude {Path.cwd()}/extra.conf")
    write("extra.conf", "maxmemory-policy volatile-ttl")
    write("mounted.conf", "maxmemory-policy allkeys-lru")
    compose(f"command: /r.conf\nvolumes: [./redis.conf:/r.conf, './mounted.conf:{Path.cwd()}/extra.conf']")
    assert has(EVICTS)
    compose("command: /r.conf\nvolumes: [./redis.conf:/r.conf]")
    assert has({POLICY: "noeviction", "include": "***"})


def test_file_of_a_built_image_must_be_listed():
    write("redis.conf", "maxmemory-policy allkeys-lru")
    compose("build: .\ncommand: redis-server /etc/redis.conf")
    assert "not mounted from the project" in error(lock_file(version="7.2"))
    assert has(EVICTS | {"version": "7.2"}, lock_file(["redis.conf", "compose.yaml#redis"], version="7.2"))


@pytest.mark.parametrize("mount, aof", [("tmpfs: /data", "no"), ("volumes: [{type: tmpfs, target: /data}]", "no"),
                                        ("volumes: [ram:/data]", "no"), ("volumes: [disk:/data]", "yes"),
                                        ("tmpfs: [/tmp]", "yes"), ("volumes: [/dev/shm/redis:/data]", "no"),
                                        ("volumes: [/srv/redis:/data]", "yes"), ("volumes: [./data:/data]", "yes")])
def test_data_in_memory_is_no_persistence(mount, aof):
    compose(f"command: --appendonly yes\n{mount}", top="volumes: {disk: , ram: {driver_opts: {type: tmpfs}}}")
    assert has({"appendonly": aof})


def test_bitnami_has_its_own_folder_for_data():
    compose("image: bitnami/redis:7.2\ntmpfs: /bitnami/redis/data")
    assert has({"appendonly": "no"})


def test_private_image_may_have_numbers_of_its_own():
    compose("image: ghcr.io/acme/redis:1.4.0\ncommand: redis-server --appendonly yes")
    assert has({"version": "7.2"}, lock_file(version="7.2"))


def test_default_in_a_script_does_not_hide_a_missing_env_file():
    compose("env_file: prod.env\ncommand: sh -c 'redis-server --maxmemory-policy $${POLICY:-noeviction}'")
    assert "prod.env" in error()


def test_sentinel_is_a_further_service():
    write("sentinel.conf", "sentinel monitor m redis 6379 2\nsentinel down-after-milliseconds m 1234\n")
    compose("")
    write("compose.yaml", read("compose.yaml") + "  sentinel:\n    image: redis:7.2\n    command: redis-sentinel /s.conf\n"
                                                 "    volumes: [./sentinel.conf:/s.conf]\n")
    assert has({"down-after-milliseconds": "1234", "version": "7.4"},
               lock_file(["compose.yaml#redis", "compose.yaml#sentinel"], sentinels=3))
    assert 'write "compose.yaml#redis" or "compose.yaml#sentinel"' in error(lock_file("compose.yaml"))


# -- Images

@pytest.mark.parametrize("image, declared, version", [
    ("redis:7.4-alpine", None, "7.4"), ("redis:7", "7.2", "7.2"), ("redis:7.2.4", "7.2", "7.2.4"), ("redis:latest", "7.0", "7.0"),
    ("docker.io/library/redis:6.2.14-alpine3.19@sha256:00", None, "6.2.14"), ("localhost:5000/redis:${TAG:-8.2}", None, "8.2"),
    ("redis@sha256:00", "7.2", "7.2"), ("valkey/valkey:8.1-alpine", None, "valkey-8.1"),
    ("bitnami/redis:7.2.4-debian-12-r9", None, "7.2.4"), ("redis/redis-stack:6.2.6-v17", None, "6.2"),
])
def test_version_comes_from_the_image(image, declared, version):
    compose(f"image: {image}\nvolumes: [a:/data, b:/bitnami]")
    assert has({"version": version, "warnings": ""}, lock_file(**{"version": declared} if declared else {}))


@pytest.mark.parametrize("image, release", [("redis", "Redis 8.12"), ("redis:alpine", "Redis 8.12"), ("redis:8", "Redis 8.12"),
                                            ("redis:7-alpine", "Redis 7.4"), ("valkey/valkey:9", "Valkey 9.2")])
def test_floating_tag_is_the_newest_release(image, release):
    compose(f"image: {image}\nvolumes: [data:/data]")
    assert f"Holdfast assumes {release}," in settings()["warnings"]


@pytest.mark.parametrize("image, aof", [("redis:7.4", "yes"), ("redis:8.4.2", "yes"), ("redis:8.8", "no"), ("redis:8", "no"),
                                        ("valkey/valkey:9.1", "no"), ("redis/redis-stack-server:7.4.0-v3", "no"),
                                        ("corp.example/mirror/redis:7.4", "no")])
def test_data_needs_a_volume_of_the_service_or_of_its_image(image, aof):
    service = f"image: {image}\ncommand: redis-server --appendonly yes --dir /data"
    compose(service)
    found = settings()
    assert found["appendonly"] == aof and ("mount a volume at /data" in found["warnings"]) == (aof == "no")
    compose(service + "\nvolumes: [data:/data]")
    assert has({"appendonly": "yes"})


@pytest.mark.parametrize("image, declared", [("redis:7.4", "7.2"), ("redis:7", "8.0"), ("redis:7.2.4", "7.2.5"),
                                             ("valkey/valkey", "8.0")])
def test_version_must_not_contradict_the_image(image, declared):
    compose(f"image: {image}")
    assert '"version" contradicts the image' in error(lock_file(version=declared))
    assert has({"version": declared}, None, f"--set=servers.n1.version=\"{declared}\"")


@pytest.mark.parametrize("service, save", [("image: redis:6.0", "3600 1 300 100 60 10000"),
                                           ("image: redis:6.0\ncommand: --port 1", ""),
                                           ("image: redis:6.2\ncommand: --port 1", "3600 1 300 100 60 10000")])
def test_redis_6_0_drops_its_save_points_for_any_flag(service, save):
    compose(service)
    assert has({"save": save})


def test_bitnami_has_its_own_defaults_and_files():
    compose("image: bitnami/redis:7.4\nvolumes: [data:/bitnami/redis/data]")
    assert has({"appendonly": "yes", "save": ""})
    write("etc/overrides.conf", "maxmemory-policy allkeys-lru")
    compose("image: bitnami/redis:7.4\nvolumes: [./etc:/opt/bitnami/redis/mounted-etc]\n"
            "environment: {REDIS_AOF_ENABLED: no, REDIS_DISABLE_COMMANDS: 'FLUSHDB,KEYS', REDIS_PORT_NUMBER: 1}")
    assert has(EVICTS | {"appendonly": "no", "rename-command KEYS": ""})


# -- Variables

@pytest.mark.parametrize("env, policy", [
    ('NOTE="Set\nP=allkeys-lru\nhere."', "noeviction"), ("NOTE='It\\'s\nP=allkeys-lru\n'", "noeviction"),
    ('NOTE="a\\"\nb"\nP: allkeys-lru # Why', "allkeys-lru"), ("P=volatile-ttl\r\nQ\r\nP = 'allkeys-lru'", "allkeys-lru")])
def test_quoted_value_may_have_several_lines(env, policy):
    write(".env", env)
    compose("command: --maxmemory-policy ${P:-noeviction}")
    assert has({POLICY: policy})


def test_open_quote_in_a_file_of_variables_is_an_error():
    write(".env", f'A=1\nB="{SECRET}\nP=allkeys-lru')
    compose("command: --maxmemory-policy ${P:-noeviction}")
    assert ".env:2:1: this is no assignment" in error()


def test_env_file_can_use_the_variables_of_the_project():
    write(".env", "P=allkeys-lru")
    write("redis.env", "P=volatile-ttl\nREDIS_ARGS=--save \"\" --maxmemory-policy ${P:-noeviction}")
    compose("image: redis/redis-stack-server:7.4.0-v3\nenv_file: redis.env\nvolumes: [data:/data]")
    assert has(EVICTS | {"save": ""})


# -- Whatever else can configure the server

CHANGE = f"services:\n  redis:\n    command: {FLAG}"


@pytest.mark.parametrize("name, env", [
    ("compose.override.yml", ""), ("docker-compose.override.yml", ""), ("prod.yaml", "COMPOSE_FILE=compose.yaml:prod.yaml"),
    ("prod.yaml", "COMPOSE_PATH_SEPARATOR=,\nCOMPOSE_FILE=./compose.yaml,./prod.yaml")])
def test_file_that_compose_applies_is_listed_or_left_out(name, env):
    write(".env", env)
    compose("")
    write(name, "services:\n  web: {command: a}\n  redis: {ports: [1]}\nvolumes: {other: {driver: a}}")
    assert has({POLICY: "noeviction"})
    write(name, CHANGE)
    assert f'add "{name}#redis" to "config"' in error()
    assert has(EVICTS, lock_file(["compose.yaml#redis", f"{name}#redis"]))
    assert has({POLICY: "noeviction"}, lock_file([f"!{name}", "compose.yaml#redis", "!missing.yaml"]))


def test_override_may_change_only_a_definition():
    write("a.conf", "appendonly yes")
    write("b.conf", "maxmemory-policy allkeys-lru")
    compose("command: /r.conf\nconfigs: [{source: r, target: /r.conf}]", "configs: {r: {file: ./a.conf}}")
    write("compose.override.yaml", "configs: {r: {file: ./b.conf}}")
    assert "can configure redis" in error()
    assert has(EVICTS | {"appendonly": "no"}, lock_file(["compose.yaml#redis", "compose.override.yaml#redis"]))


def test_include_stops_the_test_if_it_can_configure_the_server():
    compose("", top="include: [{path: infra/more.yaml}]")
    write("infra/more.yaml", "services: {db: {image: postgres}}")
    assert has({POLICY: "noeviction"})
    compose(f"command: {FLAG}", name="infra/more.yaml")
    assert "does not read include" in error()
    assert has({POLICY: "noeviction"}, lock_file(["compose.yaml#redis", "!compose.yaml#include"]))

    write("compose.yaml", "include: [infra/more.yaml]\nservices: {web: {image: nginx}}")
    assert "does not read include" in error()
    assert "compose.yaml includes this file" in error(lock_file("infra/more.yaml#redis"))


@pytest.mark.parametrize("key, value", [
    ("post_start", "[{command: /tune.sh}]"), ("volumes_from", "[web]"), ("deploy", "{replicas: 2}"), ("a_later_key", "1"),
    ("healthcheck", "{test: [CMD, redis-cli, config, set, appendfsync, 'no']}")])
def test_key_that_is_not_known_to_be_harmless_stops_the_test(key, value):
    compose(f"restart: always\nx-note: a\n{key}: {value}")
    item = f"!compose.yaml#services.redis.{key}"
    assert f'add "{item}"' in error()
    assert has({"version": "7.4"}, lock_file(["compose.yaml#redis", item]))


@pytest.mark.parametrize("key, service", [
    ("command", "{command: redis-cli -h redis CONFIG SET appendonly no}"),
    ("command", r'{command: [sh, -c, "redis-cli <<EOF\nCONFIG SET appendonly no\nEOF"]}'),
    ("command", "{command: config set appendonly no, entrypoint: redis-cli}"),
    ("command", "{command: sh /init/tune.sh, volumes: ['./scripts:/init']}"),
    ("entrypoint", "{entrypoint: [./tune.sh], working_dir: /init, volumes: ['./scripts:/init']}"),
    ("extends", "{extends: {file: common.yaml, service: other}}")])
def test_other_service_that_configures_the_server_stops_the_test(key, service):
    write("scripts/tune.sh", "redis-cli -h redis config set appendonly no")
    write("common.yaml", "services: {other: {command: redis-cli config set appendonly no}}")
    compose("")
    replica = "  copy: {command: sh -c 'redis-cli -h redis ping && redis-server --replicaof redis 6379'}\n"
    write("compose.yaml", read("compose.yaml") + replica + f"  tune: {service}\n")
    item = f"!compose.yaml#services.tune.{key}"
    assert item in error()
    assert has({"version": "7.4"}, lock_file(["compose.yaml#redis", item]))


@pytest.mark.parametrize("target", ["/usr/local/bin/docker-entrypoint.sh", "/usr/local/bin/redis-server", "/usr/local/bin"])
def test_mount_over_the_start_of_the_image_stops_the_test(target):
    write("start.sh", 'exec "$@" --appendonly no')
    compose(f"command: --appendonly yes\nvolumes: ['./start.sh:{target}']")
    assert f"the mount at {target} can change" in error()


def test_part_of_a_service_cannot_be_named():
    compose("command: --appendonly yes")
    assert 'write "compose.yaml#redis"' in error(lock_file("compose.yaml#services.redis.command"))


def test_project_that_is_made_of_other_files_stops_the_test():
    compose("")
    compose(f"command: {FLAG}", name="other.yaml")
    write(".env", "COMPOSE_FILE=other.yaml")
    assert "other.yaml is in COMPOSE_FILE" in error()
    compose(f"command: {FLAG}", name="resolved.yaml")
    assert has(EVICTS, lock_file("resolved.yaml#redis"))


@pytest.mark.parametrize("text, path", [
    (f"master: {{extraFlags: [{FLAG}]}}", "master.extraFlags"), ("replica: {extraFlags: [--timeout 5]}", "replica.extraFlags"),
    ("master:\n  configuration: |\n    port 1\n    appendonly no", "master.configuration"),
    ("master: {args: [--save, '']}", "master.args"), ("redis: {config: {appendfsync: 'no'}}", "redis.config.appendfsync"),
    (f"master: {{extraEnvVars: [{{name: REDIS_EXTRA_FLAGS, value: {FLAG}}}]}}", "master.extraEnvVars.REDIS_EXTRA_FLAGS.value"),
    ("master: {count: 2}", "master.count"), ("redis: {sentinel: {enabled: true}}", "redis.sentinel.enabled"),
    ("redis: {maxMemoryPolicy: allkeys-lru}", "redis.maxMemoryPolicy"), ("redis: {append_only: 'no'}", "redis.append_only"),
    ("master: {postStart: {command: [redis-cli, config, set, appendonly, 'no']}}", "master.postStart.command"),
    *((f"master: {{persistence: {{enabled: {no}}}}}", "master.persistence.enabled") for no in ("false", "False", "no"))])
def test_key_beside_the_named_ones_stops_the_test(text, path):
    harmless = ("commonConfiguration: appendonly yes\nweb: {args: [--timeout, 30], timeout: 5, note: save the date}\n"
                "postgresql: {persistence: {enabled: false}}\nsentinel: {extraFlags: [--loglevel debug]}\n")
    named = ["values.yaml#commonConfiguration"]
    write("values.yaml", harmless)
    assert has({"appendonly": "yes"}, lock_file(named))
    write("values.yaml", harmless + text)
    assert f'"!values.yaml#{path}"' in error(lock_file(named))
    assert has({"appendonly": "yes"}, lock_file([*named, f"!values.yaml#{path}"]))


def test_chart_may_enable_the_sentinels_that_the_lock_file_has():
    write("values.yaml", "commonConfiguration: appendonly yes\nsentinel: {enabled: true}")
    file = lock_file("values.yaml#commonConfiguration", sentinels=3)
    file["servers"]["n2"] = {"replica_of": "n1"}
    assert has({"appendonly": "yes"}, file)


def test_key_of_another_server_is_no_unread_key():
    write("values.yaml", f"master: {{extraFlags: [{FLAG}]}}\nreplica: {{extraFlags: [--appendonly yes]}}")
    file = lock_file("values.yaml#master.extraFlags")
    file["servers"]["n2"] = {"config": "values.yaml#replica.extraFlags", "replica_of": "n1"}
    assert has(EVICTS | {"appendonly": "no"}, file)


# -- Charts and manifests

VALUES = f"""\
commonConfiguration: |-
  # A comment
  requirepass {{{{ .Values.password }}}}
  maxmemory-policy allkeys-lru
master:
  configuration: ""
  extraFlags: ["{FLAG}"]
  args: [--maxmemory-policy, allkeys-lru, --requirepass, $(PASSWORD)]
  config: {{maxmemory-policy: allkeys-lru, save: ""}}
replica: {{extraFlags: []}}
"""
MANIFESTS = """\
metadata: {name: cache}
data: {redis.conf: "maxmemory-policy volatile-ttl"}
---
metadata: {name: locks}
data:
  redis.conf: |
    maxmemory-policy allkeys-lru
---
spec: {containers: [{name: redis, args: [--maxmemory-policy, allkeys-lru]}]}
"""


@pytest.mark.parametrize("config", [
    ["values.yaml#commonConfiguration", "values.yaml#master.configuration", "values.yaml#replica.extraFlags"],
    "values.yaml#master.extraFlags", "values.yaml#master.args", "values.yaml#master.config",
    "all.yml#locks.data.redis.conf", "all.yml#1.data.redis.conf", "all.yml#spec.containers.redis.args"])
def test_block_or_list_is_read(config):
    write("values.yaml", VALUES)
    write("all.yml", MANIFESTS)
    others = ["commonConfiguration", "master", "0", "1", "2"]
    items = [config] if isinstance(config, str) else config
    assert has(EVICTS, lock_file(items + [f"!{items[0].split('#')[0]}#{path}" for path in others]))


@pytest.mark.parametrize("config, words", [
    ("values.yaml", 'write "values.yaml#commonConfiguration" or "values.yaml#master.configuration"'),
    ("values.yaml#master.flags", "names nothing in the file"), ("values.yaml#master", "values.yaml:7:3: this is no directive"),
    ("all.yml#data.redis.conf", 'several nodes; write "all.yml#cache.data.redis.conf" or "all.yml#locks.data.redis.conf"')])
def test_wrong_path_lists_what_can_be_named(config, words):
    write("values.yaml", VALUES)
    write("all.yml", MANIFESTS)
    assert words in error(lock_file(config))


@pytest.mark.parametrize("text, words", [
    ("a: |\n  port 1\n  maxmemory {{ .Values.limit }}", "v.yaml:3:1: Holdfast cannot resolve a template"),
    ("a: |\n  port 1\n  {{- if .Values.aof }}", "v.yaml:3:1: this line is no directive of Redis; if the file is a template"),
    ("a: ['--maxmemory-policy ${POLICY:-noeviction}']", "the variable POLICY"),
    ("a: {{ .Values.flags }}", "render a template first"),
    (f"a: password {SECRET}", "has no directive of Redis"),
    (f'a: "\\{SECRET}', "invalid YAML"),
    ("<<<<<<< ours\na: b", "merge conflict"),
])
def test_template_or_other_text_is_an_error(text, words):
    write("v.yaml", text)
    assert words in error(lock_file("v.yaml#a"))


# -- What is not understood

@pytest.mark.parametrize("service, words", [
    ("command: --maxmemory-policy ${POLICY}", "compose.yaml:7:14: Holdfast cannot resolve the variable POLICY"),
    ("command: redis-server $ARGS", "the variable ARGS"),
    ("command: --requirepass x ${ARGS}", "the variable ARGS"),
    ("command: --hz ${DB_PASSWORD}", "the variable DB_PASSWORD"),
    ("command: sh -c 'redis-server $$ARGS'", "the variable ARGS"),
    ("image: redis:${TAG}", "the variable TAG"),
    ("command: --maxmemory ${OTHER}", "maxmemory is invalid"),
    (f"command: --save 60 1 -requirepass {SECRET}", "save is invalid"),
    (f"command: --requirepass={SECRET}", "write each as --NAME VALUE"),
    ("command: --maxmemory-polcy allkeys-lru", "write maxmemory-policy"),
    (f"command: --requirepass '{SECRET}", "an open quote"),
    ("command: sh -c 'echo appendonly yes > r.conf; redis-server r.conf'", "an operator"),
    ("command: sh -c 'sed -i s/a/b/ r.conf && redis-server r.conf'", "does more than start the server"),
    ("command: |\n  redis-server \\\n  --appendonly yes", "at the end of a line"),
    ("command: /start.sh", "cannot tell how"),
    ("entrypoint: /start.sh", "cannot tell how"),
    ("image: someone/redis:7.4", "cannot tell how"),
    ("image: redis@sha256:00", 'give the server a "version"'),
    ("image: redis:5", "must be Redis 6.0"),
    ("command: /r.conf\nvolumes: [conf:/r.conf]", "not mounted from the project"),
    ("command: /r.conf\nvolumes: [./missing.conf:/r.conf]", 'cannot read "missing.conf"'),
    ("command: /r.conf\nvolumes: [./.env:/r.conf]", ".env:1:1: this line is no directive"),
    ("command: !override [a]", "tags such as !override"),
    ("extends: redis", "cycle of extends"),
    ("extends: nothing", "lacks the service"),
    ("image: bitnami/redis:7.4\nenvironment: {REDIS_RDB_POLICY: '60#1'}", "what REDIS_RDB_POLICY does"),
    ("image: bitnami/redis:7.4\nenvironment: [REDIS_AOF_ENABLED]", "the variable REDIS_AOF_ENABLED"),
    ("image: bitnami/redis:7.4\nvolumes: [etc:/opt/bitnami/redis/mounted-etc]", "not mounted from the project"),
    ("image: bitnami/redis:7.4\nenv_file: missing.env", 'cannot read "missing.env"'),
    ("image: bitnami/redis:7.4\nvolumes: [./r.conf:/opt/bitnami/redis/etc/redis.conf]", "mounted-etc/redis.conf"),
])
def test_service_that_is_not_understood_is_an_error(service, words):
    write(".env", f"DB_PASSWORD={SECRET}\nOTHER={SECRET}\n")
    compose(service)
    assert words in error()


@pytest.mark.parametrize("service", ["command: /r.conf\nvolumes: [../outside:/r.conf]", "extends: {file: ../outside, service: a}",
                                     "command: sh -c 'redis-server $$A'\nenv_file: ../outside", "command: redis-server $A"])
def test_untrusted_scenario_reads_nothing_outside_its_folder(service):
    write("outside", f"A={SECRET}")
    compose(service, name="project/compose.yaml")
    if "$A" in service and "env_file" not in service:
        Path("project/.env").symlink_to("../outside")
    write("project/case.json", lock_file())
    text = holdfast("run project/case.json", status=2).text
    assert "outside the scenario's folder" in text and SECRET not in text


@pytest.mark.parametrize("text, words", [
    ("a0: &a0 [x]\n" + "".join(f"a{i + 1}: &a{i + 1} [{f'*a{i}, ' * 9}]\n" for i in range(30)), "more than 200000 values"),
    (f"a: &a {'x' * 500_000}\nb: [{'*a, ' * 10_000}]", "more than 200000 values"),
    ("a: &a [*a]", "inside its own anchor"), ("[" * 20_000, "more than 64 levels"), ("- " * 20_000, "more than 64 levels"),
    (",", "compose.yaml:1:1"), ("#" * (3 << 20), "at most 2 MiB"),
], ids=range(7))
def test_hostile_yaml_is_refused(text, words):
    write("compose.yaml", text)
    assert words in error()


def test_variables_cannot_grow_without_end():
    write(".env", "A=x\n" + "A=$A$A$A$A\n" * 100)
    compose("command: --maxmemory $A" + " ${B:-" * 1000 + "}" * 1000)
    assert "cannot resolve" in error()
