"""Usage: cpp_test.py HOLDFAST [TEST...]

Tests C++ drivers, and the blocking holdfast::Lock under the runtime. Debian 12 has no package of
redis-plus-plus, so no stage runs `RedisPlusPlus`. Run it where pkg-config finds redis++.
"""

import pathlib
import re
import subprocess
import unittest

from own_code_test import CANCELLED_HOLD, CRASH, DRIVERS, Project
from verdicts_test import DELETE, HOLDFAST, THREE_MASTERS, turn

SENTINEL = {"n1": {"sentinels": 3, "down_after": "1s"}, "n1r": {"replica_of": "n1"}}
CLUSTER = {"servers": THREE_MASTERS, "cluster": {"node_timeout": "1s"}}
ALONE = {"clients": {"A": turn(), "B": turn("1s")}}


def recipe(language):
    return re.search(rf"(?s)```{language}\n(.*?)```", (DRIVERS / "cpp/README.md").read_text())[1]


class CppProject(Project):
    def setUp(self):
        self.start("cpp")

    def shell(self, command, status=0):
        result = subprocess.run(command, shell=True, cwd=self.folder, text=True, capture_output=True)
        self.assertEqual(result.returncode, status, result.stdout + result.stderr)
        return result.stdout

    def move_lock_to(self, name):
        """Moves the starter's class into a header, and returns its path."""
        text = self.driver.read_text()
        lock = text[text.index("class MyLock"):text.index("// Called once")]
        self.edit(lock, f'#include "{name}"\n')
        (self.folder / name).write_text(lock)
        return self.folder / name

    def apply_remedy(self, file=None):
        self.edit('    if (command("GET %s", key_.c_str()) != token_) return false;\n', "", file)
        self.edit('"DEL %s", key_.c_str()', f'"EVAL %s 1 %s %s", "{DELETE["script"]}", key_.c_str(), token_.c_str()', file)


class Starter(CppProject):
    def test_is_red_at_its_delete_and_green_after_the_remedy(self):
        self.assertRegex(self.holdfast("test --faults pause", 1),
                         r'(?s)BUG: deleted-by-non-owner.*mylock.cc:\d+ in unlock\n +\| return command\("DEL.*in one script')
        self.apply_remedy()
        self.holdfast("test --faults pause", 0)


class Builds(CppProject):
    def test_program_is_reused_until_a_header_changes(self):
        header = self.move_lock_to("my lock.h")
        self.assertIn("Compiling", self.assert_line('"DEL', file=header))
        self.assertNotIn("Compiling", self.assert_line('"DEL', file=header))
        self.apply_remedy(header)
        self.assertIn("Compiling", self.holdfast("test", 0))

    def test_other_sources_and_libraries_are_watched(self):
        self.edit("-lhiredis", "-lhiredis one.cc\n// holdfast-flags: -L. $(echo -ltwo)\nint one(), two();")
        self.edit("    const auto deadline", 'printf("sum %d\\n", one() + two());\nconst auto deadline')
        source = "echo 'int one() { return %d; }' >one.cc"
        library = "echo 'int two() { return %d; }' | c++ -xc++ -c - -o two.o && ar r libtwo.a two.o"
        self.shell(source % 1)
        for command, total in ((library % 10, 11), (source % 2, 12), (library % 20, 22)):
            self.shell(command)
            self.assertIn(f"A: sum {total}", self.holdfast("run --seeds 1 --trace", 0, **ALONE))

    def test_errors_of_the_compiler_and_the_linker_are_shown(self):
        self.edit("-lhiredis", "")
        self.assertRegex(self.holdfast("test", 3), "(?s)does not compile.*holdfast-flags.*undefined reference to .redis")
        self.edit("lock.unlock()", "lock.unlok()")
        self.assertRegex(self.holdfast("test", 3), r"mylock.cc:\d+:\d+: error: .*unlok")

    def test_optimized_program_with_its_own_standard_library(self):
        self.set_variables(CXXFLAGS="-O2", LDFLAGS="-static-libstdc++")
        self.assert_line('"DEL')

    def test_installation_has_the_host_the_cmake_target_and_the_shipped_driver(self):
        self.shell(f"cmake --install '{pathlib.Path(HOLDFAST).parent}' --prefix first && mv first prefix")
        self.set_variables(XDG_DATA_HOME=str(self.folder / "data"))
        test = "prefix/bin/holdfast test mylock.json"
        self.assertIn('| return command("DEL', self.shell(test, 1))
        self.edit("mylock.cc", "holdfast-lock", self.folder / "mylock.json")
        self.shell(f"rm -r mylock.findings && {test} --max-faults 0")

        (self.folder / "CMakeLists.txt").write_text("cmake_minimum_required(VERSION 3.25)\nproject(p CXX)\n" + recipe("cmake"))
        self.shell('cmake -G Ninja -B build -DCMAKE_BUILD_TYPE=Release -DCMAKE_PREFIX_PATH="$PWD/prefix" && cmake --build build')
        self.assert_line('"DEL', lock={"driver": ["build/mylock"]})


class Host(CppProject):
    def test_stall_shows_where_the_waiter_is_blocked(self):
        self.edit("sleep_for(config.retry)", "sleep_for(request.wait)")
        self.assert_line("sleep_for(", CRASH, "blocked at")

    def test_line_of_a_watchdog_thread(self):
        self.apply_remedy()
        self.edit(" private:", """
            void renew(std::stop_token stop) {
              while (std::this_thread::sleep_for(std::chrono::milliseconds(300)), !stop.stop_requested()) {
                try { command("SET %s %s PX 1000", key_.c_str(), token_.c_str()); } catch (...) {}
              }
            }""")
        self.edit("return Lease{.release = [&lock] {", """
            auto thread = std::make_shared<std::jthread>(std::bind_front(&MyLock::renew, &lock));
            return Lease{.release = [&lock, thread] { *thread = {};""")
        self.assertRegex(self.holdfast("test --faults pause", 1, {"watchdog": True}), r"line +mylock.cc:\d+ in renew\n.*PX 1000")

    def test_each_kind_of_failure_has_its_verdict(self):
        self.edit("/*config*/", "config")
        self.edit('return {.wait = "limited"};', """
            config.declare({{"flaw", ""}});
            return {.extend = config.option<std::string>("flaw") == "extend"};""")
        self.edit("    const auto deadline", """
            const auto& flaw = config.option<std::string>("flaw");
            if (flaw == "throw") throw std::runtime_error("not UTF-8: \\xff");
            if (flaw == "thread") std::jthread([] { throw std::runtime_error("uncaught"); });
            if (flaw == "null") *static_cast<volatile int*>(nullptr) = 0;
            const auto deadline""")
        for flaw, status, text in (("throw", 3, "not UTF-8"), ("extend", 3, "its Lease has none"),
                                   ("thread", 1, "library-crash.*uncaught"), ("null", 1, "library-crash.*Segmentation")):
            self.assertRegex(self.holdfast("test", status, {"options": {"flaw": flaw}}), "(?s)" + text)

    def test_stop_is_requested_before_a_cancelled_holder_releases(self):
        self.edit("#include <map>", "#include <cstdio>\n#include <map>")
        self.edit('.wait = "limited"', '.wait = "limited", .cancel = true')
        self.edit(".release = [&lock] {", '.release = [&lock, stop = request.stop] { if (stop.stop_requested()) puts("stopped");')
        self.assertIn("A: stopped", self.holdfast("run --seeds 1 --trace", 0, **CANCELLED_HOLD))

    def test_failed_connect_is_repeated_and_an_early_loss_follows_the_grant(self):
        self.edit("  return [&config", "static int calls = 0;\nif (++calls == 1) throw 0;\nreturn [&config")
        self.edit("return Lease{", "request.on_lost();\nreturn Lease{")
        steps = [{"acquire": "job", "wait": "5s", "on_failure": "retry"}, {"work": "100ms"}, {"release": "job"}]
        self.holdfast("run --seeds 1", 0, clients={"A": steps}, requires=["A acquired after A failed", "A lost"],
                      expect={"undisturbed-hold": "violated", "progress": "violated"})

    def test_commands_that_do_not_repeat_are_readable(self):
        self.edit("#include <map>", "#include <fstream>\n#include <map>")
        self.edit('    return command("SET', 'std::ifstream("/proc/sys/kernel/random/uuid") >> token_;\nreturn command("SET')
        self.assertRegex(self.holdfast("test", 3), "is not deterministic.*SET.*job.*and then.*SET.*job")


class ShippedDriver(CppProject):
    def check(self, command, status=0, options=None, **keys):
        return self.holdfast(command, status, {"driver": "holdfast-lock", "watchdog": True, "options": options or {}}, **keys)


class BlockingLock(ShippedDriver):
    def test_holder_renews_and_then_loses_its_lock_in_a_pause(self):
        steps = ({"extend": "job"}, {"work": "1500ms"}, {"check_held": "job"}, {"work": "1s"}, {"write": "data"})
        for topology in ({}, {"servers": SENTINEL}, {"servers": THREE_MASTERS}, CLUSTER):
            self.check("run --seeds 1", options={"fencing": True}, **topology, guarded={"data": {"fencing": True}},
                       clients={"A": turn("0s", "8s", *steps), "B": turn("1s", "8s", {"write": "data"})},
                       faults=[{"pause": "A", "at": "2s", "for": "2s"}], expect="two holders",
                       requires=["A renewed at least 4 times", "B never acquired before 2s", "A lost", "A was refused"])

    def test_waiting_thread_gets_the_lock_promptly(self):
        # A turn takes 1 ms of work and two round trips. A waiter that wakes 20 ms late misses the limit.
        steps = [{"repeat": 10, "steps": turn("1ms", "8s", {"work": "1ms"})}]
        self.check("run --seeds 3", clients={"A": steps, **{name: {"process": "A", "steps": steps} for name in "BCD"}},
                   requires=[f"{name} released at least 10 times before 200ms" for name in "ABCD"])

    def test_cancel_ends_a_wait(self):
        self.check("run --seeds 1", options={"cancel": True}, clients={"A": turn(), "B": turn("100ms")},
                   faults=[{"cancel": "B", "at": "200ms"}], requires=["B failed before 300ms"])

    def test_wrong_options_are_rejected(self):
        for options, text in (({"replicas": 1.5}, "replicas must be a 32-bit integer, not 1.5"),
                              ({"poll": 1}, "poll must be true or false, not 1"), ({"pol": True}, 'no option "pol"')):
            self.assertIn(text, self.check("test", 2, options))


class BlockingLockSearch(ShippedDriver):
    def test_one_server(self):
        self.check("test", options={"fencing": True, "cancel": True})

    def test_sentinel(self):
        self.check("test", servers=SENTINEL)

    def test_redlock(self):
        self.check("test", servers=THREE_MASTERS)


class Live(ShippedDriver):
    def test_starter_and_blocking_lock_run_on_real_redis(self):
        self.holdfast("run --world live", 0, **ALONE)
        self.check("run --world live", **ALONE)


class RedisPlusPlus(CppProject):
    def setUp(self):
        super().setUp()
        self.driver.write_text(recipe("cpp"))

    def test_red_mutex_of_the_guide(self):
        self.holdfast("test", 0, {"watchdog": True})

    def test_line_is_outside_the_client(self):
        self.edit("!mutex->try_lock()", '!masters[0]->set("job", token, request.ttl, UpdateType::NOT_EXIST)')
        self.edit("    const RedMutexOptions", "const auto token = RedLockUtils::lock_id();\nconst RedMutexOptions")
        self.edit("[mutex] { mutex->unlock(); return true;", '[=] { return masters[0]->get("job") == token &&\nmasters[0]->del("job");')
        self.assert_line("->del(")


if __name__ == "__main__":
    unittest.main()
