"""The Java starters, also in Maven projects. Each step runs one scenario, because a search takes minutes."""

import os
import re
import shutil
import subprocess
import zlib
from pathlib import Path

import pytest
from harness.program import ANY_VERDICT, holdfast, write
from harness.starters import BOTH, CRASH, DRIVERS, PAUSE, RUN, TURNS, Starter, recipes, use_toolchain

pytestmark = pytest.mark.drivers
RELEASE = "\"return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0\""
SOURCE = "src/main/java/shop/StockLock.java"
SETTINGS = "src/main/resources/application.yml"
# A's protected code throws. B then tries once, long before the TTL ends.
THROWS = {"A": [{"acquire": "job"}, {"release": "job", "throws": True}],
          "B": [{"sleep": "3s"}, {"acquire": "job", "wait": "0s", "on_failure": "skip"}, {"release": "job"}]}
ONE_TURN = {"A": [{"acquire": "job"}, {"release": "job"}]}


def new_starter(*arguments, **options):
    """Returns the starter with a TTL of 1 s."""
    starter = Starter("java", *arguments, **options)
    starter.edit("TTL_MS = 5_000", "TTL_MS = 1_000")
    return starter


def test_java():
    starter = new_starter()
    starter.assert_line("redis.del(")
    starter.edit("Thread.sleep(RETRY_MS)", "Thread.sleep(30_000)")
    starter.assert_line("Thread.sleep(", CRASH, "blocked at", lock={"retry": "200ms"})  # Or it is a slow poll.


def test_error_that_ends_a_java_thread_is_a_library_crash():
    starter = new_starter()
    starter.edit("lock.withLock(", "new Thread(() -> { throw new IllegalStateException(); }).start();\nlock.withLock(")
    starter.assert_library_crash("IllegalStateException", "new Thread(")


def coordinates(artifact):
    tags = zip(("groupId", "artifactId", "version"), artifact.split(":"))
    return "".join(f"<{tag}>{value}</{tag}>" for tag, value in tags)


def pom(name, *dependencies, more=""):
    listed = "".join(f"<dependency>{coordinates(one)}</dependency>" for one in dependencies)
    more += f"<dependencies>{listed}</dependencies>"
    return f"""<project><modelVersion>4.0.0</modelVersion>{coordinates(f"shop:{name}:1")}{more}<properties>
        <maven.compiler.source>17</maven.compiler.source><maven.compiler.target>17</maven.compiler.target>
        </properties></project>"""


def test_jedis_5_in_another_module_goes_from_red_to_green():
    source = "common/src/main/java/shop/Keys.java"
    starter = new_starter("app/locks/job", {
        "pom.xml": pom("all", more="<packaging>pom</packaging><modules><module>app</module>"
                                   "<module>common</module></modules>"),
        "app/pom.xml": pom("app", "shop:common:1"),
        "common/pom.xml": pom("common", "redis.clients:jedis:5.2.0"),
        source: """package shop;
                public class Keys {
                  public static void remove(redis.clients.jedis.Jedis redis, String key, String token) {
                    redis.del(key);
                  }
                }"""})
    starter.edit("redis.del(key)", "shop.Keys.remove(redis, key, token)")
    starter.assert_line("redis.del(", file=Path(source))

    starter.edit("del(key)", f"eval({RELEASE}, 1, key, token)", Path(source))
    os.utime(source, (1e9, 1e9))  # The source is older than its class, as after a restored cache.
    assert "Compiling" in starter.check(RUN, 0, **PAUSE, requires=BOTH).output
    assert "Compiling" not in starter.check(RUN, 0).output
    starter.edit("eval(", "evil(", Path(source))
    assert "Keys.java:[4" in starter.check(RUN, 3).output


def test_lettuce_of_the_parent_gets_its_starter():
    modules = "<packaging>pom</packaging><modules><module>app</module></modules>"
    starter = new_starter("app/job", {
        "pom.xml": pom("all", "io.lettuce:lettuce-core:7.9.0.RELEASE", more=modules),
        "app/pom.xml": pom("app", more=f"<parent>{coordinates('shop:all:1')}</parent>")})
    starter.assert_line("redis.del(")


def test_spring_on_jedis_needs_no_lettuce():
    spring = "org.springframework.data:spring-data-redis:3.5.4"
    starter = new_starter(pom_xml=pom("app", spring, "redis.clients:jedis:6.0.0"))
    starter.check(RUN, 0, clients={"A": TURNS["A"]}, requires=["A acquired"])


def test_project_without_a_client_learns_what_the_starter_needs():
    assert "redis.clients:jedis" in Starter("java", pom_xml=pom("app")).output


REDISSON_LOCK = """package shop;
    public class StockLock {
      private final org.redisson.api.RedissonClient redisson;
      public StockLock(org.redisson.api.RedissonClient redisson) { this.redisson = redisson; }

      public void withLock(String key, Runnable job) throws InterruptedException {
        var lock = redisson.getLock(key);
        if (!lock.tryLock(10, 3, java.util.concurrent.TimeUnit.SECONDS)) return;
        try { job.run(); } finally { lock.unlock(); }
      }
    }"""
STATIC_CLIENT = """package shop;
    public class Redis {
      private static final org.redisson.api.RedissonClient CLIENT;
      static {
        var settings = new org.redisson.config.Config().setLockWatchdogTimeout(1500);
        settings.useSingleServer().setAddress(System.getenv("REDIS_URL"));
        CLIENT = org.redisson.Redisson.create(settings);
      }
      public static org.redisson.api.RedissonClient createClient() { return CLIENT; }
    }"""


def test_driver_of_the_guide_runs_a_project_with_a_static_redisson_client():
    starter = Starter("java", pom_xml=pom("app", "org.redisson:redisson:3.52.0"),
                      tree={SOURCE: REDISSON_LOCK, "src/main/java/shop/Redis.java": STATIC_CLIENT})
    guide = recipes("java")
    write(starter.driver, guide[0].rstrip().removesuffix("}") + guide[2].replace('"unlimited"', "null") + "}")
    nested = {**TURNS, "A": [{"acquire": "job"}, *TURNS["A"], {"release": "job"}]}
    for world in "sim", "live":
        starter.check(f"{RUN} --world {world}", 0, {"ttl": "3s", "reentrant": True}, clients=nested, requires=BOTH)

    # B starts again while the server is down, so its static initializer fails at first.
    starter.edit("tryLock(10, 3,", "tryLock(10,", Path(SOURCE))
    late = [{"sleep": "30s"}, {"acquire": "job"}, {"work": "2s"}, {"release": "job"}]
    starter.check(RUN, 0, {"ttl": "1500ms", "watchdog": True}, clients={"B": late}, requires=["B released"], until="60s",
                  faults=[{"crash": "n1", "at": "0s", "restart_after": "20s"}])


def test_class_path_never_has_stale_classes_or_constants():
    source = Path("src/main/java/Settings.java")
    starter = Starter("java", tree={source: "class Settings { static final long TTL_MS = 3_000; }"})
    starter.edit("TTL_MS = 5_000", "TTL_MS = Settings.TTL_MS")
    os.environ["CLASSPATH"] = f"{Path.cwd()}/target/classes:{DRIVERS}/java/packages/starter/*"
    javac = ["javac", "-d", "target/classes", source]
    subprocess.run(javac, check=True)
    starter.check(RUN, 0, {"ttl": "3s"}, clients=TURNS)

    starter.edit("3_000", "1_000", source)
    assert "Settings.java is newer than its class" in starter.check(RUN, 3, clients=TURNS).text
    subprocess.run(javac, check=True)
    assert "two holders" in starter.check(RUN, 1, clients=TURNS).text


@pytest.mark.parametrize("library", ["redisson", "spring-integration"])
def test_patched_netty_has_the_same_table_with_fewer_steps(library):
    def measure(patch):
        write("mylock.json", {"servers": {"n1": {}}, "lock": {"driver": library, "ttl": "6s", "watchdog": True}, "work": "8s"})
        result = holdfast("test --row=pause --every-poll --jobs=1 --row", "client crash", "--row", "dropped reply",
                          status=ANY_VERDICT, env=os.environ | {"HOLDFAST_PATCH_NETTY": patch, "HOLDFAST_COUNT_WORK": "1"})
        rows = result.searches[0]["table"]
        return rows, int(re.search(r"(\d+) steps", result.output)[1])

    tick = 0.11  # One tick of the timer, or the rounding.
    retry = 0.2  # The lock file's default.
    (original_rows, original_steps), (rows, steps) = measure("0"), measure("1")
    for row, original in zip(rows, original_rows, strict=True):
        assert (row["one_holder"], row["data"]) == (original["one_holder"], original["data"])
        assert row["tolerance"] == pytest.approx(original["tolerance"], abs=tick)

        # After a pause, a reply races with its timeout. The seed decides that race, but not alike for both timers.
        # A caller that loses it may need one more attempt, or leave its key. Some seed must then show that with both.
        slack = tick + retry if row["row"] == "pause" else tick
        if row["row"] == "pause" and row["blocked"] > original["blocked"] + slack:
            holdfast(f"run {row['evidence'][-1]} --allow-exec --seeds 8 --set", f"max_blocked={row['blocked'] - slack:.2f}s",
                     status=1, env=os.environ | {"HOLDFAST_PATCH_NETTY": "0"})
        else:
            assert row["blocked"] == pytest.approx(original["blocked"], abs=slack)
    assert steps < original_steps / 2


def test_upgrade_of_a_jar_replaces_the_patched_classes():
    def patched_timers():
        launch = DRIVERS / "java/launch.sh"
        subprocess.run(["sh", launch, DRIVERS / "java/starter-redisson.java", "--compile"], check=True,
                       env=os.environ | {"CLASSPATH": f"{Path.cwd()}/lib/*"})
        return set((DRIVERS / "java/classes").glob("*/netty/io/netty/util/HashedWheelTimer.class"))

    shutil.copytree(DRIVERS / "java/packages/redisson", "lib")
    first = patched_timers()
    assert patched_timers() == first
    next(Path("lib").glob("netty-common-*.jar")).rename("lib/netty-common-next.jar")
    assert patched_timers() > first


@pytest.fixture
def starter():
    """Returns a Spring Boot project, whose TTL is in application.yml."""
    boot = "org.springframework.boot:spring-boot-starter"
    parent = f"<parent>{coordinates(boot + '-parent:3.5.6')}</parent>"
    return new_starter(pom_xml=pom("app", boot + "-data-redis", more=parent), tree={
        SETTINGS: "lock.ttl: 1000", SOURCE: """package shop;
            import org.springframework.data.redis.core.StringRedisTemplate;

            @org.springframework.stereotype.Component
            public class StockLock {
              private final StringRedisTemplate redis;
              @org.springframework.beans.factory.annotation.Value("${lock.ttl}") long ttlMs;
              StockLock(StringRedisTemplate redis) { this.redis = redis; }

              public void withLock(String key, Runnable body) {
                String token = java.util.UUID.randomUUID().toString();
                if (!redis.opsForValue().setIfAbsent(key, token, java.time.Duration.ofMillis(ttlMs))) return;
                body.run();
                if (token.equals(redis.opsForValue().get(key))) redis.delete(key);
              }
            }"""})


def test_spring_starter_is_red_at_its_line(starter):
    assert "DEBUG" not in starter.assert_line("redis.delete(").output


def test_spring_bean_goes_from_red_to_green(starter):
    boots_client = "org.springframework.boot.autoconfigure.data.redis.RedisAutoConfiguration"
    write(starter.driver, recipes("java")[1].replace("ShopApplication", f"{boots_client}.class, StockLock"))
    lock = {"env": {"SPRING_DATA_REDIS_HOST": "{n1.host}", "SPRING_DATA_REDIS_PORT": "{n1.port}"}}
    source = Path(SOURCE)
    starter.assert_line("redis.delete(", file=source, lock=lock)

    write(SETTINGS, "lock.ttl: 30000")
    lock["ttl"] = "30s"
    assert "BUG" in starter.check(RUN + " --explain", 1, lock, clients=THROWS).output.upper()

    script = f"org.springframework.data.redis.core.script.RedisScript.of({RELEASE}, Long.class)"
    starter.edit("body.run();", "try { body.run(); } finally {", source)
    starter.edit("delete(key);", f"execute({script}, java.util.List.of(key), token); }}", source)
    contends_and_throws = {**TURNS, "A": TURNS["A"][:2] + THROWS["A"][1:]}
    starter.check(RUN, 0, lock, clients=contends_and_throws, requires=BOTH, until="10s")


def test_spring_context_with_redisson_starts_once_and_its_settings_are_tested():
    parent = f"<parent>{coordinates('org.springframework.boot:spring-boot-starter-parent:3.5.6')}</parent>"
    starter = Starter("java", pom_xml=pom("app", "org.redisson:redisson-spring-boot-starter:3.52.0", more=parent), tree={
        SETTINGS: "lock.lease: 10", "src/main/java/shop/ShopApplication.java": """package shop;
            @org.springframework.boot.autoconfigure.SpringBootApplication public class ShopApplication {}""",
        SOURCE: REDISSON_LOCK.replace("10, 3,", "10, lease,").replace("public class StockLock {", """
            @org.springframework.stereotype.Component public class StockLock {
              @org.springframework.beans.factory.annotation.Value("${lock.lease}") long lease;
              { System.out.println("bean created"); }""")})
    write(starter.driver, recipes("java")[1])
    address = {"SPRING_DATA_REDIS_HOST": "{n1.host}", "SPRING_DATA_REDIS_PORT": "{n1.port}"}
    file = {"servers": {"n1": {}}, "lock": {"driver": str(starter.driver), "env": address}, "work": "3s"}
    write("turn.json", file | {"clients": ONE_TURN, "requires": ["A released"], "until": "1s"})
    assert "bean created" not in holdfast("run turn.json --seeds 1 --trace --allow-exec").output

    # A whole test takes minutes, so this is one row of what it would record.
    checksum = f"{zlib.crc32(Path(SETTINGS).read_bytes()):08x}"
    write("mylock.json", file)
    write("mylock.baseline.json", {
        "holdfast_baseline": 3, "work": "3s", "retry": "200ms", "settings": {"lock.ttl": "10s"},
        "rows": {"long work": {"one_holder": "9.9s", "data": "damaged", "blocked": "100ms"}},
        "versions": {f"checksum of {SETTINGS}": checksum}})
    write(SETTINGS, "lock.lease: 5")
    result = holdfast("test mylock.json --fail-fast --jobs=1", status=1)
    assert "worse than the baseline in long work" in result.text and not result.searches[0]["runs"]
    assert f'checksum of {SETTINGS}: "{checksum}" -> "' in result.text


def test_virtual_thread_gets_its_replies_and_has_its_line():
    starter = new_starter()
    starter.edit("throws InterruptedException", "throws Exception")
    starter.edit("unlock(key, token);",
                 "java.util.concurrent.Executors.newVirtualThreadPerTaskExecutor().submit(() -> unlock(key, token)).get();")

    # The older JDK comes second, because it cannot load the classes that the newer one has cached.
    for jdk in ("openjdk-25", "openjdk-21"):
        use_toolchain(jdk)
        starter.check(RUN, 0, clients=ONE_TURN, requires=["A released"], until="500ms")
        starter.assert_line("redis.del(")
