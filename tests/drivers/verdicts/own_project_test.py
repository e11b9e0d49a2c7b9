"""Usage: own_project_test.py HOLDFAST [TEST...]

Follows the Java and PHP guides in Maven and Composer projects. Each step runs one scenario,
because a search in Java takes minutes.
"""

import json
import os
import re
import subprocess
import unittest

from own_code_test import DRIVERS, PAUSE, Project

os.environ.pop("CLASSPATH", None)
RUN = "run --seeds 1"
RELEASE = "\"return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0\""
BOTH = ["A acquired", "B acquired"]
# A's protected code throws. B then tries once, long before the TTL ends.
THROWS = {"A": [{"acquire": "job"}, {"release": "job", "throws": True}],
          "B": [{"sleep": "3s"}, {"acquire": "job", "wait": "0s", "on_failure": "skip"}, {"release": "job"}]}
# B waits while A holds the lock for two seconds.
TURNS = {"A": [{"acquire": "job"}, {"work": "2s"}, {"release": "job"}],
         "B": [{"sleep": "500ms"}, {"acquire": "job", "wait": "5s", "on_failure": "retry"}, {"release": "job"}]}


def recipes(language):
    """Returns the code blocks of a guide."""
    return re.findall(rf"(?s)```{language}\n(.*?)```", (DRIVERS / language / "README.md").read_text())


def coordinates(artifact):
    tags = zip(("groupId", "artifactId", "version"), artifact.split(":"))
    return "".join(f"<{tag}>{value}</{tag}>" for tag, value in tags)


def pom(name, *dependencies, more=""):
    listed = "".join(f"<dependency>{coordinates(one)}</dependency>" for one in dependencies)
    more += f"<dependencies>{listed}</dependencies>"
    return f"""<project><modelVersion>4.0.0</modelVersion>{coordinates(f"shop:{name}:1")}{more}<properties>
        <maven.compiler.source>17</maven.compiler.source><maven.compiler.target>17</maven.compiler.target>
        </properties></project>"""


class Maven(Project):
    def test_jedis_5_in_another_module_goes_from_red_to_green(self):
        source = "common/src/main/java/shop/Keys.java"
        self.start("java", "app/locks/job", {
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
        self.edit("redis.del(key)", "shop.Keys.remove(redis, key, token)")
        self.assert_line("redis.del(", file=self.folder / source)

        self.edit("del(key)", f"eval({RELEASE}, 1, key, token)", self.folder / source)
        self.assertIn("Compiling", self.holdfast(RUN, 0, **PAUSE, requires=BOTH))
        self.assertNotIn("Compiling", self.holdfast(RUN, 0))
        self.edit("eval(", "evil(", self.folder / source)
        self.assertIn("Keys.java:[4", self.holdfast(RUN, 3))

    def test_lettuce_of_the_parent_gets_its_starter(self):
        modules = "<packaging>pom</packaging><modules><module>app</module></modules>"
        self.start("java", "app/job", {
            "pom.xml": pom("all", "io.lettuce:lettuce-core:7.9.0.RELEASE", more=modules),
            "app/pom.xml": pom("app", more=f"<parent>{coordinates('shop:all:1')}</parent>")})
        self.assert_line("redis.del(")

    def test_spring_on_jedis_needs_no_lettuce(self):
        spring = "org.springframework.data:spring-data-redis:3.5.4"
        self.start("java", pom_xml=pom("app", spring, "redis.clients:jedis:6.0.0"))
        self.holdfast(RUN, 0, clients={"A": TURNS["A"]}, requires=["A acquired"])

    def test_project_without_a_client_learns_what_the_starter_needs(self):
        self.assertIn("redis.clients:jedis", self.start("java", pom_xml=pom("app")))

    def test_redisson_renews_if_the_lock_file_says_so(self):
        self.start("java", pom_xml=pom("app", "org.redisson:redisson:3.52.0"))
        self.holdfast(RUN, 0, {"watchdog": True}, clients=TURNS, requires=BOTH)


class SpringBoot(Project):
    SOURCE = "src/main/java/shop/StockLock.java"

    def setUp(self):
        boot = "org.springframework.boot:spring-boot-starter"
        parent = f"<parent>{coordinates(boot + '-parent:3.5.6')}</parent>"
        self.start("java", pom_xml=pom("app", boot + "-data-redis", more=parent), tree={self.SOURCE: """package shop;
            public class StockLock {
              @org.springframework.beans.factory.annotation.Autowired
              private org.springframework.data.redis.core.StringRedisTemplate redis;

              public void withLock(String key, long ttlMs, Runnable body) {
                String token = java.util.UUID.randomUUID().toString();
                if (!redis.opsForValue().setIfAbsent(key, token, java.time.Duration.ofMillis(ttlMs))) return;
                body.run();
                if (token.equals(redis.opsForValue().get(key))) redis.delete(key);
              }
            }"""})

    def test_starter_is_red_at_its_line(self):
        self.assertNotIn("DEBUG", self.assert_line("redis.delete("))

    def test_bean_with_a_callback_goes_from_red_to_green(self):
        create_bean, hold = recipes("java")
        self.edit("import holdfast.*;", "import holdfast.*;\nimport shop.StockLock;")
        self.edit("Template(connections);\n  }", f"Template(connections);\n{create_bean}}}\nStockLock stockLock;")
        self.edit("return request.retry", hold + "//")
        self.edit('"none", "limited"', '"none", "once"')
        source = self.folder / self.SOURCE
        self.assert_line("redis.delete(", file=source)
        self.assertIn("BUG", self.holdfast(RUN + " --explain", 1, {"ttl": "30s"}, clients=THROWS).upper())

        script = f"org.springframework.data.redis.core.script.RedisScript.of({RELEASE}, Long.class)"
        self.edit("body.run();", "try { body.run(); } finally {", source)
        self.edit("delete(key);", f"execute({script}, java.util.List.of(key), token); }}", source)
        contends_and_throws = {**TURNS, "A": TURNS["A"][:2] + THROWS["A"][1:]}
        self.holdfast(RUN, 0, {"ttl": "30s"}, clients=contends_and_throws, requires=BOTH, until="10s")


class Composer(Project):
    def start_with(self, package, autoloader, tree):
        """The package is Debian's, so Composer only writes the autoloader."""
        autoload = {"psr-4": {"App\\": "src/"}, "files": [f"/usr/share/php/{autoloader}/autoload.php"]}
        self.start("php", "tests/job", tree, composer_json=json.dumps({"require": {package: "*"}, "autoload": autoload}))
        subprocess.run(["composer", "dump-autoload", "--quiet", "--no-interaction"], cwd=self.folder, check=True)

    def test_predis_lock_with_a_callback_goes_from_red_to_green(self):
        self.start_with("predis/predis", "Predis", {"src/Mutex.php": """<?php namespace App;
            class Mutex {
                function __construct(private $redis, private $key) {}
                function withLock($ttl, $body) {
                    if (!$this->redis->set($this->key, $token = random_int(0, PHP_INT_MAX), 'EX', $ttl, 'NX')) throw new \DomainException("taken");
                    $body();
                    if ($this->redis->get($this->key) == $token) $this->redis->del($this->key);
                }
            }"""})
        self.assertNotIn("Predis/", self.assert_line("redis->del("))

        source = self.folder / "src/Mutex.php"
        self.edit("new MyLock", r"new App\Mutex")
        self.edit("return $lock->tryLock", recipes("php")[0] + "//")
        self.assert_line("redis->del(", file=source)
        self.edit("del($this->key);", f"eval({RELEASE}, 1, $this->key, $token);", source)
        self.holdfast(RUN, 1, {"ttl": "30s"}, clients=THROWS)

        self.edit("$body();", "try { $body(); } finally {", source)
        self.edit("$token);", "$token); }", source)
        self.holdfast("test --jobs 1", 0)

    def test_laravel_uses_the_simulated_server_with_either_client(self):
        for client in ("phpredis", "predis"):
            self.start_with("laravel/framework", "Illuminate", {
                "bootstrap/cache/.gitignore": "",
                "bootstrap/app.php": r"""<?php namespace Illuminate;
                    require_once 'Predis/autoload.php';
                    $app = new Foundation\Application(dirname(__DIR__));
                    $app->singleton(Contracts\Console\Kernel::class, Foundation\Console\Kernel::class);
                    $app->booted(fn () => $app['redis']);
                    return $app;""",
                "config/app.php": r"""<?php namespace Illuminate;
                    return ['providers' => [Cache\CacheServiceProvider::class, Redis\RedisServiceProvider::class]];""",
                "config/cache.php": "<?php return ['stores' => ['redis' => ['driver' => 'redis']]];",
                "config/database.php": f"""<?php return ['redis' => ['client' => '{client}',
                    'options' => ['prefix' => 'shop_'], 'default' => ['url' => 'redis://production.invalid']]];"""})
            self.holdfast(RUN, 0, {"ttl": "5s"}, clients=TURNS, requires=BOTH)
            self.edit("$lock->release(...)", "fn () => $lock->get() || $lock->forceRelease()")
            self.assertRegex(self.holdfast("run --seeds 1 --explain", 1, **PAUSE),
                             r"\nstack +Illuminate/Cache/\w*Lock.php:\d+ in forceRelease, from tests/job.php:\d+")

    def test_semaphore_declares_its_permits(self):
        self.start("php")
        self.assertIn('has "permits": 1', self.holdfast(RUN, 2, {"permits": 2}))
        self.edit("Driver(", "Driver(permits: 2, ")
        self.edit("$lock = ", "$key .= ':' . random_int(1, 2);\n$lock = ")
        self.holdfast(RUN, 0, {"permits": 2, "ttl": "5s"}, clients=TURNS, requires=BOTH)


if __name__ == "__main__":
    unittest.main()
