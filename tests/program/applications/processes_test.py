"""The boot, environment, system calls and output of an application's programs."""

import os
import signal
from pathlib import Path

import pytest
from harness.applications import JOB, SYSTEM_PATH, fingerprint, python, run_app, shell, write_app
from harness.program import holdfast, read, start, wait_until

pytestmark = pytest.mark.applications


def test_lines_of_a_snapshots_boot_keep_their_times():
    code = "import time; [time.sleep(0.05) for _ in range(20)]; print('job 1'); time.sleep(9)"
    clients = {"w": {"command": ["python3", "-c", code], "count": 2}}
    assert "ran it again at 1.0" in run_app(1, clients, {"job": r"job (\d)"}).text
    run_app(0, clients, {"job": r"job (\d)"}, faults=[{"crash": "w2", "at": "500ms"}])


def test_program_boots_once_although_it_probes_with_sockets():
    code = ("import os, socket, time\n"
            "for step in 'abc': open('boots', 'a').write(step); socket.socket().close()\n"
            "server = socket.socket(); os.mkdir(os.environ['TMPDIR'] + '/new'); server.listen(); print('job')")
    run_app(0, {"A": python(code)}, {"job": "(job)"})
    assert read("boots") == "abc"


def test_copies_have_their_own_host_and_folder_and_a_fixed_environment():
    script = 'echo "job $(hostname)"; echo "job$(ls $TMPDIR) $HOSTNAME$STRAY."; touch $TMPDIR/x; redis-cli SET k "$(env | wc -c)"'
    run_app(0, {"w": shell(script, count=2)}, {"job": "job(.*)"})
    first = fingerprint()
    run_app(0, {"w": shell(script, count=2)}, {"job": "job(.*)"}, variables={"STRAY": "x"})
    assert fingerprint() == first
    run_app(0, {"w": shell(script, count=2)}, {"job": "job(.*)"}, variables={"STRAY": "x", "HOLDFAST_PASS_ENV": "STRAY"})
    assert fingerprint() != first


def test_timers_process_groups_and_file_locks_work():
    # `timeout` kills the group, and with it the holder of the file lock.
    script = "timeout 1 flock $TMPDIR/f sleep 99 & sleep 0.1; flock $TMPDIR/f redis-cli SET at $(date +%s); echo job"
    run_app(0, {"A": shell(script)}, {"job": "job", "check": "return redis.call('EXISTS', 'at')"})


def assert_runs(code):
    assert "no violation" in run_app(0, {"a": python(code + "\nprint('job 1')")}, JOB).text


def test_large_command_and_reply():
    assert_runs("import redis; r = redis.Redis(); r.set('k', 'x' * 3000000); assert len(r.get('k')) == 3000000")


def test_large_output_of_a_child():
    assert_runs("import subprocess; assert len(subprocess.check_output(['head', '-c', '70000', '/dev/zero'])) == 70000")


def test_large_response_of_a_program_and_of_a_service():
    serve = python("import http.server as h\n"
                   "class H(h.BaseHTTPRequestHandler):\n"
                   "  def do_GET(s): s.send_response(200); s.end_headers(); s.wfile.write(b'x' * 600000)\n"
                   "h.HTTPServer(('', 8000), H).serve_forever()")
    requested = {**serve, "requests": {"send": "GET /", "every": "500ms"}}
    assert "(GET /: 200)" in run_app(0, {"a": requested}, {"check": "return 1"}).text
    # The service has closed the connection long before this reads.
    fetch = python("import time, urllib.request as u; r = u.urlopen('http://web:8000'); time.sleep(1)\n"
                   "assert len(r.read()) == 600000; print('job 1')")
    run_app(0, {"a": fetch}, JOB, services={"web": serve})


@pytest.mark.parametrize("before", ["", "now()"])  # Time may pass at the even reads or at the odd ones.
def test_two_reads_of_the_clock_differ_at_last(before):
    assert_runs(f"from time import time_ns as now; {before}\nassert any(now() != now() for _ in range(50000))")


def test_range_lock_of_a_file():
    assert_runs("import fcntl, os, time\n"
                "f = open(os.environ['TMPDIR'] + '/l', 'w'); fcntl.lockf(f, fcntl.LOCK_EX)\n"
                "if os.fork() == 0: fcntl.lockf(f, fcntl.LOCK_EX); os._exit(0)\n"
                "time.sleep(.1); f.close(); os.wait()")


def test_own_sockets_and_proc_entry():
    assert_runs("import multiprocessing as m; m.Manager().dict()")
    assert_runs("import multiprocessing as m; p = m.get_context('forkserver').Process(); p.start(); p.join()")
    assert_runs("import socket as s; l = s.create_server(('', 80)); s.create_connection(('localhost', 80))")
    assert_runs("import os; open(f'/proc/{os.getpid()}/stat')")


def test_no_line_is_lost_in_much_output():
    code = "import os, time; time.sleep(.5); print('job 7'); print('x' * 1100000); print('job', os.getpid())"
    assert "ran it again" in run_app(1, {"a": python(code, count=2)}, JOB).text


@pytest.mark.parametrize("command", [["yes"], ["cat", "/dev/zero"], ["sh", "-c", "sleep 1; yes"]])
def test_endless_output_is_an_error(command):
    assert "printed more than 16 MiB" in run_app(3, {"a": {"command": command}}, JOB).text


def test_programs_that_share_a_file_are_never_answered_from_memory():
    # B has the same messages in each run, but prints its job only if A has been paused.
    Path("lock").touch()
    clients = {"A": shell("echo job 1; flock lock sleep 0.5"),
               "B": shell("flock -n lock echo job 2 || echo job 1", start="1s")}
    run_app(0, clients, JOB)
    # Two runs at once would share the file, too.
    assert "breaks-after-pause" in holdfast("test --jobs 1 --faults=pause", env=SYSTEM_PATH).weaknesses


def test_no_signal_leaves_shared_memory_or_removes_that_of_others(request):
    own, reused = (Path(f"/dev/shm/{Path.cwd().parent.name}-{name}") for name in ("own", "reused"))
    request.addfinalizer(lambda: [file.unlink(missing_ok=True) for file in (own, reused)])
    script = f": >{own}; : >{reused}; rm {reused}; echo $TMPDIR >folder; while sleep 0.01; do :; done"
    write_app({"A": shell("sleep 1; " + script)}, {"job": "(job)"}, until="1h")
    for number in signal.SIGTERM, signal.SIGINT, signal.SIGKILL:
        (note := Path("folder")).write_text("")
        with start("test", "--jobs=1") as test:
            wait_until(note.read_text, test)
            reused.touch()
            test.send_signal(number)
            test.communicate()
        wait_until(lambda: not os.path.exists(note.read_text().strip()))
        assert (own.exists(), reused.exists()) == (False, True)
        reused.unlink()


@pytest.mark.parametrize("then", ["sleep 9", "exit"])  # A program that ends within its boot has no snapshot.
def test_copy_that_starts_late_sees_no_earlier_time(then):
    clients = {"w": shell(f"t=$(date +%s); sleep 0.1; echo job $t; {then}", count=2)}
    run_app(0, clients, JOB, faults=[{"pause": "w2", "at": "0s", "for": "2s"}])
