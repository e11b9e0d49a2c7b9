#include "scenarios/src/model/model.h"

#include <algorithm>

#include "lockcore/src/lock/resolved_options.h"

namespace holdfast::model {

bool GuardedSpec::is_task() const {
  return std::ranges::count(checked_by, check::name(check::Check::runs_once)) > 0;
}

bool GuardedSpec::is_protected() const {
  if (protection == history::Protection::idempotency_key) return is_task();
  if (rests_on_read(protection)) return !has_blind_writes;
  return fencing && fence_reads && !repeats_task;
}
namespace {

template <typename Spec>
std::vector<std::string> names_of(const std::vector<Spec>& specs) {
  std::vector<std::string> names;
  names.reserve(specs.size());
  for (const Spec& spec : specs) names.push_back(spec.name);
  return names;
}

}  // namespace

const DriverSpec* driver_of(const Scenario& scenario, const ClientSpec& client) {
  return client.driver ? &*client.driver : scenario.lock.driver();
}

bool has_driver(const Scenario& scenario, std::string_view client) {
  const auto is_match = [&](const ClientSpec& one) { return one.driver && one.name == client; };
  return scenario.lock.driver() || std::ranges::any_of(scenario.clients, is_match);
}

bool uses_drivers(const Scenario& scenario) {
  const auto has_own = [](const ClientSpec& one) { return one.driver.has_value(); };
  return scenario.application || scenario.lock.driver() ||
         std::ranges::any_of(scenario.clients, has_own);
}

bool is_driver_failpoint(Failpoint point) {
  using enum Failpoint;
  return point == command_sent || point == acquired || point == before_read ||
         point == before_write || point == before_release || point == released;
}

std::string_view driver_language(std::string_view file) {
  for (const char* extension : {".js", ".cjs", ".mjs", ".ts"}) {
    if (file.ends_with(extension)) return "node";
  }
  for (const char* extension : {".cc", ".cpp", ".cxx"}) {
    if (file.ends_with(extension)) return "cpp";
  }
  if (file.ends_with(".py")) return "python";
  if (file.ends_with(".java")) return "java";
  if (file.ends_with(".go")) return "go";
  return file.ends_with(".php") ? "php" : "";
}

std::vector<std::string> server_names(const Scenario& scenario) {
  return names_of(scenario.servers);
}
std::vector<std::string> client_names(const Scenario& scenario) {
  return names_of(scenario.clients);
}
std::vector<std::string> guarded_names(const Scenario& scenario) {
  return names_of(scenario.guarded);
}

RedisVersion version_family(bool is_valkey, int major, int minor) {
  using enum RedisVersion;
  if (is_valkey && major >= 8) return major == 8 ? valkey_8 : valkey_9;
  if (std::pair(major, minor) >= std::pair(8, 4)) return redis_8_4;
  if (major >= 8) return redis_8_0;
  if (std::pair(major, minor) >= std::pair(7, 2)) return redis_7_2;
  return major >= 7 ? redis_7_0 : redis_6_2;
}

Duration request_timeout(const LockSpec& lock) {
  const Duration ttl = lock.options.ttl;
  return lock.options.request_timeout.value_or(lock.is_built_in()
                                                   ? default_request_timeout(ttl, lock.nodes.size())
                                                   : quorum_request_timeout(ttl));
}

bool allows(const ServerSpec& server, const Fault& fault) {
  if (std::holds_alternative<Evict>(fault)) return server.evicts != Evicts::nothing;
  const auto has = [&](const char* name) {
    return std::ranges::count(server.disabled_commands, name) == 0;
  };
  // A flush also stands for the eviction of all keys.
  return !std::holds_alternative<Flush>(fault) || server.evicts == Evicts::any_key ||
         has("flushall") || has("flushdb");
}

const ServerSpec* server_without(const Scenario& scenario, std::string_view command) {
  const auto found = std::ranges::find_if(scenario.servers, [&](const ServerSpec& server) {
    return std::ranges::count(server.disabled_commands, command) > 0;
  });
  return found == scenario.servers.end() ? nullptr : &*found;
}

const ServerSpec* find_server(const Scenario& scenario, std::string_view name) {
  for (const ServerSpec& server : scenario.servers) {
    if (server.name == name) return &server;
  }
  const bool is_guarded = !scenario.guarded.empty() && name == scenario.guarded_server.name;
  return is_guarded ? &scenario.guarded_server : nullptr;
}

bool is_client(const Scenario& scenario, std::string_view name) {
  return std::ranges::count(scenario.clients, name, &ClientSpec::name) > 0;
}

bool is_sentinel(const Scenario& scenario, std::string_view name) {
  return std::ranges::count(scenario.sentinels, name) > 0;
}

bool is_service(const Scenario& scenario, std::string_view name) {
  const auto client = std::ranges::find(scenario.clients, name, &ClientSpec::name);
  return client != scenario.clients.end() && client->is(ProgramSpec::Role::service);
}

void set_load(Scenario& scenario, Load load) {
  scenario.application.value().load = load;
  std::vector<ClientSpec>& clients = scenario.clients;
  std::erase_if(clients, [](const ClientSpec& one) { return one.program->is_extra; });
  if (!load.extra_copy) return;

  for (ClientSpec third : std::vector(clients)) {
    if (third.group.empty() || third.name != third.group + "2") continue;
    third.name = third.group + "3";
    third.program->is_extra = true;
    const bool is_taken = is_client(scenario, third.name) || is_sentinel(scenario, third.name) ||
                          find_server(scenario, third.name) != nullptr;
    if (is_taken || clients.size() >= kMaxDriverClients) continue;

    // Insert at the end, so that the other programs keep their numbers and thus their snapshots.
    // Only the final check must stay last.
    clients.insert(clients.end() - (clients.back().is(ProgramSpec::Role::check) ? 1 : 0), third);
  }
}

std::vector<std::string> application_checks(const Scenario& scenario) {
  std::vector<std::string> names{"keeps-working", "lock-misuse"};
  if (scenario.clients.back().is(ProgramSpec::Role::check)) names.emplace_back("final-check");
  if (scenario.application->job.has_group()) names.emplace_back("runs-once");
  if (!scenario.application->key.empty()) names.emplace_back("non-owner-write");
  if (scenario.application->begin.is_set()) names.emplace_back("printed-overlap");
  return names;
}

std::string process_of(const Scenario& scenario, const std::string& name) {
  const auto client = std::ranges::find(scenario.clients, name, &ClientSpec::name);
  return client == scenario.clients.end() || client->process.empty() ? name : client->process;
}

bool may_be_cancelled(const Scenario& scenario, const std::string& client) {
  return std::ranges::any_of(scenario.faults, [&](const FaultSpec& fault) {
    if (!fault.is<Cancel>()) return false;
    if (!fault.group) return fault.target == client;
    return std::ranges::count(fault.group->members, std::pair(client, std::string())) > 0;
  });
}

bool has_step(const std::vector<Step>& steps, Step::Kind kind) {
  return std::ranges::any_of(
      steps, [kind](const Step& step) { return step.kind == kind || has_step(step.steps, kind); });
}

const std::string& first_master(const Scenario& scenario, const std::string& server) {
  const ServerSpec* const spec = find_server(scenario, server);
  const bool follows = spec != nullptr && !spec->replica_of.empty();
  return follows ? first_master(scenario, spec->replica_of) : server;
}

bool is_used(const Scenario& scenario, const std::string& server) {
  if (scenario.cluster || !scenario.sentinels.empty()) return true;
  if (server == scenario.guarded_server.name) return !scenario.guarded.empty();

  // Clients connect to the lock's nodes.
  const LockSpec& lock = scenario.lock;
  const bool first_node_only = lock.protocol() && !lock.protocol()->quorum;
  const auto end =
      first_node_only && !lock.nodes.empty() ? lock.nodes.begin() + 1 : lock.nodes.end();
  if (std::find(lock.nodes.begin(), end, server) != end) return true;

  // A master and its replica connect to each other, even if a restart first creates that link.
  const auto replicates = [&server](const std::string& replica, const std::string& master) {
    return !master.empty() && (replica == server || master == server);
  };
  for (const ServerSpec& one : scenario.servers) {
    if (replicates(one.name, one.replica_of)) return true;
  }
  return std::ranges::any_of(scenario.faults, [&](const FaultSpec& fault) {
    const auto* restart = fault.as<Restart>();
    return restart != nullptr && replicates(fault.target, restart->replica_of);
  });
}

bool Protocol::uses(std::string_view variable) const {
  const auto has_it = [&](const std::string& word) { return word.find(variable) != word.npos; };
  const auto sends_it = [&](const auto& step) { return std::ranges::any_of(step.send, has_it); };
  return std::ranges::any_of(
      step_lists(), [&](const auto* steps) { return std::ranges::any_of(*steps, sends_it); });
}

bool Protocol::has_gaps() const {
  return std::ranges::any_of(step_lists(), [](const auto* steps) { return steps->size() > 1; });
}

std::optional<Expectation> Scenario::expected(std::string_view check) const {
  const auto found = expect.find(std::string(check));
  return found == expect.end() ? std::nullopt : std::optional(found->second);
}

std::string Scenario::why_accepted(const check::Finding& found) const {
  const auto entry =
      std::ranges::find_if(accepted, [&](const Accepted& one) { return one.name.covers(found); });
  return entry == accepted.end() ? "" : entry->reason;
}

std::vector<check::Check> applicable_checks(const Scenario& scenario) {
  const auto applies = [&](check::Check check) {
    const check::CheckInfo& row = info(check);
    const auto lists_it = [&](const auto& names) {
      return std::ranges::count(names, row.name) > 0;
    };
    if (scenario.expected(row.name)) return true;
    if (scenario.application) return lists_it(application_checks(scenario));
    if (row.needs(check::kApplication)) return false;
    if (row.needs(check::kDriver)) return uses_drivers(scenario);
    if (check == check::Check::slow_handover) return checks_handover(scenario);
    return !row.needs(check::kDeclaration) ||
           std::ranges::any_of(scenario.guarded, lists_it, &GuardedSpec::checked_by);
  };

  std::vector<check::Check> checks;
  std::ranges::copy_if(check::kBySeverity, std::back_inserter(checks), applies);
  return checks;
}

}  // namespace holdfast::model
