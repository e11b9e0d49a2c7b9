"""Secrets appear in no output, and masking them breaks no file and no replay."""

import base64
import json
import os
import re
import shlex
from pathlib import Path
from xml.etree import ElementTree

import pytest
from harness.locks import BARE_DEL, ONE_SERVER, works
from harness.program import holdfast, read, read_json, run_scenario, write

LEAKY_DRIVER = """
import os, uuid, redis
from holdfast_driver import Lease

def connect(config):
    client = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"])
    secret = os.environ["TENANT_KEY"]

    def acquire(request):
        key, value = f"{secret}:{request.key}", secret + uuid.uuid4().hex
        if not client.set(key, value, nx=True, px=round(request.ttl * 1000)):
            return None

        def release():
            client.delete(key)
            raise RuntimeError(f"cannot log in as {secret}")
        return Lease(release=release)
    return acquire
"""


def assert_secret_is_masked(world):
    secret = "hunter2-hunter2"
    os.environ.update(TENANT_KEY=secret, HOLDFAST_PASS_ENV="TENANT_KEY")
    write("lock.py", LEAKY_DRIVER)
    clients = {"A": works("2s", "0s", "0s"), "B": works("1s", "1500ms", "0s")}
    result = run_scenario({"servers": ONE_SERVER, "lock": {"driver": "lock.py", "ttl": "1s"}, "clients": clients},
                          "--allow-exec", "--seeds=1", "--explain", "--trace", "--world", world, status=1)
    assert "***" in result.output
    assert "hunter2" not in result.output
    for file in Path("reports-out").iterdir():
        assert not ("hunter2" in file.read_text()), file.name


def test_secret_of_a_driver_is_masked():
    assert_secret_is_masked("sim")


@pytest.mark.live
def test_secret_of_a_driver_is_masked_on_real_redis():
    assert_secret_is_masked("live")


LOGS_IN = """
import time, uuid, redis
from holdfast_driver import Description, Lease

def describe(config):
    return Description(wait="once", options={"password": str, "url": str, "release": str, "note": str})

def connect(config):
    client = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"], password=config.options.get("password"))

    def acquire(request):
        print("logs in with", *config.options.values(), config.options)
        token = uuid.uuid4().hex
        def release():
            if config.options.get("release", "unchecked") == "unchecked" or client.get(request.key) == token.encode():
                client.delete(request.key)
        if client.set(request.key, token, nx=True, px=int(request.ttl * 1000)):
            return Lease(release=release)
    return acquire
"""
LOCK_FILE = {"servers": ONE_SERVER, "lock": {"driver": "lock.py", "ttl": "1s", "options": {}}, "work": "200ms"}
CHEAP_FILE = {"servers": ONE_SERVER, "lock": {"protocol": "set-nx-px", "ttl": "1s"}, "work": "200ms"}
LATE_RELEASE = {"A": works("1500ms", wait="0s"), "B": works("1s", "1200ms", "0s")}


def assert_nothing_shows(pattern, *results, inputs=("lock.json", "lock.py", "case.json")):
    """Searches all output, also across line breaks. Every file must still have its syntax."""
    files = [file for file in Path().rglob("*") if file.is_file() and str(file) not in inputs and file.suffix != ".pyc"]
    assert files
    for name, text in [*(("output", one.output) for one in results), *((file, read(file)) for file in files)]:
        found = re.search(pattern, re.sub(r"\n[ >|/]*", "", text))
        assert not found, f"{name}: {found.string[max(0, found.start() - 80):found.end() + 80]}"
    for file in files:
        if file.suffix == ".json":
            read_json(file)
        elif file.suffix == ".jsonl":
            assert all(json.loads(line) for line in read(file).splitlines())
        elif file.suffix == ".xml":
            ElementTree.parse(file)


@pytest.mark.parametrize("is_passed", [True, False])
def test_password_of_the_set_option_is_masked_and_its_finding_replays(is_passed):
    if is_passed:
        os.environ.update(PW="hunter2-hunter2", HOLDFAST_PASS_ENV="PW")
    write("lock.py", LOGS_IN)
    write("lock.json", LOCK_FILE)
    command = "test lock.json --jobs=1 --fail-fast --junit copy.xml --set lock.options.password=hunter2-hunter2"
    results = [holdfast(command, status=1), holdfast(command, status=1)]
    [finding] = Path("lock.findings").iterdir()
    printed = shlex.split(re.search(r"holdfast (test lock.findings/.*)", results[0].output)[1])
    results += [holdfast(*printed, status=1), holdfast("run --allow-exec", finding, status=1)]
    assert results[0].bugs and all(one.bugs == results[0].bugs for one in results)
    assert_nothing_shows("hunter2", *results)


def test_finding_replays_with_the_value_that_its_mask_stands_for():
    os.environ.update(MODE="unchecked", HOLDFAST_PASS_ENV="MODE")
    write("lock.py", LOGS_IN)
    write("lock.json", LOCK_FILE)
    found = holdfast("test lock.json --jobs=1 --fail-fast --set lock.options.release=unchecked", status=1)
    [finding] = Path("lock.findings").iterdir()
    assert read_json(finding)["lock"]["options"] == {"release": "***MODE***"}
    assert holdfast("run --allow-exec", finding, status=1).bugs == found.bugs
    assert holdfast("test --set lock.options.release=***MODE***", finding, status=1).bugs == found.bugs


def test_untrusted_file_cannot_ask_for_a_variable():
    os.environ.update(PW="hunter2", HOLDFAST_PASS_ENV="PW")
    assert "--allow-exec" in run_scenario(BARE_DEL | {"description": "***PW***"}, status=2).text


def first_with_fixes(first, *others):
    """Returns the cases of a test. Only for the first does Holdfast search for fixes, which must be masked too."""
    return [first, *(pytest.param(one, marks=pytest.mark.fixes(False)) for one in others)]


@pytest.mark.parametrize("separator", first_with_fixes("'", "-", " ", '"', "\\", "<&>", "_*`|", "é€😀", "/", "%,", "\t"))
def test_secret_is_masked_however_it_is_escaped_wrapped_or_cut(separator):
    secret = separator.join(f"zq{letter}xj" for letter in "abcdefghijklmnopqrstuvwx")
    os.environ.update(TENANT_KEY=secret, HOLDFAST_PASS_ENV="TENANT_KEY")
    write("lock.py", LEAKY_DRIVER.replace("    def acquire(request):\n", """    def acquire(request):
        import json, urllib.parse
        for width in range(470, 500):  # A line is cut after 500 bytes.
            print("x" * width + secret)
        print(repr(secret), ascii(secret), json.dumps(secret), urllib.parse.quote(secret), sep="\\n")
"""))
    scenario = {"servers": ONE_SERVER, "lock": {"driver": "lock.py", "ttl": "1s"}, "clients": LATE_RELEASE}
    result = run_scenario(scenario, "--allow-exec", "--seeds=1", "--explain", "--trace", "--json=copy", "--junit=copy.xml",
                          "--set", "description=" + json.dumps(f"for {secret}", ensure_ascii=False), status=1)
    read_json("copy")
    assert_nothing_shows("zq.xj", result)


@pytest.mark.parametrize("options", first_with_fixes(
    {"url": "redis://app:hunter2@db:6379/0"}, {"url": "rediss://:hunter2@hunter2@db"}, {"url": "amqp://u:hunter2/hunter2@db"},
    {"url": "redis://:7Kq/hunter2=@cache:6379"}, {"url": "redis://:/hunter2@cache"},
    {"url": "postgres://app@srv:hunter2@srv/db"},
    {"url": "redis://app:" + "hunter2-" * 30 + "@db"}, {"url": "redis://:hunter2@a:1,redis://:2hunter2@b:2"}))
def test_password_of_a_url_in_a_file_is_masked(options):
    write("lock.py", LOGS_IN)
    scenario = {"servers": ONE_SERVER, "lock": {"driver": "lock.py", "ttl": "1s", "options": options},
                "clients": LATE_RELEASE, "description": options["url"]}
    result = run_scenario(scenario, "--allow-exec", "--seeds=1", "--explain", status=1)
    assert ":***@" in result.text
    assert_nothing_shows("hunter2", result)


def test_urls_without_a_password_stay():
    urls = "redis://db:6379/0 http://host:8080/@me http://[::1]:80/a@b 'redis://db:6379',user='a@b' http://host:${PORT}/a@b"
    run_scenario(BARE_DEL | {"description": urls, "clients": {"A": works("0s")}}, "--seeds=1")
    assert read_json("reports-out/report.json")["scenarios"][0]["description"] == urls


@pytest.mark.parametrize("value", ["scenarios", "1000000", "function", "holdfast"])
def test_value_that_is_part_of_a_format_breaks_no_file(value):
    scenario = BARE_DEL | {"clients": LATE_RELEASE, "lock": {"protocol": "bare-del", "ttl": "1s"}}
    def scripts():
        run_scenario(scenario, "--seeds=1", status=1)
        return re.findall("(?s)<script>.*?</script>", read("reports-out/case-sim-seed-1.html"))
    plain = scripts()
    os.environ.update(WORD=value, HOLDFAST_PASS_ENV="WORD")
    assert scripts() == plain == scripts()
    assert_nothing_shows("hunter2")


def test_shards_are_masked_and_merge():
    os.environ.update(NOTE="hunter2-note", HOLDFAST_PASS_ENV="NOTE")
    write("lock.py", LOGS_IN)
    write("case.json", {"servers": ONE_SERVER, "lock": LOCK_FILE["lock"], "clients": LATE_RELEASE})
    command = ("run case.json --allow-exec --seeds 2 --set lock.options.password=hunter2-word "
               "--set lock.options.note=hunter2-note --shard")
    results = [holdfast(command, f"{number}/2") for number in (1, 2)]
    results += [holdfast("merge reports-out", status=2), holdfast("merge reports-out --allow-exec", status=1)]
    assert "has a masked variable" in results[2].text and "deleted-by-non-owner" in results[3].text
    assert_nothing_shows("hunter2", *results)


@pytest.mark.parametrize("name", first_with_fixes("password", "redis_pass", "auth"))
@pytest.mark.parametrize("is_shared", [False, True])
def test_credential_of_a_file_is_masked_where_a_driver_prints_it(name, is_shared):
    describe = f"from holdfast_driver import Description\ndef describe(config): return Description(options={{'{name}': str}})"
    write("lock.py", LEAKY_DRIVER.replace('os.environ["TENANT_KEY"]', f'config.options["{name}"]') + describe)
    file = {"servers": ONE_SERVER, "lock": {"driver": "lock.py", "ttl": "1s", "options": {name: "hunter2-hunter2"}}}
    write("lock.json", file)
    scenario = ({"lock_file": "lock.json"} if is_shared else file) | {"clients": LATE_RELEASE}
    result = run_scenario(scenario, "--allow-exec", "--seeds=1", "--explain", status=1)
    assert "cannot log in as ***" in result.text
    assert_nothing_shows("hunter2", result)


def test_secret_that_is_a_word_of_a_row_changes_no_baseline():
    os.environ.update(ROLE="client", HOLDFAST_PASS_ENV="ROLE")
    write("lock.json", CHEAP_FILE)
    holdfast("test --update")
    assert "client crash" in read("lock.baseline.json")
    holdfast("test --row all")


def test_secret_in_an_unmasked_baseline_is_not_printed():
    write("lock.json", CHEAP_FILE)
    holdfast("test --update")
    baseline = read_json("lock.baseline.json")
    baseline["settings"]["lock.options.password"] = "hunter2-hunter2"
    write("lock.baseline.json", baseline)
    assert "hunter2" not in holdfast("test --row pause").output


def test_baseline_is_masked():
    os.environ.update(PREFIX="hunter2-hunter2", HOLDFAST_PASS_ENV="PREFIX")
    write("lock.json", CHEAP_FILE | {"guarded": {"hunter2-hunter2": {}}})
    recorded = holdfast("test --update")
    assert "***PREFIX***" in read("lock.baseline.json")
    assert_nothing_shows("hunter2", recorded)


@pytest.mark.fixes(False)
@pytest.mark.parametrize("file", ["production.json", "production/lock.json", "app-production.lock.json"])
def test_value_in_the_path_of_a_lock_file_breaks_no_command(file):
    os.environ.update(APP_ENV="production", HOLDFAST_PASS_ENV="APP_ENV")
    write(Path(file).with_name("lock.py"), LOGS_IN)
    write(file, LOCK_FILE)
    found = holdfast("test --jobs=1 --fail-fast --set lock.options.note=production", file, status=1)
    printed = shlex.split(re.search(r"holdfast (test \S+\.findings/.*)", found.output)[1])
    assert Path(printed[1]).is_file() and read_json(printed[1])["finding"]["file"].endswith(Path(file).name)
    replay = holdfast(*printed, status=1)
    assert found.bugs and replay.bugs == found.bugs and "logs in with ***APP_ENV***" in replay.text


def run_printing_driver(printed):
    write("lock.py", "import base64\n" + LEAKY_DRIVER.replace('"cannot log in as {secret}"', f'"cannot log in as {{{printed}}}"'))
    scenario = {"servers": ONE_SERVER, "lock": {"driver": "lock.py", "ttl": "1s"}, "clients": LATE_RELEASE}
    return run_scenario(scenario, "--allow-exec", "--seeds=1", "--explain", status=1)


@pytest.mark.fixes(False)
@pytest.mark.parametrize("user", ["", "a:", "app:"])
@pytest.mark.parametrize("encode", [base64.b64encode, base64.urlsafe_b64encode])
def test_secret_is_masked_in_base64(user, encode):
    secret = "made-up-key???>>>-123"
    os.environ.update(TENANT_KEY=secret, HOLDFAST_PASS_ENV="TENANT_KEY")
    result = run_printing_driver(f"base64.{encode.__name__}(({user!r} + secret + '!').encode()).decode()")
    digits = encode(f"{user}{secret}!".encode()).decode()[8:-4]
    assert re.search(r"cannot log in as \w*\*\*\*", result.text)
    assert_nothing_shows("|".join(re.escape(digits[at:at + 6]) for at in range(len(digits) - 5)), result)


@pytest.mark.fixes(False)
@pytest.mark.parametrize("secret, is_short", [("4711x", True), ("4711xy", False)])
def test_secret_that_is_too_short_is_named_before_a_driver_starts(secret, is_short):
    os.environ.update(PIN=secret, HOLDFAST_PASS_ENV="PIN")
    write("lock.py", "import os\nraise RuntimeError('wrong PIN ' + os.environ['PIN'])")
    write("lock.json", LOCK_FILE)
    before, after = holdfast("test lock.json", status=3).output.split("wrong PIN", 1)
    assert ("PIN has fewer than 6 characters" in before) == is_short == (secret in after)


@pytest.mark.parametrize("value", ["zqaxj-zqbxj", "zqaxj", 'zqaxj"<&>\\zqbxj'])
def test_copies_of_a_lock_file_have_no_value_of_env_and_still_replay(value):
    write("lock.py", f"import os\nassert os.environ['TENANT'] == {value!r}\n" + LOGS_IN)
    write("lock.json", LOCK_FILE | {"lock": LOCK_FILE["lock"] | {"env": {"TENANT": value}}})
    found = holdfast("test lock.json --jobs=1 --fail-fast --junit copy.xml", status=1)
    [finding] = Path("lock.findings").iterdir()
    results = [holdfast("test", finding, status=1), holdfast("run --allow-exec", finding, status=1)]
    assert found.bugs and all(one.bugs == found.bugs for one in results)
    assert_nothing_shows("zq.xj", found, *results)


@pytest.mark.parametrize("separator", ["-", " "])
@pytest.mark.parametrize("wrapped", ["textwrap.fill(key, 14, subsequent_indent='  ')", "base64.encodebytes(key.encode()).decode()"])
def test_secret_that_a_driver_wraps_is_masked(wrapped, separator):
    secret = separator.join(["zqaxj"] * 12)
    os.environ.update(TENANT_KEY=secret, HOLDFAST_PASS_ENV="TENANT_KEY")
    write("lock.py", f"import base64, os, textwrap\nkey = os.environ['TENANT_KEY']\nraise RuntimeError('no key ' + {wrapped})")
    write("lock.json", LOCK_FILE)
    assert re.search(r"no key \*\*\*", holdfast("test lock.json", status=3).text)


def test_name_of_the_working_folder_is_masked_outside_its_paths():
    name = "myproject"
    os.mkdir(name)
    os.chdir(name)
    os.environ.update(PW=name, HOLDFAST_PASS_ENV="PW")
    write("lock.py", f"raise RuntimeError('app/{name} at {name}@db.example from ' + __file__)")
    write("lock.json", LOCK_FILE)
    assert f"app/***PW*** at ***PW***@db.example from {Path.cwd()}/" in holdfast("test lock.json", status=3).text


@pytest.mark.fixes(False)
def test_env_of_the_set_option_replays():
    write("lock.py", "import os\nassert os.environ['TENANT'] == 'another'\n" + LOGS_IN)
    write("lock.json", LOCK_FILE | {"lock": LOCK_FILE["lock"] | {"env": {"TENANT": "zqaxj-zqbxj"}}})
    found = holdfast("test lock.json --jobs=1 --fail-fast --set", 'lock.env={"TENANT":"another"}', status=1)
    printed = shlex.split(re.search(r"holdfast (test lock.findings/.*)", found.output)[1])
    assert found.bugs and holdfast(*printed, status=1).bugs == found.bugs


def test_change_of_env_since_the_baseline_shows_no_value():
    write("lock.json", CHEAP_FILE)
    holdfast("test --update")
    baseline = read_json("lock.baseline.json")
    baseline["settings"]["lock.env.TENANT"] = "zqaxj"
    write("lock.baseline.json", baseline)
    result = holdfast("test --row pause")
    assert "lock.env.TENANT: changed" in result.text
    assert_nothing_shows("zq.xj", result, inputs=["lock.baseline.json"])


def test_password_of_a_url_in_env_is_masked_once_it_is_decoded():
    write("lock.py", "import os, redis\nraise RuntimeError(redis.from_url(os.environ['URL']).connection_pool.connection_kwargs)")
    write("lock.json", LOCK_FILE | {"lock": LOCK_FILE["lock"] | {"env": {"URL": "redis://app:zqaxj%40zqbxj@{n1.host}"}}})
    assert "'password': '***'" in holdfast("test lock.json", status=3).text
