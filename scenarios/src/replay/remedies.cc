#include "scenarios/src/replay/remedies.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <nlohmann/json.hpp>
#include <ranges>
#include <utility>

#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/model/driver_variables.h"
#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/model/write/write.h"
#include "scenarios/src/replay/code_changes.h"
#include "scenarios/src/worlds/common/lock_claims.h"

namespace holdfast::replay {
namespace {

using history::Protection;
using model::Scenario;
using model::ServerSpec;
using report::FixScope;

// The scenario for which a remedy chooses its settings.
struct Edit {
  const Scenario& scenario;
  const Goal& goal;
  Settings settings = {};
  const model::LockSpec& lock = scenario.lock;
  const FullLockOptions& options = lock.options;

  // Adds a setting, and describes it: "ttl: 30s".
  std::string set(const std::string& pointer, const nlohmann::ordered_json& value) {
    settings[pointer] = value.dump();
    return fmt::format("{}: {}", pointer.substr(pointer.rfind('/') + 1),
                       value.is_string() ? value.get<std::string>() : value.dump());
  }
  void set(const model::GuardedSpec& resource, const char* key,
           const nlohmann::ordered_json& value) {
    set((nlohmann::json::json_pointer("/guarded") / resource.name / key).to_string(), value);
  }
  void set_faults(std::vector<model::FaultSpec> faults) {
    Scenario changed = scenario;
    changed.faults = std::move(faults);
    const auto written = write_workload(changed)["faults"];
    if (written != write_workload(scenario)["faults"]) set("/faults", written);
  }
};

// Rounds a time down to two digits, and to whole milliseconds.
Duration with_two_digits(Duration time) {
  Duration step = std::chrono::milliseconds(1);
  while (100 * step <= time) step *= 10;
  return time - time % step;
}

bool acquire_mentions(const model::Protocol& protocol, std::string_view text) {
  return std::ranges::any_of(protocol.acquire, [text](const model::ProtocolStep& step) {
    return std::ranges::any_of(
        step.send, [text](const auto& word) { return word.find(text) != std::string::npos; });
  });
}

// Each use_* function adds the settings of one remedy, and returns a description of the change, or
// "" if the remedy does not apply.

std::string use_fencing(Edit& edit) {
  if (!worlds::all_claim(edit.scenario, &history::LockClaims::can_fence)) return "";
  for (const model::GuardedSpec& resource : edit.scenario.guarded) {
    if ((resource.fencing && resource.fence_reads) || resource.repeats_task) continue;
    edit.set(resource, "fencing", true);
    if (resource.protection != Protection::none) edit.set(resource, "protection", "none");
  }
  if (edit.settings.empty()) return "";
  if (!edit.options.fencing) edit.set("/lock/fencing", true);
  return "on reads and writes";
}

std::string use_fencing_clock(Edit& edit) {
  if (!edit.lock.is_built_in() || !edit.options.fencing || edit.options.fencing_clock) return "";
  return edit.set("/lock/fencing_clock", true);
}

// A task needs an idempotency key. Any other resource needs a check that rests on a read.
template <Protection Wanted>
std::string use_protection(Edit& edit) {
  const std::string word = model::kProtectionNames.word(Wanted);
  for (const model::GuardedSpec& resource : edit.scenario.guarded) {
    const bool has_one = resource.is_protected() && !resource.fencing;
    if (has_one || resource.protection == Wanted || resource.is_task() == rests_on_read(Wanted)) {
      continue;
    }
    // The default clients begin to read once that is needed.
    const bool is_blind = resource.has_blind_writes && !edit.scenario.has_default_clients;
    if (is_blind && rests_on_read(Wanted)) continue;
    edit.set(resource, "protection", word);
    if (resource.fencing) edit.set(resource, "fencing", false);
  }
  return edit.settings.empty() ? "" : "protection: " + word;
}

std::string use_watchdog(Edit& edit) {
  if (edit.options.watchdog || !has_setting(edit.scenario, LockSetting::watchdog)) return "";
  return edit.set("/lock/watchdog", true);
}

// Returns the goal's TTL as the lock can express it.
Duration rounded_ttl(const Edit& edit) {
  const Duration ttl = with_two_digits(edit.goal.ttl);
  const bool needs_seconds = edit.lock.protocol() && edit.lock.protocol()->uses("$lease_s");
  return needs_seconds ? std::chrono::floor<std::chrono::seconds>(ttl) : ttl;
}

std::string use_ttl(Edit& edit) {
  const Duration ttl = rounded_ttl(edit);
  if (ttl <= Duration() || !has_setting(edit.scenario, LockSetting::ttl)) return "";

  const auto set_scaled = [&](const char* pointer, Duration time) {
    const double factor = std::chrono::duration<double>(ttl) / edit.options.ttl;
    edit.set(pointer,
             model::duration_literal(std::chrono::ceil<std::chrono::milliseconds>(time * factor)));
  };
  if (edit.options.longest_ttl) set_scaled("/lock/longest_ttl", *edit.options.longest_ttl);
  if (edit.lock.protocol() && edit.options.watchdog) {
    set_scaled("/lock/protocol/every", edit.lock.protocol()->every);
  }
  return edit.set("/lock/ttl", model::duration_literal(ttl));
}

std::string use_longer_ttl(Edit& edit) {
  return rounded_ttl(edit) > edit.options.ttl ? use_ttl(edit) : "";
}

std::string use_shorter_ttl(Edit& edit) {
  return edit.goal.ttl < edit.options.ttl ? use_ttl(edit) : "";
}

// Makes the lock WAIT for replicas. The built-in lock gets one step stricter: if its renewals do
// not WAIT yet, they now do. Otherwise it waits for one more replica, and at least for a majority
// of the servers.
std::string use_wait(Edit& edit) {
  const Scenario& scenario = edit.scenario;
  const model::LockSpec& lock = edit.lock;
  const auto replicas =
      std::ranges::count(scenario.servers, lock.nodes.front(), &ServerSpec::replica_of);
  if (lock.nodes.size() > 1 || replicas == 0 || lock.driver()) return "";
  if (server_without(scenario, "wait") != nullptr) return "";
  if (const model::Protocol* const protocol = lock.protocol()) {
    if (scenario.cluster || acquire_mentions(*protocol, "WAIT")) return "";
    // A step expects one exact reply, so it must wait for all replicas.
    const std::string count = std::to_string(replicas);
    const auto timeout =
        std::chrono::ceil<std::chrono::milliseconds>(model::request_timeout(lock) / 2);
    const nlohmann::ordered_json step{{"send", {"WAIT", count, std::to_string(timeout.count())}},
                                      {"expect", replicas}};
    edit.set("/lock/protocol/acquire/-", step);
    if (!protocol->read_acquire.empty()) edit.set("/lock/protocol/read_acquire/-", step);
    return fmt::format("WAIT {} after acquire", count);
  }

  if (!lock.options.confirm_renewals) return edit.set("/lock/confirm_renewals", true);
  if (lock.options.replicas >= replicas) return "";
  return edit.set("/lock/replicas",
                  std::max(lock.options.replicas + 1, static_cast<int>(replicas + 1) / 2));
}

std::string use_stop_on_loss(Edit& edit) {
  const model::DriverSpec* const driver = edit.lock.driver();
  if (driver != nullptr &&
      external::describe(edit.scenario, *driver).claim == history::Claim::none) {
    return "";
  }
  if (!worlds::all_claim(edit.scenario, &history::LockClaims::signals_loss) ||
      std::ranges::all_of(edit.scenario.clients, &model::ClientSpec::abort_on_loss)) {
    return "";
  }
  return edit.set("/abort_on_loss", true);
}

std::string use_renewal_after_error(Edit& edit) {
  const model::Protocol* const protocol = edit.lock.protocol();
  if (protocol == nullptr || protocol->renew.empty() || protocol->renew_after_error) return "";
  return edit.set("/lock/protocol/renew_after_error", true);
}

std::string use_clean_up(Edit& edit) {
  if (!edit.lock.protocol() || edit.lock.protocol()->cleanup_tries > 0) return "";
  // The first try can meet the same broken connection.
  return edit.set("/lock/protocol/cleanup_tries", 3);
}

// Half of the TTL is the longest min_hold that safely fits into a lease without a watchdog.
std::string use_min_hold(Edit& edit) {
  if (uses_drivers(edit.scenario) || edit.options.min_hold >= edit.options.ttl / 2) return "";
  return edit.set("/lock/min_hold", model::duration_literal(edit.options.ttl / 2));
}

std::string use_no_max_hold(Edit& edit) {
  return edit.options.max_hold ? edit.set("/lock/max_hold", nullptr) : "";
}

// Makes every server sync each write to disk.
std::string use_aof_always(Edit& edit) {
  const Scenario& scenario = edit.scenario;
  for (const ServerSpec& server : scenario.servers) {
    const std::string pointer = "/servers/" + server.name;
    const std::pair<std::string, std::string> skips_fsyncs{"no-appendfsync-on-rewrite", "yes"};
    if (std::ranges::count(server.directives, skips_fsyncs) > 0) {
      edit.set(pointer + "/config/" + skips_fsyncs.first, "no");
    }

    if (server.persistence == model::Persistence::aof_always) continue;
    const bool has_aof = server.persistence >= model::Persistence::aof_no;
    if (!server.has_config) edit.set(pointer + "/persistence", "aof_always");
    if (server.has_config) edit.set(pointer + "/config/appendfsync", "always");
    if (server.has_config && !has_aof) edit.set(pointer + "/config/appendonly", "yes");
  }
  if (edit.settings.empty()) return "";

  // A crash or restart must not override that setting.
  std::vector<model::FaultSpec> faults = scenario.faults;
  for (model::FaultSpec& fault : faults) {
    if (fault.target == scenario.guarded_server.name) continue;
    if (auto* crash = std::get_if<model::Crash>(&fault.effect)) crash->persistence.reset();
    if (auto* restart = std::get_if<model::Restart>(&fault.effect)) restart->persistence.reset();
  }
  edit.set_faults(std::move(faults));
  return "appendfsync always";
}

std::string use_no_eviction(Edit& edit) {
  std::string change;
  for (const ServerSpec& server : edit.scenario.servers) {
    if (!server.has_config || server.evicts == model::Evicts::nothing) continue;
    change = edit.set("/servers/" + server.name + "/config/maxmemory-policy", "noeviction");
  }
  return change;
}

std::string use_restart_delay(Edit& edit) {
  if (!edit.lock.is_built_in() || edit.scenario.cluster ||
      !edit.options.durable_nodes.value_or(edit.lock.nodes.size() == 1)) {
    return "";
  }
  return edit.set("/lock/durable_nodes", false);
}

std::string use_drift_allowance(Edit& edit) {
  if (!edit.lock.is_built_in()) return "";
  return edit.set("/lock/drift_ppm", std::max<std::int64_t>(2 * edit.options.drift_ppm, 100'000));
}

// A waiter may need several retries to notice a free lock. See check::kPolls.
std::string use_faster_retry(Edit& edit) {
  const Duration retry = with_two_digits(edit.goal.max_blocked / 10);
  if (retry <= Duration() || edit.options.retry <= edit.goal.max_blocked / 4) return "";
  if (!has_setting(edit.scenario, LockSetting::retry)) return "";
  return edit.set("/lock/retry", model::duration_literal(retry));
}

// A Cluster needs up to two timeouts to agree on a failure. A third is left for the election.
std::string use_faster_failover(Edit& edit) {
  const Duration timeout = with_two_digits(edit.goal.max_blocked / 3);
  if (timeout <= Duration()) return "";
  std::string change;
  const auto set_directive = [&](const ServerSpec& server, const std::string& name) {
    change = edit.set("/servers/" + server.name + "/config/" + name,
                      timeout / std::chrono::milliseconds(1));
  };

  const bool is_cluster = edit.scenario.cluster && edit.scenario.cluster->node_timeout > timeout;
  for (const ServerSpec& server : edit.scenario.servers) {
    if (is_cluster && server.has_config) set_directive(server, "cluster-node-timeout");
    if (server.monitor.sentinels.empty() || server.monitor.down_after <= timeout) continue;
    if (server.monitor.has_config) {
      set_directive(server, "down-after-milliseconds");
    } else {
      change =
          edit.set("/servers/" + server.name + "/down_after", model::duration_literal(timeout));
    }
  }
  if (is_cluster && change.empty()) {
    change = edit.set("/cluster/node_timeout", model::duration_literal(timeout));
  }
  return change;
}

// Returns the scenario's faults, with copies that hit the later `nodes` as they hit the first.
// In a split, those are on the other side from the first. They have no replicas, so faults between
// servers do not apply to them.
std::vector<model::FaultSpec> faults_on_all(const Scenario& scenario,
                                            const std::vector<std::string>& nodes) {
  const std::string& first = nodes.front();
  std::vector<model::FaultSpec> faults = scenario.faults, copies;
  for (model::FaultSpec& fault : faults) {
    if (!fault.involves(first)) continue;
    if (fault.is_split()) {
      auto& groups = std::get<model::Partition>(fault.effect).groups;
      auto& other = std::ranges::count(groups.front(), first) > 0 ? groups.back() : groups.front();
      other.insert(other.end(), nodes.begin() + 1, nodes.end());
      continue;
    }
    const std::string& peer = fault.target == first ? fault.peer : fault.target;
    if (fault.group || fault.is<model::Promote>() || !(peer.empty() || is_client(scenario, peer))) {
      continue;
    }
    for (const std::string& added : nodes | std::views::drop(1)) {
      model::FaultSpec& copy = copies.emplace_back(fault);
      (copy.target == first ? copy.target : copy.peer) = added;
      if (auto* const restart = std::get_if<model::Restart>(&copy.effect)) {
        restart->replica_of.clear();
      }
    }
  }
  faults.insert(faults.end(), copies.begin(), copies.end());
  return faults;
}

// Spreads a lock on one master over three masters, which all get the faults of the first.
std::string use_redlock(Edit& edit) {
  const Scenario& scenario = edit.scenario;
  const model::LockSpec& lock = edit.lock;
  // Majorities do not limit a semaphore: two permits on each of three nodes admit three holders.
  if (scenario.cluster || lock.nodes.size() > 1 || lock.permits > 1) return "";
  // The added masters have no replicas that could acknowledge a WAIT step.
  if (lock.protocol() && acquire_mentions(*lock.protocol(), "WAIT")) return "";

  const ServerSpec& first = *find_server(scenario, lock.nodes.front());
  nlohmann::ordered_json like_first{
      {"persistence", model::kPersistenceNames.word(first.persistence)}};
  if (first.clock_ppm != 0) like_first["clock"]["rate_ppm"] = first.clock_ppm;
  std::vector<std::string> nodes = lock.nodes;
  for (int number = 2; nodes.size() < 3; ++number) {
    const std::string name = fmt::format("n{}", number);
    if (find_server(scenario, name) != nullptr || is_client(scenario, name) ||
        is_sentinel(scenario, name)) {
      continue;
    }
    edit.set("/servers/" + name, like_first);
    nodes.push_back(name);
  }
  edit.set("/lock/nodes", nodes);
  edit.set_faults(faults_on_all(scenario, nodes));

  if (lock.protocol()) {
    edit.set("/lock/protocol/quorum", true);
    if (lock.protocol()->cleanup_tries == 0) edit.set("/lock/protocol/cleanup_tries", 1);
  } else if (lock.is_built_in()) {
    edit.set("/lock/algorithm", "redlock");
    if (lock.options.replicas > 0) edit.set("/lock/replicas", nullptr);
    // With several masters, the default would add a restart delay, which is a fix of its own.
    if (!lock.options.durable_nodes) edit.set("/lock/durable_nodes", true);
  }
  return "two more masters";
}

bool is_promotion(const history::Event& e) { return e.is(history::Kind::node_promoted); }
bool is_server_crash(const history::Event& e) { return e.is(history::Kind::node_crashed); }
bool is_clock_error(const history::Event& e) { return e.changes_clock(); }

struct RemedyInfo {
  Remedy id;
  std::string_view name, advice, price;
  std::string (*apply)(Edit&);
  FixScope scope = FixScope::option;
  bool (*acts_on)(const history::Event&) = nullptr;
  bool may_refuse = false;
};

constexpr auto kRemedies = std::to_array<RemedyInfo>({
    {Remedy::renew_after_errors, "renew after errors", "Keep renewing after an error", "",
     use_renewal_after_error},
    {Remedy::watchdog, "watchdog", "Renew the lease with a watchdog",
     "a holder that hangs keeps the lock", use_watchdog},
    {Remedy::wait, "WAIT", "WAIT until replicas have confirmed the key",
     "no lock is granted while too few replicas are reachable", use_wait, FixScope::option,
     is_promotion, /*may_refuse=*/true},
    {Remedy::aof_always, "AOF always", "Make every server sync each write to disk",
     "every write waits for the disk", use_aof_always, FixScope::option, is_server_crash},
    {Remedy::no_eviction, "no eviction", "Keep the servers from evicting keys",
     "a server whose memory is full rejects writes", use_no_eviction},
    {Remedy::restart_delay, "restart delay", "Keep a restarted server out of service for one TTL",
     "it grants no lock during that time", use_restart_delay, FixScope::option, is_server_crash},
    {Remedy::drift_allowance, "drift allowance", "Allow for more clock drift in the lease",
     "each lease is shorter", use_drift_allowance, FixScope::option, is_clock_error},
    {Remedy::fencing, "fencing", "Make the resource check fencing tokens",
     "the resource must store the highest token that it has seen", use_fencing},
    {Remedy::fencing_clock, "tokens from the clock",
     "Derive fencing tokens from the server's clock", "the tokens depend on the servers' clocks",
     use_fencing_clock},
    {Remedy::version_check, "version check", "Make each write compare the version that was read",
     "a rejected job is lost or must be repeated, and it can be that of the rightful holder",
     use_protection<Protection::version>},
    {Remedy::store_token, "store token", "Let the store issue a token with each read",
     "each read writes to the store, and a rejected job is lost or must be repeated",
     use_protection<Protection::store_token>},
    {Remedy::idempotency_key, "idempotency key", "Give the job an idempotency key",
     "the job can still run twice, and the store must remember its key",
     use_protection<Protection::idempotency_key>},
    {Remedy::longer_ttl, "longer TTL", "Use a longer TTL",
     "a crashed holder blocks the lock for longer", use_longer_ttl, FixScope::ttl},
    {Remedy::redlock, "Redlock", "Use Redlock on independent masters", "two more servers to run",
     use_redlock, FixScope::deployment},
    {Remedy::stop_on_loss, "stop on loss", "Stop working once the lease is lost",
     "the work must be safe to interrupt", use_stop_on_loss},
    {Remedy::min_hold, "minimum hold", "Keep the lock until every client has tried",
     "a client that comes later than that still runs the task again", use_min_hold,
     FixScope::option, nullptr, /*may_refuse=*/true},
    {Remedy::no_max_hold, "no maximum hold", "Let the watchdog renew without a limit",
     "a holder that hangs keeps the lock", use_no_max_hold},
    {Remedy::clean_up, "clean-up", "Release after a failed acquire", "", use_clean_up},
    {Remedy::faster_retry, "faster retries", "Retry more often", "waiters send more commands",
     use_faster_retry},
    {Remedy::shorter_ttl, "shorter TTL", "Use a shorter TTL",
     "a holder loses the lock after a shorter pause or outage, or in a shorter job if it does not "
     "renew the lease",
     use_shorter_ttl, FixScope::ttl},
    {Remedy::faster_failover, "faster failover", "Detect a dead master sooner",
     "a shorter stall of the master starts a failover", use_faster_failover},
});

// Appends `part` to a list, unless it is empty or already there.
void append_once(std::string& list, std::string_view separator, std::string_view part) {
  if (list.find(part) != list.npos) return;
  list += fmt::format("{}{}", list.empty() ? "" : separator, part);
}

const RemedyInfo& info_of(Remedy remedy) {
  const auto* const info = std::ranges::find(kRemedies, remedy, &RemedyInfo::id);
  HOLDFAST_CHECK(info != kRemedies.end());
  return *info;
}

bool is_one_of(Remedy remedy, std::initializer_list<Remedy> all) {
  return std::ranges::count(all, remedy) > 0;
}

// Returns `fix` with further settings and their words, or nullopt if its file rejects them.
std::optional<Fix> extended(Fix fix, const Settings& settings, const RemedyInfo& words,
                            const std::string& change) {
  auto scenario = with_settings(fix.scenario, settings);
  if (!scenario) return std::nullopt;
  fix.scenario = std::move(*scenario);
  fix.settings = model::followed_by(std::move(fix.settings), settings);

  const bool is_first = fix.name.empty();
  if (fix.name.find(words.name) == fix.name.npos) {
    std::string advice(words.advice);
    if (!is_first && std::islower(advice[1]) != 0) {
      advice[0] = static_cast<char>(std::tolower(advice[0]));
    }
    append_once(fix.name, " with ", words.name);
    append_once(fix.advice, ", and ", advice);
    append_once(fix.price, "; ", words.price);
  }
  append_once(fix.change, ", ", change);
  fix.scope = std::max(fix.scope, words.scope);
  fix.acts_on = is_first ? words.acts_on : nullptr;
  fix.may_refuse |= words.may_refuse;
  return fix;
}

}  // namespace

bool Fix::changes_only_resources() const {
  return std::ranges::all_of(settings,
                             [](const auto& one) { return one.first.ends_with("/protection"); });
}

report::TestedFix Fix::described() const {
  return {.name = name,
          .change = change,
          .scope = scope,
          .advice = advice,
          .price = price,
          .in_code = code_changes(replaced_lock.value_or(scenario.lock), scenario, settings),
          .has_stand_in = replaced_lock.has_value()};
}

std::optional<Scenario> with_settings(const Scenario& scenario, const Settings& settings) {
  HOLDFAST_CHECK(!scenario.text.empty());
  auto parsed = model::parse_text(scenario.text, scenario.file,
                                  model::followed_by(all_overrides(scenario), settings),
                                  model::Worlds::sim_only);
  auto* const changed = std::get_if<Scenario>(&parsed);
  if (changed == nullptr || !external::drivers_accept(*changed)) return std::nullopt;

  // No file has these.
  changed->max_events = scenario.max_events;
  changed->checks_handover = scenario.checks_handover;
  if (changed->lock.watchdog_source == model::SettingSource::omitted) {
    changed->lock.watchdog_source = scenario.lock.watchdog_source;
  }
  return std::move(*changed);
}

bool applies(const Scenario& scenario, Remedy remedy, const Goal& goal) {
  Edit edit{scenario, goal};
  return !scenario.application && !info_of(remedy).apply(edit).empty();
}

std::optional<Fix> with_remedy(Fix fix, Remedy remedy, const Goal& goal) {
  using enum Remedy;
  const bool needs_our_code = is_one_of(remedy, {restart_delay, drift_allowance, fencing, redlock,
                                                 fencing_clock, stop_on_loss, min_hold});
  if (fix.scenario.application || (fix.replaced_lock && needs_our_code)) return std::nullopt;
  Edit edit{fix.scenario, goal};
  const std::string change = info_of(remedy).apply(edit);
  if (change.empty()) return std::nullopt;

  fix.remedies.push_back(remedy);
  fix.guards_data |= is_one_of(remedy, {fencing, version_check, store_token, idempotency_key});
  return extended(std::move(fix), edit.settings, info_of(remedy), change);
}

std::optional<Fix> carried_over(const Fix& fix, const Scenario& scenario) {
  if (fix.remedies.empty()) return fix;  // A driver's options fit any file.
  std::optional<Fix> other = fix.replaced_lock ? with_stand_in(scenario) : Fix(scenario);
  for (const Remedy remedy : fix.remedies) {
    if (other) other = with_remedy(std::move(*other), remedy, {fix.scenario.lock.options.ttl});
  }
  return other;
}

std::vector<Fix> with_driver_options(const Fix& fix) {
  std::vector<Fix> fixes;
  const model::DriverSpec* const driver = fix.scenario.lock.driver();
  if (driver == nullptr) return fixes;
  const auto options = nlohmann::json::parse(driver->options);
  for (const std::string& text : external::describe(fix.scenario, *driver).fixes) {
    const auto proposed = nlohmann::json::parse(text);
    nlohmann::json changed = options;
    changed.update(proposed);
    if (changed == options) continue;

    std::vector<std::string> names;
    std::string change;
    Settings settings;
    for (const auto& [key, value] : proposed.items()) {
      names.push_back(key);
      append_once(change, ", ", key + ": " + value.dump());
      settings[(nlohmann::json::json_pointer("/lock/options") / key).to_string()] = value.dump();
    }
    const std::string name = fmt::format("the driver's {}", fmt::join(names, " with "));
    const RemedyInfo words{{}, name, "Change the client's options", "", nullptr};
    if (auto one = extended(fix, settings, words, change)) fixes.push_back(std::move(*one));
  }
  return fixes;
}

std::optional<Fix> with_stand_in(const Scenario& scenario) {
  const model::LockSpec& lock = scenario.lock;
  const auto has_own_lock = [](const model::ClientSpec& one) { return one.driver.has_value(); };
  if (lock.is_built_in() || (lock.driver() && is_shipped(*lock.driver())) || lock.permits > 1 ||
      std::ranges::any_of(scenario.clients, has_own_lock)) {
    return std::nullopt;
  }

  const FullLockOptions &options = lock.options, defaults;
  nlohmann::ordered_json keys{{"ttl", model::duration_literal(options.ttl)},
                              {"watchdog", options.watchdog}};
  if (options.wait != defaults.wait) keys["wait"] = model::duration_literal(options.wait);
  if (options.retry != defaults.retry) keys["retry"] = model::duration_literal(options.retry);
  if (!lock.guards.empty()) keys["guards"] = lock.guards;
  if (lock.nodes.size() > 1) keys.update({{"algorithm", "redlock"}, {"durable_nodes", true}});

  const Settings settings{{"/lock", keys.dump()}};
  auto changed = with_settings(scenario, settings);
  if (!changed) return std::nullopt;
  Fix fix(std::move(*changed));
  fix.settings = settings;
  fix.replaced_lock = lock;
  return fix;
}

std::string_view advice_for(report::Blockage::Kind blockage) {
  using enum report::Blockage::Kind;
  switch (blockage) {
    case missing_replica:
      return "Repair the replica or its link. A lock that can do without a replica is less safe, "
             "because a failover can promote one that lacks the key.";
    case key_of_failed_acquire:
      return "Release after a failed acquire.";
    case dead_master:
      return "Make sure that a replica can take over without the master's machine.";
    default:
      return "";
  }
}

std::string untested(std::string_view advice) {
  return advice.empty() ? "" : fmt::format("{} (Not tested.)", advice);
}

}  // namespace holdfast::replay
