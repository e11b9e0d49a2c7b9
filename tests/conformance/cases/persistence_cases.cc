// Cases P1 to P10: RDB, AOF, and which data survives a crash.
#include "tests/conformance/cases/all_cases.h"
#include "tests/conformance/harness/steps.h"
#include "tests/conformance/harness/topologies.h"

namespace holdfast::conformance {
namespace {

// Checks that every acknowledged write survives kill -9.
std::vector<Step> survives_kill(Persistence persistence) {
  return {ask("SET lock v PX 60000", "+OK"),
          ask("HSET h f 1", ":1"),
          ask("RPUSH l a b", ":2"),
          eval("redis.call('incr', 'n') redis.call('incr', 'n')", "nil"),
          kill("n1"),
          expect_reply(A, closed()),
          restart("n1", persistence),
          ask("GET lock", "'v'"),
          ask("PTTL lock", ":60000"),
          ask("HGET h f", "'1'"),
          ask("LRANGE l 0 -1", "['a' 'b']"),
          ask("GET n", "'2'"),
          ask("DEL h", ":1"),
          kill("n1"),
          restart("n1", persistence),
          ask(B, "EXISTS h lock", ":1")};
}

const Case kPersistenceCases[] = {
    {"P1", "KillLosesNoWritesWithAppendfsyncAlways", Label::ci,
     persistent(Persistence::aof_always, WallClock::frozen),
     survives_kill(Persistence::aof_always)},

    {"P1", "KillLosesNoWritesWithAppendfsyncEverysec", Label::ci,
     persistent(Persistence::aof_everysec, WallClock::frozen),
     survives_kill(Persistence::aof_everysec)},

    {"P1", "KillLosesNoWritesWithAppendfsyncNo", Label::ci,
     persistent(Persistence::aof_no, WallClock::frozen), survives_kill(Persistence::aof_no)},

    {"P2",
     "OnlyAppendfsyncAlwaysDelaysTheReply",
     Label::ci,
     persistent(Persistence::aof_always),
     {ask("SET k v", "+OK"), slow_fsync("n1", 300ms), ask("SET k w", "+OK", between(300ms, 310ms)),
      ask("GET k", "'w'", between(0ms, 0ms)), ask("CONFIG SET appendfsync everysec", "+OK"),
      ask("SET k x", "+OK", between(0ms, 0ms)), ask("CONFIG SET appendfsync no", "+OK"),
      ask("SET k y", "+OK", between(0ms, 0ms))}},

    {"P3",
     "KillDuringASlowEverysecFsyncLosesAcknowledgedWrites",
     Label::ci,
     persistent(Persistence::aof_everysec),
     {slow_fsync("n1", 3s), sleep(1100ms), ask("SET older v", "+OK"),
      ask("SET lock v", "+OK", between(0ms, 0ms)), kill("n1"), slow_fsync("n1", 0s),
      restart("n1", Persistence::aof_everysec), ask(B, "GET older", "'v'"),
      ask(B, "EXISTS lock", ":0")}},

    {"P3",
     "SlowFsyncPostponesAofWritesForUpToTwoSeconds",
     Label::slow,
     persistent(Persistence::aof_everysec),
     {slow_fsync("n1", 6s), sleep(1100ms), ask("SET older v", "+OK"), ask("SET lock v", "+OK"),
      sleep(2300ms), ask("SET later v", "+OK"), kill("n1"), slow_fsync("n1", 0s),
      restart("n1", Persistence::aof_everysec), ask(B, "GET lock", "'v'"),
      ask(B, "EXISTS later", ":0")}},

    {"P4",
     "PowerLossDropsUnsyncedWritesWithAppendfsyncEverysec",
     Label::ci,
     persistent(Persistence::aof_everysec),
     {ask("SET older v", "+OK"), sleep(1500ms), mark_synced("n1"), ask("SET lock v", "+OK"),
      lose_power("n1"), restart("n1", Persistence::aof_everysec), ask(B, "GET older", "'v'"),
      ask(B, "EXISTS lock", ":0")}},

    {"P4",
     "PowerLossDropsCachedWritesWithAppendfsyncNo",
     Label::ci,
     persistent(Persistence::aof_no),
     {mark_synced("n1"), ask("SET lock v", "+OK"), sleep(1500ms), lose_power("n1"),
      restart("n1", Persistence::aof_no), ask(B, "EXISTS lock", ":0")}},

    {"P4",
     "PowerLossDropsNoWritesWithAppendfsyncAlways",
     Label::ci,
     persistent(Persistence::aof_always),
     {ask("SET lock v", "+OK"), mark_synced("n1"), lose_power("n1"),
      restart("n1", Persistence::aof_always), ask(B, "GET lock", "'v'")}},

    {"P5",
     "TruncatedLastAofCommandIsDiscarded",
     Label::ci,
     persistent(Persistence::aof_always),
     {ask("SET a 1", "+OK"), ask("SET lock v", "+OK"), kill("n1"), truncate_aof("n1", 5),
      restart("n1", Persistence::aof_always), ask(B, "GET a", "'1'"), ask(B, "EXISTS lock", ":0")}},

    {"P5",
     "TruncatedAofTransactionIsDiscardedEntirely",
     Label::ci,
     persistent(Persistence::aof_always),
     {ask("SET a 1", "+OK"), eval("redis.call('incr', 'n') redis.call('incr', 'm')", "nil"),
      kill("n1"), truncate_aof("n1", 5), restart("n1", Persistence::aof_always),
      ask(B, "DBSIZE", ":1")}},

    {"P6",
     "AofStoresAbsoluteDeadlines",
     Label::ci,
     persistent(Persistence::aof_always, WallClock::frozen),
     {ask("SET lock v PX 60000", "+OK"), kill("n1"), step_clock("n1", 59s),
      restart("n1", Persistence::aof_always), ask(B, "PEXPIRETIME lock", ":1700000060000"),
      ask(B, "PTTL lock", ":1000")}},

    {"P7",
     "RestartWithoutPersistenceLosesAllKeys",
     Label::ci,
     kRunning,
     {ask("SET lock v", "+OK"), sleep(1200ms), kill("n1"), restart("n1", Persistence::none),
      ask(B, "DBSIZE", ":0")}},

    {"P7",
     "RestartFromRdbLosesWritesAfterTheSnapshot",
     Label::slow,
     persistent(Persistence::rdb),
     {ask("SET lock v", "+OK"), sleep(3s), ask("SET later v", "+OK"), kill("n1"),
      restart("n1", Persistence::rdb), ask(B, "GET lock", "'v'"), ask(B, "EXISTS later", ":0")}},

    {"P8",
     "RdbLoadSkipsExpiredKeys",
     Label::slow,
     persistent(Persistence::rdb),
     {ask("SET lock v PX 60000", "+OK"), ask("SET l v", "+OK"), sleep(3s), kill("n1"),
      step_clock("n1", 61s), restart("n1", Persistence::rdb), ask(B, "DBSIZE", ":1")}},

    {"P8",
     "ExpiredKeyInTheAofIsNotVisibleAfterRestart",
     Label::ci,
     persistent(Persistence::aof_always),
     {ask("SET lock v PX 60000", "+OK"), kill("n1"), step_clock("n1", 61s),
      restart("n1", Persistence::aof_always), mark(), ask(B, "GET lock", "nil"),
      ask(B, "SET lock w NX", "+OK")}},

    {"P9",
     "ARestartGivesANewRunIdAndForgetsScripts",
     Label::ci,
     persistent(Persistence::aof_always),
     {ask("SCRIPT LOAD 'return 1'", "'e0e1f9fabfc9d4800c877a703b823ac0578ff8db'"),
      ask("EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0", ":1"),
      save_info(A, "server", "run_id"), kill("n1"), expect_reply(A, closed()),
      ask(A, "PING", refused()), restart("n1", Persistence::aof_always),
      info_changed(A, "server", "run_id"),
      ask("EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0",
          "-NOSCRIPT No matching script. Please use EVAL.")}},

    {"P9",
     "AShutdownWithSavePointsSaves",
     Label::ci,
     persistent(Persistence::rdb),
     {ask("SET lock v PX 60000", "+OK"), send(A, {"SHUTDOWN"}), expect_reply(A, closed()),
      restart("n1", Persistence::rdb), ask(B, "GET lock", "'v'")}},

    {"P10",
     "AFailedSaveStopsWritesAndPings",
     Label::slow,
     persistent(Persistence::rdb),
     {fail_saves("n1"), ask("SET k v", "+OK"), mark(),
      poll_until(A, "PING",
                 starts_with("-MISCONF Redis is configured to save RDB snapshots, but it's "
                             "currently unable to persist to disk. Commands that may modify the "
                             "data set are disabled, because this instance is configured to "
                             "report errors during writes if RDB snapshotting fails "
                             "(stop-writes-on-bgsave-error option). Please check the Redis logs "
                             "for details about the RDB error."),
                 between(900ms, 3s)),
      ask("SET k w", starts_with("-MISCONF ")), ask("DEL none", starts_with("-MISCONF ")),
      ask("GET k", "'v'"), eval("return redis.call('set', 'k', 'w')", starts_with("-MISCONF ")),
      ask("MULTI", "+OK"), ask("SET k w", starts_with("-MISCONF ")),
      ask("EXEC", "-EXECABORT Transaction discarded because of previous errors."),
      ask("SAVE", "-ERR"), ask("CONFIG SET stop-writes-on-bgsave-error no", "+OK"),
      ask("SET k w", "+OK")}},

    {"P10",
     "SavePointsCountKeysAndElements",
     Label::ci,
     kRunning,
     {ask("SAVE", "+OK"), ask("MSET a 1 b 2 c 3", "+OK"), ask("DEL a b none", ":2"),
      ask("HSET h f 1 g 2", ":2"), ask("SADD s x y x z", ":3"), ask("SPOP s 5", any()),
      ask("RPUSH l 1 2 3", ":3"),
      ask("INFO persistence", contains("rdb_changes_since_last_save:16\r\n"))}},

    {"P10",
     "FlushallWithSavePointsWritesAnEmptySnapshot",
     Label::ci,
     persistent(Persistence::rdb),
     {ask("SET k v", "+OK"), ask("SAVE", "+OK"), ask("FLUSHALL", "+OK"),
      ask("INFO persistence", contains("rdb_changes_since_last_save:0\r\n")), kill("n1"),
      restart("n1", Persistence::rdb), ask(B, "EXISTS k", ":0")}},

    {"P10",
     "SaveCommandsSucceedAndRejectInvalidOptions",
     Label::ci,
     kRunning,
     {ask("SET k v", "+OK"), ask("SAVE", "+OK"), ask("LASTSAVE", any()), ask("SET k w", "+OK"),
      ask("CONFIG SET appendonly yes", "+OK"), ask("CONFIG SET appendfsync always", "+OK"),
      ask("CONFIG GET appendonly", "['appendonly' 'yes']"), ask("BGSAVE FOO", "-ERR syntax error"),
      ask("SHUTDOWN FOO", "-ERR syntax error"), ask("SHUTDOWN SAVE NOSAVE", "-ERR syntax error")}},

    {"P1",
     "AofContainsNoWritesOfAnUnfinishedScript",
     Label::ci,
     persistent(Persistence::aof_always),
     {ask("CONFIG SET busy-reply-threshold 50", "+OK"), ask("MSET a 1 b 1", "+OK"),
      send(A, {"EVAL \"redis.call('set','a',2) redis.call('set','b',2) while true do end\" 0"}),
      ask(B, "PING", starts_with("-BUSY ")), kill("n1"), restart("n1", Persistence::aof_always),
      ask(C, "MGET a b", "['1' '1']")}},

    {"P10",
     "BgsaveStoresTheDataAsOfItsStart",
     Label::ci,
     persistent(Persistence::rdb),
     {ask("CONFIG SET save \"\"", "+OK"), ask("MSET k v l v", "+OK"),
      ask("CONFIG SET rdb-key-save-delay 200000", "+OK"),  // Microseconds per key.
      mark(), ask("BGSAVE", "+Background saving started"), ask("SET k w", "+OK"),
      ask("BGSAVE", "-ERR Background save already in progress"),
      ask("SAVE", "-ERR Background save already in progress"),
      ask("INFO persistence",
          contains("rdb_changes_since_last_save:3\r\nrdb_bgsave_in_progress:1")),
      poll_until(A, "INFO persistence",
                 contains("rdb_changes_since_last_save:1\r\nrdb_bgsave_in_progress:0"),
                 between(400ms, 500ms)),
      kill("n1"), restart("n1", Persistence::rdb), ask(B, "MGET k l", "['v' 'v']")}},

    {"P10",
     "FlushallEndsABackgroundSave",
     Label::ci,
     kRunning,
     {ask("MSET k v l v", "+OK"), ask("CONFIG SET rdb-key-save-delay 10000000", "+OK"),
      ask("BGSAVE", "+Background saving started"),
      ask("BGREWRITEAOF", "+Background append only file rewriting scheduled"), mark(),
      ask("FLUSHALL", "+OK"),
      poll_until(A, "INFO persistence", contains("rdb_bgsave_in_progress:0"),
                 between(0ms, 150ms))}},
};

}  // namespace

std::span<const Case> persistence_cases() { return kPersistenceCases; }

}  // namespace holdfast::conformance
