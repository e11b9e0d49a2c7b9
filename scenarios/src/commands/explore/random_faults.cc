// To add a generator, write a function and list it in kGenerators. A generator adds nothing if it
// does not apply to the scenario.
#include "scenarios/src/commands/explore/random_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "scenarios/src/analysis/guarantees.h"
#include "scenarios/src/commands/explore/fault_list.h"

namespace holdfast::explore {
namespace {

// -- Processes

void pause_client(FaultList& faults) {
  const std::string target = faults.client();
  std::string_view thread;
  if (faults.scenario.lock.options.watchdog && !has_driver(faults.scenario, target) &&
      faults.draw.one_in(3)) {
    thread = faults.draw.word({R"(, "thread": "caller")", R"(, "thread": "watchdog")"});
  }
  faults.add_lasting(fmt::format(R"("pause": "{}"{})", target, thread), target);
}
void crash_client(FaultList& faults) {
  const std::string target = faults.client();
  const Trigger when = faults.random_trigger(target);
  faults.add(fmt::format(R"("crash": "{}", "restart_after": "{}ms")", target, faults.span()), when);
}
void pause_server(FaultList& faults) {
  faults.add_lasting(fmt::format(R"("pause": "{}")", faults.server()));
}
void crash_server(FaultList& faults) {
  const std::string target = faults.server();
  const std::int64_t after = faults.span();
  faults.add(fmt::format(R"("crash": "{}", "power_loss": {}, "restart_after": "{}ms")", target,
                         faults.draw.coin(), after));
}
void restart_server(FaultList& faults) {
  faults.add(fmt::format(R"("restart": "{}")", faults.server()));
}
// Cuts the power of all servers at once and restarts them shortly afterwards.
void fail_power(FaultList& faults) {
  const Trigger when =
      faults.draw.coin() ? faults.while_holding(faults.client()) : faults.random_trigger();
  const std::int64_t outage = faults.draw.length(faults.ttl);
  for (const auto& server : faults.scenario.servers) {
    faults.add(fmt::format(R"("crash": "{}", "power_loss": true, "restart_after": "{}ms")",
                           server.name, outage + faults.draw.length(200)),
               when);
  }
}
// Pauses or restarts a Sentinel or the guarded resources' server. Both keep their state.
void disturb_other_node(FaultList& faults) {
  std::vector<std::string> nodes = faults.scenario.sentinels;
  if (!faults.scenario.guarded.empty()) nodes.emplace_back("guarded");
  if (nodes.empty()) return;
  const std::string target = faults.draw.name(nodes);
  if (faults.draw.coin()) return faults.add_lasting(fmt::format(R"("pause": "{}")", target));
  faults.add(fmt::format(R"("crash": "{}", "restart_after": "{}ms")", target, faults.span()));
}

// -- Servers

void error_reply(FaultList& faults) {
  const std::string target = faults.server();
  const std::string_view text = faults.draw.word(
      {"LOADING Redis is loading the dataset in memory",
       "READONLY You can't write against a read only replica.",
       "OOM command not allowed when used memory > 'maxmemory'.",
       "MISCONF Errors writing to the AOF file: No space left on device",
       "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
       "NOREPLICAS Not enough good replicas to write.",
       "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
       "NOAUTH Authentication required."});
  const std::string to =
      faults.draw.coin() ? fmt::format(R"(, "client": "{}")", faults.client()) : "";
  faults.add_lasting(fmt::format(R"("error": "{}", "text": "{}", "writes_only": {}{})", target,
                                 text, faults.draw.coin(), to));
}
void slow_fsync(FaultList& faults) {
  const std::string target = faults.server();
  const auto persistence = find_server(faults.scenario, target)->persistence;
  if (persistence < model::Persistence::aof_everysec) return;
  faults.add_lasting(
      fmt::format(R"("slow_fsync": "{}", "by": "{}ms")", target, faults.draw.length(faults.ttl)));
}
void lose_keys(FaultList& faults) {
  const std::string target = faults.server();
  const nlohmann::json key = faults.draw.name(faults.workload.keys);
  faults.add(faults.draw.coin() ? fmt::format(R"("flush": "{}")", target)
                                : fmt::format(R"("evict": "{}", "key": {})", target, key.dump()));
}

// -- Links

// Returns a random link of `client` as JSON.
std::string link_of(FaultList& faults, const std::string& client) {
  std::string node = faults.server();
  if (!faults.scenario.sentinels.empty() && faults.draw.one_in(3)) {
    node = faults.draw.name(faults.scenario.sentinels);
  }
  if (!faults.scenario.guarded.empty() && faults.draw.one_in(6)) node = "guarded";
  return fmt::format(R"(["{}", "{}"])", client, node);
}
std::string_view partition_options(Draw& draw) {
  return draw.word({R"("direction": "both")", R"("direction": "to_server")",
                    R"("direction": "to_client")", R"("mode": "refuse")", R"("mode": "stall")"});
}
void partition_client(FaultList& faults) {
  const std::string client = faults.client();
  const std::string ends = link_of(faults, client);
  faults.add_lasting(fmt::format(R"("partition": {}, {})", ends, partition_options(faults.draw)),
                     client);
}
// Partitions a client from all Sentinels, or from all servers.
void isolate_client(FaultList& faults) {
  const std::string client = faults.client();
  const bool from_sentinels = !faults.scenario.sentinels.empty() && !faults.draw.one_in(3);
  const std::string_view options = partition_options(faults.draw);
  const Trigger when = faults.random_trigger(client);
  const std::int64_t duration = faults.span();
  for (const auto& node :
       from_sentinels ? faults.scenario.sentinels : server_names(faults.scenario)) {
    faults.add(fmt::format(R"("partition": ["{}", "{}"], {}, "for": "{}ms")", client, node, options,
                           duration),
               when);
  }
}
void reset_link(FaultList& faults) {
  const std::string client = faults.client();
  const Trigger when = faults.random_trigger(client);
  faults.add(fmt::format(R"("reset": {})", link_of(faults, client)), when);
}
void delay_link(FaultList& faults) {
  const std::string client = faults.client();
  const std::string ends = link_of(faults, client);
  const std::string_view way = faults.draw.word({"both", "to_server", "to_client"});
  faults.add_lasting(
      fmt::format(R"("delay": {}, "by": "{}ms", "direction": "{}")", ends, faults.span(), way),
      client);
}
void drop_reply(FaultList& faults) {
  const std::string client = faults.client();
  const std::string ends = link_of(faults, client);
  const Trigger when = faults.random_trigger(client);
  const int count = faults.draw.few(3);
  faults.add(
      fmt::format(R"("drop_reply": {}, "count": {}, "reset": {})", ends, count, faults.draw.coin()),
      when);
}

// -- Replication

void partition_replica(FaultList& faults) {
  const auto* replica = faults.replica();
  if (replica == nullptr) return;
  faults.add_lasting(fmt::format(R"("partition": ["{}", "{}"], "mode": "{}")", replica->replica_of,
                                 replica->name, faults.draw.word({"hold", "refuse"})));
}
// Partitions a node, and sometimes a client with it, from some or all of the Sentinels or cluster
// nodes that monitor it.
void partition_monitors(FaultList& faults) {
  const auto monitors =
      faults.scenario.cluster ? server_names(faults.scenario) : faults.scenario.sentinels;
  if (monitors.empty()) return;
  const std::string node = faults.draw.one_in(4) ? faults.draw.name(monitors) : faults.server();
  const Trigger when = faults.random_trigger();
  const std::int64_t duration = faults.draw.coin() ? failover_ms(faults.scenario) : faults.span();
  const bool all = !faults.draw.one_in(3);
  const std::string_view mode = faults.draw.one_in(3) ? "hold" : "refuse";
  std::vector<std::string> side{node};
  if (faults.draw.coin()) side.push_back(faults.client());
  for (const std::string& monitor : monitors) {
    if (monitor == node || (!all && faults.draw.coin())) continue;
    for (const std::string& end : side) {
      faults.add(fmt::format(R"("partition": ["{}", "{}"], "mode": "{}", "for": "{}ms")", end,
                             monitor, mode, duration),
                 when);
    }
  }
}
void promote_replica(FaultList& faults) {
  const auto* replica = faults.replica();
  if (replica == nullptr || failover_ms(faults.scenario) > 0) return;
  const std::string returns =
      faults.filter.allows(R"("restart")") && faults.draw.coin()
          ? fmt::format(R"(, "old_master_returns_after": "{}ms")", faults.span())
          : "";
  faults.add(fmt::format(R"("promote": "{}"{})", replica->name, returns));
}
// Replaces a master. The replica may lag, and the lock holder may be paused so that it cannot renew
// on the new master.
void fail_over(FaultList& faults) {
  if (failover_ms(faults.scenario) > 0 && faults.draw.one_in(3)) return partition_monitors(faults);
  const auto* replica = faults.replica();
  if (replica == nullptr) return;
  Draw& draw = faults.draw;
  const std::string& master = replica->replica_of;
  const std::string owner = faults.client();
  const Trigger when = draw.coin() ? faults.while_holding(owner) : faults.random_trigger();
  const std::int64_t automatic = failover_ms(faults.scenario);
  std::int64_t later = 0;
  if (!draw.one_in(3)) {
    later = draw.between(1, 2 * faults.ttl);
    faults.add(fmt::format(R"("partition": ["{}", "{}"], "mode": "hold", "for": "{}ms")", master,
                           replica->name, later + automatic + 1'000),
               when);
  }
  if (draw.coin()) {
    faults.add(fmt::format(R"("pause": "{}", "for": "{}ms")", owner, faults.span()), when, later);
  }
  if (draw.coin()) {
    faults.add(fmt::format(R"("crash": "{}")", master), when, later);
  } else if (automatic > 0) {
    faults.add(fmt::format(R"("pause": "{}", "for": "{}ms")", master, automatic), when, later);
  }
  if (automatic > 0 || !faults.filter.allows(R"("promote")")) return;
  later += draw.length(200);
  faults.add(fmt::format(R"("promote": "{}")", replica->name), when, later);
  if (draw.one_in(3)) return;
  for (const auto& server : faults.scenario.servers) {
    if (&server == replica || (server.name != master && server.replica_of != master)) continue;
    faults.add(fmt::format(R"("restart": "{}", "replica_of": "{}")", server.name, replica->name),
               when, later + draw.length(400));
  }
}

void fail_over_manually(FaultList& faults) {
  const auto* replica = faults.replica();
  if (replica == nullptr) return;
  const auto& master = *find_server(faults.scenario, replica->replica_of);
  if (faults.scenario.cluster) {
    const std::string_view mode =
        faults.draw.word({"", R"(, "mode": "force")", R"(, "mode": "takeover")"});
    faults.add(fmt::format(R"("failover": "{}"{})", replica->name, mode));
  } else if (!master.monitor.sentinels.empty()) {
    faults.add(fmt::format(R"("failover": "{}", "master": "{}")",
                           faults.draw.name(master.monitor.sentinels), master.name));
  }
}
void migrate_slot(FaultList& faults) {
  if (!faults.scenario.cluster) return;
  const std::string target =
      first_master(faults.scenario, faults.draw.name(server_names(faults.scenario)));
  const nlohmann::json key = faults.draw.name(faults.workload.keys);
  const std::string fault = fmt::format(R"("migrate_to": "{}", "key": {})", target, key.dump());
  faults.draw.coin() ? faults.add(fault) : faults.add_lasting(fault);
}

// -- Clocks

// Moves a clock forward or back. `how` is "step" or "slew".
void shift_clock(FaultList& faults, const std::string& target, std::string_view how) {
  const std::int64_t by = std::min<std::int64_t>(faults.span(), 3'600'000);
  faults.add(
      fmt::format(R"("clock": "{}", "{}": "{}ms")", target, how, faults.draw.coin() ? by : -by));
}
// Changes the speed of a clock by far more than a lock's drift allowance.
void change_clock_speed(FaultList& faults, const std::string& target) {
  Draw& draw = faults.draw;
  if (draw.one_in(3)) return shift_clock(faults, target, "slew");
  const std::int64_t rate =
      draw.coin() ? draw.between(-900'000, -100'000) : draw.between(100'000, 2'000'000);
  const std::string how =
      draw.coin() ? R"("freeze": true)" : fmt::format(R"("rate_ppm": {})", rate);
  faults.add_lasting(fmt::format(R"("clock": "{}", {})", target, how));
}
// Steps the clocks of most servers forward at once, as a faulty time source does.
void step_server_clocks(FaultList& faults) {
  const Trigger when = faults.while_holding(faults.client());
  const std::int64_t by = std::min<std::int64_t>(faults.span(), 3'600'000);
  for (const auto& server : faults.scenario.servers) {
    if (faults.draw.one_in(4)) continue;
    faults.add(fmt::format(R"("clock": "{}", "step": "{}ms")", server.name, by), when);
  }
}
void disturb_server_clock(FaultList& faults) {
  if (faults.scenario.lock.nodes.size() > 1 && faults.draw.one_in(3))
    return step_server_clocks(faults);
  const bool sentinel = !faults.scenario.sentinels.empty() && faults.draw.one_in(3);
  const std::string target =
      sentinel ? faults.draw.name(faults.scenario.sentinels) : faults.server();
  if (faults.draw.coin()) return shift_clock(faults, target, "step");
  change_clock_speed(faults, target);
}
void disturb_monotonic_clock(FaultList& faults) { change_clock_speed(faults, faults.client()); }
void set_wall_clock(FaultList& faults) { shift_clock(faults, faults.client(), "step"); }
// Adds permanent drift to one server and one client, within the lock's allowance.
void drift_clocks(FaultList& faults) {
  const std::int64_t most = analysis::tolerated_drift_ppm(faults.scenario) * 2 / 5;
  if (most == 0) return;
  for (const std::string& target : {faults.server(), faults.client()}) {
    faults.add(
        fmt::format(R"("clock": "{}", "rate_ppm": {})", target, faults.draw.between(-most, most)),
        Trigger());
  }
}

struct Generator {
  void (*add)(FaultList&);
  // Faults that can void a guarantee are rarer, so that most trials still test the guarantees.
  std::uint64_t rarity = 1;
  bool restarts_servers = false;  // Redlock survives that, so it need not be rare there.
};
constexpr auto kGenerators = std::to_array<Generator>({
    {pause_client},
    {crash_client},
    {pause_server},
    {crash_server, 3, true},
    {restart_server, 3, true},
    {fail_power, 3, true},
    {disturb_other_node},
    {error_reply},
    {slow_fsync},
    {lose_keys, 3},
    {partition_client},
    {isolate_client},
    {reset_link},
    {delay_link},
    {drop_reply},
    {partition_replica},
    {partition_monitors},
    {promote_replica, 3},
    {fail_over},
    {fail_over_manually},
    {migrate_slot},
    {disturb_server_clock, 3},
    {disturb_monotonic_clock, 3},
    {set_wall_clock},
    {drift_clocks},
});

}  // namespace

std::string random_trial(const Subject& subject, const FaultFilter& filter, std::uint64_t seed,
                         std::uint64_t index) {
  Draw draw(seed, index);
  const std::int64_t ttl = to_ms(subject.scenario.lock.options.ttl);
  const Workload workload = subject.workload ? with_random_timing(*subject.workload, ttl, draw)
                                             : random_workload(subject.scenario, draw);
  FaultList faults{draw, subject.scenario, workload, filter};
  faults.burst = faults.random_trigger();
  const bool majority = analysis::deployment_of(subject.scenario) == analysis::Deployment::majority;
  std::int64_t wanted = draw.pick<10>({0, 1, 1, 2, 2, 2, 3, 4, 6, 9});
  for (int attempt = 0; attempt < 100 && wanted > 0; ++attempt) {
    const Generator& generator = kGenerators[draw.below(kGenerators.size())];
    if (!(majority && generator.restarts_servers) && !draw.one_in(generator.rarity)) continue;
    const std::size_t before = faults.added.size();
    for (int count = draw.few(12); count > 0; --count) generator.add(faults);
    if (faults.added.size() > before) --wanted;
  }
  return workload.trial(faults.added);
}

bool has_random_faults(const Subject& subject, const FaultFilter& filter) {
  Draw draw(1, 0);
  const Workload workload = minimal_workload(subject.scenario);
  FaultList faults{draw, subject.scenario, workload, filter};
  for (int attempt = 0; attempt < 100 && faults.added.empty(); ++attempt) {
    for (const Generator& generator : kGenerators) generator.add(faults);
  }
  return !faults.added.empty();
}

}  // namespace holdfast::explore
