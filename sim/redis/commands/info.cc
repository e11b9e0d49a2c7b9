// INFO. Fields that have no meaning in a simulation, such as fork times, are omitted.
#include <algorithm>
#include <array>
#include <charconv>
#include <string>
#include <utility>

#include "sim/redis/commands/command.h"
#include "sim/redis/scripting/functions.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

class InfoText {
 public:
  InfoText() { text_.reserve(1'000); }
  void section(std::string_view name) {
    if (!text_.empty()) text_.append("\r\n");
    text_.append("# ").append(name).append("\r\n");
  }
  void line(std::string_view name, std::string_view value) {
    const std::size_t begin = text_.size();
    text_.resize(begin + name.size() + value.size() + 3);
    char* const colon = std::copy(name.begin(), name.end(), text_.data() + begin);
    *colon = ':';
    char* const end = std::copy(value.begin(), value.end(), colon + 1);
    end[0] = '\r';
    end[1] = '\n';
  }
  void line(std::string_view name, std::int64_t value) { line(name, IntegerText(value).view()); }
  std::string take() { return std::move(text_); }

 private:
  std::string text_;
};

void server_section(Execution& run, InfoText& info) {
  info.line("redis_version", run.process.version().redis_version);
  if (const auto valkey = run.process.version().valkey_version; !valkey.empty()) {
    info.line("server_name", "valkey");
    info.line("valkey_version", valkey);
  }
  info.line("redis_git_sha1", "00000000");
  info.line("redis_git_dirty", std::int64_t{0});
  info.line("redis_mode", run.server.cluster() != nullptr ? "cluster" : "standalone");
  info.line("os", "Linux x86_64");
  info.line("arch_bits", std::int64_t{64});
  info.line("process_id", std::int64_t{run.process.options().node});
  info.line("run_id", run.process.run_id());
  info.line("tcp_port", std::int64_t{run.process.options().port});
  info.line("server_time_usec", run.data.wall_now() / std::chrono::microseconds(1));
  const std::chrono::seconds up = run.process.uptime(run.data.wall_now());
  info.line("uptime_in_seconds", std::int64_t{up.count()});
  info.line("uptime_in_days", up / std::chrono::hours(24));
  info.line("hz", run.process.options().hz);
  info.line("configured_hz", run.server.config().text(Setting::hz));
  info.line("config_file", "");
}

void clients_section(Execution& run, InfoText& info) {
  std::int64_t blocked = 0;
  run.server.sessions().each([&](const Session& session) { blocked += session.blocked ? 1 : 0; });
  info.line("connected_clients",
            run.server.sessions().open_count() - std::ssize(run.server.replication().replicas()));
  info.line("cluster_connections", std::int64_t{0});
  info.line("maxclients", run.server.config().text(Setting::maxclients));
  info.line("blocked_clients", blocked);
  info.line("tracking_clients", static_cast<std::int64_t>(run.server.tracking().sessions()));
}

void backlog_lines(Execution& run, InfoText& info) {
  const Replication& replication = run.server.replication();
  const bool active = !replication.replid().empty();
  const std::int64_t length = active ? replication.backlog() : 0;
  info.line("repl_backlog_active", std::int64_t{active ? 1 : 0});
  info.line("repl_backlog_size", run.server.config().text(Setting::repl_backlog_size));
  info.line("repl_backlog_first_byte_offset", active ? replication.offset() - length + 1 : 0);
  info.line("repl_backlog_histlen", length);
}

// Formats a size with two decimals, such as "871.36K". Even an empty server uses more than 1K.
std::string human_size(std::int64_t bytes) {
  constexpr std::string_view kUnits = "KMGT";
  double size = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  for (; size >= 1024 && unit + 1 < kUnits.size(); ++unit) size /= 1024;

  std::array<char, 32> text{};
  std::to_chars(text.data(), &text.back(), size, std::chars_format::fixed, 2);
  return std::string(text.data()) + kUnits[unit];
}

void memory_section(Execution& run, InfoText& info) {
  const std::int64_t used = run.server.memory().used();
  info.line("used_memory", used);
  info.line("used_memory_human", human_size(used));
  info.line("used_memory_peak", used);
  constexpr std::int64_t kScriptState = 32'768;  // A typical value for real Redis.
  info.line("used_memory_lua", kScriptState);
  info.line("used_memory_vm_eval", kScriptState);
  info.line("number_of_cached_scripts", run.server.scripts().cached_count());
  const FunctionLibraries& functions = run.server.scripts().functions();
  info.line("number_of_functions", static_cast<std::int64_t>(functions.functions()));
  info.line("number_of_libraries", static_cast<std::int64_t>(functions.all().size()));
  info.line("maxmemory", run.server.config().text(Setting::maxmemory));
  info.line("maxmemory_policy", run.server.config().text(Setting::maxmemory_policy));
  info.line("mem_not_counted_for_evict", std::int64_t{0});
  info.line("lazyfree_pending_objects", std::int64_t{0});
}

void persistence_section(Execution& run, InfoText& info) {
  Disk& disk = run.server.disk();
  const bool saving = disk.poll_background_save();
  info.line("loading", std::int64_t{run.process.loading() ? 1 : 0});
  info.line("async_loading", std::int64_t{0});
  info.line("rdb_changes_since_last_save", disk.changes());
  info.line("rdb_bgsave_in_progress", std::int64_t{saving ? 1 : 0});
  info.line("rdb_last_save_time", disk.last_save_second());
  info.line("rdb_last_bgsave_status", disk.last_save_failed() ? "err" : "ok");
  const bool aof = run.server.config().text(Setting::appendonly) == "yes";
  info.line("aof_enabled", std::int64_t{aof ? 1 : 0});
  info.line("aof_rewrite_in_progress", std::int64_t{0});
  info.line("aof_rewrite_scheduled", std::int64_t{0});
  info.line("aof_last_rewrite_time_sec",
            std::int64_t{disk.aof_origin() == Disk::AofOrigin::rewritten ? 0 : -1});
  info.line("aof_last_bgrewrite_status", "ok");
  info.line("aof_last_write_status", "ok");
  // The size of a snapshot is not simulated.
  const bool is_new = disk.aof_origin() == Disk::AofOrigin::created;
  if (aof) info.line("aof_base_size", is_new ? 0 : kEmptySnapshotBytes);
}

void stats_section(Execution& run, InfoText& info) {
  const auto subscribed = [&run](ChannelKind kind) {
    return static_cast<std::int64_t>(run.server.pubsub().listeners(kind).size());
  };
  info.line("total_connections_received", run.server.sessions().received());
  const Replication::Syncs& syncs = run.server.replication().syncs();
  if (!run.process.version().redis_version.starts_with("6.")) {
    info.line("total_net_repl_input_bytes", syncs.bytes_received);
  }
  info.line("sync_full", syncs.full);
  info.line("sync_partial_ok", syncs.partial);
  info.line("sync_partial_err", syncs.partial_rejected);
  info.line("expired_keys", static_cast<std::int64_t>(run.data.expired_keys()));
  info.line("evicted_keys", run.server.memory().evicted());
  info.line("keyspace_hits", run.data.lookups().hits);
  info.line("keyspace_misses", run.data.lookups().misses);
  info.line("pubsub_channels", subscribed(ChannelKind::channel));
  info.line("pubsub_patterns", subscribed(ChannelKind::pattern));
  info.line("pubsubshard_channels", subscribed(ChannelKind::shard));
  info.line("migrate_cached_sockets", std::int64_t{0});
  const Tracking& tracking = run.server.tracking();
  info.line("tracking_total_keys", static_cast<std::int64_t>(tracking.keys()));
  info.line("tracking_total_items", static_cast<std::int64_t>(tracking.items()));
  info.line("tracking_total_prefixes", static_cast<std::int64_t>(tracking.prefixes()));
}

// The lock library reads these fields. A simulated server uses no CPU time.
void cpu_section(Execution&, InfoText& info) {
  for (const std::string_view name :
       {"used_cpu_sys", "used_cpu_user", "used_cpu_sys_children", "used_cpu_user_children",
        "used_cpu_sys_main_thread", "used_cpu_user_main_thread"}) {
    info.line(name, "0.000000");
  }
}

void modules_section(Execution&, InfoText&) {}

void cluster_section(Execution& run, InfoText& info) {
  info.line("cluster_enabled", std::int64_t{run.server.cluster() != nullptr ? 1 : 0});
}

void replication_section(Execution& run, InfoText& info) {
  Replication& replication = run.server.replication();
  info.line("role", run.data.is_master() ? "master" : "slave");
  if (const auto& master = replication.master()) {
    info.line("master_host", master->host);
    info.line("master_port", std::int64_t{master->port});
    info.line("master_link_status", replication.connected() ? "up" : "down");
    info.line("master_last_io_seconds_ago",
              replication.connected() ? replication.silent_seconds() : -1);
    info.line("master_sync_in_progress", std::int64_t{0});
    if (!replication.connected()) {
      info.line("master_link_down_since_seconds", replication.down_seconds().value_or(-1));
    }
    info.line("slave_priority", run.server.config().text(*Configuration::find("replica-priority")));
    const std::int64_t offset = replication.replid().empty() ? 1 : replication.offset();
    info.line("slave_read_repl_offset", offset);
    info.line("slave_repl_offset", offset);
    info.line("slave_read_only", std::int64_t{run.server.admission().is_read_only() ? 1 : 0});
    info.line("replica_announced", std::int64_t{1});
  }
  info.line("connected_slaves", static_cast<std::int64_t>(replication.replicas().size()));
  if (run.server.config().number(Setting::min_replicas_to_write) > 0) {
    info.line("min_slaves_good_slaves", replication.good());
  }
  std::size_t index = 0;
  for (const Replication::ReplicaState& state : replication.replicas()) {
    const NodeAddress& address = state.address;
    const std::int64_t lag = state.online() ? replication.lag(state) : 0;
    info.line("slave" + std::to_string(index++),
              "ip=" + address.host + ",port=" + std::to_string(address.port) +
                  ",state=" + (state.online() ? "online" : "wait_bgsave") +
                  ",offset=" + std::to_string(state.acked) + ",lag=" + std::to_string(lag));
  }
  info.line("master_failover_state", run.server.manual_failover().state_name());
  info.line("master_replid", replication.reported_replid());
  info.line("master_replid2",
            replication.replid2().empty() ? std::string(40, '0') : replication.replid2());
  info.line("master_repl_offset", replication.offset());
  info.line("second_repl_offset", replication.second_offset());
  if (run.process.options().in_real_time) backlog_lines(run, info);
}

void keyspace_section(Execution& run, InfoText& info) {
  run.data.run_due_expiry_cycles();
  const Databases& all = run.data.databases();
  for (int i = 0; i < all.in_use(); ++i) {
    std::int64_t keys = 0;
    std::int64_t with_ttl = 0;
    all[i].each([&](const Entry& entry) {
      ++keys;
      with_ttl += entry.deadline_ms != kNoDeadline ? 1 : 0;
    });
    if (keys == 0) continue;
    info.line("db" + std::to_string(i), "keys=" + std::to_string(keys) +
                                            ",expires=" + std::to_string(with_ttl) + ",avg_ttl=0");
  }
}

struct Section {
  std::string_view name;
  void (*write)(Execution& run, InfoText& info);
};
constexpr Section kSections[] = {
    {"Server", server_section},   {"Clients", clients_section},
    {"Memory", memory_section},   {"Persistence", persistence_section},
    {"Stats", stats_section},     {"Replication", replication_section},
    {"CPU", cpu_section},         {"Modules", modules_section},
    {"Cluster", cluster_section}, {"Keyspace", keyspace_section},
};

bool requests_section(const Execution& run, std::string_view word) {
  for (std::size_t i = 1; i < run.size(); ++i) {
    if (equals_ignore_case(run[i], word)) return true;
  }
  return false;
}

void info(Execution& run) {
  if (requests_section(run, "commandstats") || requests_section(run, "errorstats")) {
    run.reject_unsimulated("INFO commandstats or errorstats");
  }
  const bool all = run.size() == 1 || requests_section(run, "default") ||
                   requests_section(run, "all") || requests_section(run, "everything");
  InfoText text;
  for (const Section& section : kSections) {
    if (!all && !requests_section(run, section.name)) continue;
    text.section(section.name);
    section.write(run, text);
  }
  run.reply.type = Reply::Type::verbatim;
  run.reply.text = text.take();
}

constexpr CommandSpec kInfoCommands[] = {
    {"info", -1, kLoading | kStale, 0, 0, 0, info},
};

}  // namespace

std::span<const CommandSpec> info_commands() { return kInfoCommands; }

}  // namespace holdfast::sim::redis
