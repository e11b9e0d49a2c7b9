// The directives of Redis, Valkey and Sentinel that cannot change a result, each with the reason.
// A directive that is neither here nor in config_directives.cc leaves every row not tested.
#include <algorithm>
#include <array>
#include <iterator>
#include <set>
#include <sstream>

#include "scenarios/src/model/read/config_directives.h"

namespace holdfast::model {
namespace {

constexpr auto kHarmlessNames = std::to_array<std::string_view>({
    // Addresses and identities. The scenario states who reaches whom, and who replicates whom.
    "bind bind-source-addr port unixsocket unixsocketgroup unixsocketperm protected-mode replicaof "
    "replica-announce-ip replica-announce-port replica-announced availability-zone cluster-port "
    "cluster-announce-bus-port cluster-announce-client-ipv4 cluster-announce-client-ipv6 "
    "cluster-announce-client-port cluster-announce-client-tls-port cluster-announce-hostname "
    "cluster-announce-human-nodename cluster-announce-ip cluster-announce-port "
    "cluster-announce-tls-port cluster-preferred-endpoint-type cluster-blacklist-ttl "
    "cluster-config-file myid current-epoch config-epoch leader-epoch known-replica known-slave "
    "known-sentinel notification-script client-reconfig-script cluster-bus-port-protected-mode",

    // A wrong credential, or a missing database, fails at the first attempt and without any fault.
    "requirepass masterauth masteruser primaryauth primaryuser auth-pass auth-user databases "
    "cluster-databases",

    // These matter only together with `user` or `aclfile`, which are gaps.
    "acl-pubsub-default acllog-max-len",

    // Each can close a connection, or refuse a command. The rows `dropped reply` and `outage` do
    // that anyway, and `failover` has replicas that fall behind.
    "tcp-backlog tcp-keepalive maxmemory-clients client-output-buffer-limit "
    "client-query-buffer-limit proto-max-bulk-len cluster-link-sendbuf-limit busy-reply-threshold "
    "stop-writes-on-bgsave-error replica-ignore-disk-write-errors propagation-error-behavior "
    "repl-disable-tcp-nodelay replica-full-sync-buffer-limit cluster-config-save-behavior "
    "max-new-connections-per-cycle max-new-tls-connections-per-cycle rdb-version-check "
    "repl-throttling-enabled maxmemory-scripts",

    // A simulated shutdown never waits for replicas, which is the worst case.
    "shutdown-timeout",

    // A replica moves only to a master that has none left. The row `split brain` also has a form in
    // which the new master gets replicas again.
    "cluster-allow-replica-migration cluster-migration-barrier",

    // This matters only together with `repl-compression`, which is a gap.
    "repl-compression-max-latency",

    // These tune atomic slot migration. The fault `migrate_slot` is the other kind, with SETSLOT.
    "cluster-slot-migration-handoff-max-lag-bytes cluster-slot-migration-write-pause-timeout "
    "cluster-slot-migration-log-max-len slot-migration-max-failover-repl-bytes",

    // These choose among the keys that may be evicted. The row `eviction` always takes the lock's.
    "maxmemory-samples maxmemory-eviction-tenacity lfu-decay-time lfu-log-factor",

    // The name and the format of files, but not which writes are in them.
    "dir dbfilename appenddirname appendfilename rdbchecksum rdbcompression rdb-del-sync-files "
    "rdb-save-incremental-fsync aof-rewrite-incremental-fsync aof-use-rdb-preamble "
    "aof-timestamp-enabled aof-disable-auto-gc auto-aof-rewrite-min-size "
    "auto-aof-rewrite-percentage aof-load-corrupt-tail-max-size aof-load-broken "
    "aof-load-broken-max-size sanitize-dump-payload backupdirname backup-sealed-ttl "
    "config-rewrite-source-aware forkless-infrastructure-enabled forkless-policy",

    // When memory is freed. No command sees a key after its deletion or its expiry.
    "lazyfree-lazy-eviction lazyfree-lazy-expire lazyfree-lazy-server-del lazyfree-lazy-user-del "
    "lazyfree-lazy-user-flush replica-lazy-flush lazyexpire-nested-arbitrary-keys "
    "active-expire-effort dynamic-hz activerehashing activedefrag active-defrag-cycle-max "
    "active-defrag-cycle-min active-defrag-cycle-us active-defrag-ignore-bytes "
    "active-defrag-max-scan-fields active-defrag-threshold-lower active-defrag-threshold-upper "
    "jemalloc-bg-thread tracking-table-max-keys",

    // How values are encoded, and data types and protocols that no lock uses.
    "hash-max-listpack-entries hash-max-listpack-value list-max-listpack-size list-compress-depth "
    "list-max-ziplist-entries list-max-ziplist-value set-max-intset-entries "
    "set-max-listpack-entries set-max-listpack-value zset-max-listpack-entries "
    "zset-max-listpack-value hll-sparse-max-bytes stream-node-max-bytes stream-node-max-entries "
    "stream-idmp-duration stream-idmp-maxsize array-slice-size array-sparse-kmax "
    "array-sparse-kmin vset-force-single-threaded-execution hash-seed locale-collate "
    "gopher-enabled bitmap-default-roaring hash-max-template-entries hash-min-template-entries "
    "hash-rdb-load-max-template-entries hash-rdb-load-min-template-entries "
    "hash-rdb-load-template-disassembly-threshold",

    // The process and its speed. Commands still run one at a time, and "network" has their latency.
    "daemonize supervised pidfile set-proc-title proc-title-template oom-score-adj "
    "oom-score-adj-values disable-thp io-threads io-threads-do-reads events-per-io-thread "
    "lookahead prefetch-batch-max-size server_cpulist server-cpulist bio_cpulist bio-cpulist "
    "aof_rewrite_cpulist aof-rewrite-cpulist bgsave_cpulist bgsave-cpulist socket-mark-id mptcp "
    "repl-mptcp io-threads-client-types priority-subnets priority-preemptive-poll-interval-us",

    // Logs, statistics and commands for operators.
    "logfile loglevel log-format log-timestamp-format syslog-enabled syslog-facility syslog-ident "
    "always-show-logo hide-user-data-from-log ignore-warnings crash-log-enabled "
    "crash-memcheck-enabled use-exit-on-panic watchdog-period slowlog-log-slower-than "
    "slowlog-max-len slowlog-entry-max-argc slowlog-entry-max-string-len "
    "commandlog-execution-slower-than commandlog-slow-execution-max-len "
    "commandlog-request-larger-than commandlog-large-request-max-len "
    "commandlog-reply-larger-than commandlog-large-reply-max-len latency-monitor-threshold "
    "latency-tracking latency-tracking-info-percentiles key-memory-histograms "
    "cluster-slot-stats-enabled cluster-compatibility-sample-ratio extended-redis-compatibility "
    "enable-debug-command enable-module-command enable-protected-configs off-cpu-tracking "
    "stream-stats hotkeys-sampling-percentage hotkeys-top-k hotkeys-window-seconds",
});

constexpr auto kHarmlessPrefixes = std::to_array<std::string_view>({
    // Details of other transports. For TLS, `tls-port` is the gap.
    "tls-",
    "rdma-",
    // The modules that come with Redis and Valkey keep to their own data types.
    "search-",
    "search.",
    "bf-",
    "bf.",
    "cf-",
    "ts-",
    "json.",
    "json-",
    "cms-",
});

}  // namespace

bool is_harmless_directive(std::string_view name) {
  static const auto names = [] {
    std::set<std::string, std::less<>> all;
    for (const std::string_view group : kHarmlessNames) {
      std::istringstream words{std::string(group)};
      all.insert(std::istream_iterator<std::string>(words), {});
    }
    return all;
  }();
  const auto is_prefix = [name](std::string_view one) { return name.starts_with(one); };
  return find_directive(name) == nullptr &&
         (names.contains(current_name(name)) || std::ranges::any_of(kHarmlessPrefixes, is_prefix));
}

}  // namespace holdfast::model
