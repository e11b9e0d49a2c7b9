"""The Go starter, and drivers that call a module's own code."""

import re
import subprocess

import pytest
from harness.program import read, write
from harness.starters import BOTH, CANCELLED_HOLD, CRASH, DRIVERS, RUN, TURNS, Starter, recipes

pytestmark = pytest.mark.drivers
MODULE = {"go.mod": read(DRIVERS / "go/go.mod").replace("holdfast/drivers", "example.com/shop"),
          "go.sum": read(DRIVERS / "go/go.sum")}
LOCKS = """package locks

import ("context"; "os"; "time"; "github.com/go-redsync/redsync/v4"; "github.com/go-redsync/redsync/v4/redis/goredis/v9"
        "github.com/redis/go-redis/v9")

const ttl = 4 * time.Second

type Locker struct{ mutexes *redsync.Redsync }

func ConfigFromEnv() *redis.Options { options, _ := redis.ParseURL(os.Getenv("REDIS_URL")); return options }

func New(options *redis.Options) Locker { return Locker{redsync.New(goredis.NewPool(redis.NewClient(options)))} }

func (locker Locker) WithLock(ctx context.Context, key string, job func(context.Context) error) error {
    mutex := locker.mutexes.NewMutex(key, redsync.WithExpiry(ttl))
    if err := mutex.LockContext(ctx); err != nil { return err }
    defer mutex.Unlock()
    return job(ctx)
}"""


def new_starter(describe="", **options):
    """Returns the starter with a TTL of 1 s."""
    starter = Starter("go", **options)
    starter.edit("5 * time.Second", "time.Second")
    if describe:
        starter.edit("const ttl", f"func describe(*Config) Description {{ return Description{{{describe}}} }}\nconst ttl")
    return starter


def test_go_module():
    starter = new_starter(tree=MODULE)
    subprocess.run(["go", "vet", "./..."], check=True)
    starter.assert_line("client.Del(")
    starter.edit("time.Sleep(retry)", "time.Sleep(wait * 3)")
    starter.assert_line("time.Sleep(", CRASH, "blocked at", lock={"retry": "200ms"})  # Or it is a slow poll.


def test_driver_of_the_guide_sees_a_shorter_ttl_in_an_internal_package():
    starter = Starter("go", tree=MODULE | {"internal/locks/locks.go": LOCKS})
    write(starter.driver, recipes("go")[0])
    for world in "sim", "live":
        starter.check(f"{RUN} --world {world}", 0, {"ttl": "4s"}, clients=TURNS, requires=BOTH)
    starter.edit("4 * time.Second", "time.Second", "internal/locks/locks.go")
    result = starter.check(RUN, 1, clients=TURNS)
    assert "two holders" in result.text


def test_go_starter_releases_for_a_cancelled_holder():
    starter = new_starter("Cancel: true")
    starter.edit("return job(ctx)", 'defer func() { println("cancelled:", ctx.Err() != nil) }(); return job(ctx)')
    assert re.search("cancelled: true", starter.check("run --seeds 1 --trace", 0, **CANCELLED_HOLD).output)


def test_go_release_with_the_context_of_a_cancelled_holder_is_a_bug():
    starter = new_starter('Wait: "once", Cancel: true')
    starter.edit("func hold(", """func connect(*Config, []Node) (Acquire, error) {
        return func(ctx context.Context, request Request) (*Lease, error) {
            token := rand.Text()
            if locked, err := client.SetNX(ctx, request.Key, token, request.TTL).Result(); !locked { return nil, err }
            return &Lease{Release: func() (bool, error) { unlock(ctx, request.Key, token); return true, ctx.Err() }}, nil
        }, nil
    }
    func hold(""")
    assert "undisturbed-hold" in starter.check("test --faults cancel --fail-fast", 1).bugs


@pytest.mark.parametrize("code, error, name", [
    ('go func() { panic("the renewal has failed") }()', "the renewal has failed", "panic-the-renewal-has-failed"),
    ("go func() { new(sync.Mutex).Unlock() }()", "unlock of unlocked mutex", "fatal-error-sync-unlock-of"),
    ("close(chan int(nil))", "close of nil channel", "panic-close-of-nil-channel")])
def test_panic_has_its_message_its_line_and_its_own_name(code, error, name):
    starter = new_starter()
    starter.edit('"os"', '"os"; "sync"')
    starter.edit("\ttoken := rand", f"\tvar _ sync.Locker\n\t{code}\n\ttoken := rand")
    assert starter.assert_library_crash(error, code) == f"library-crash-{name}"
