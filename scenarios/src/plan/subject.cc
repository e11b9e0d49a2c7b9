#include "scenarios/src/plan/subject.h"

#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "reports/check/thresholds.h"
#include "reports/diagnose/messages.h"
#include "reports/render/escape.h"
#include "reports/render/masked_json.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/engine/classify.h"
#include "scenarios/src/engine/measured_settings.h"
#include "scenarios/src/model/distribution.h"
#include "scenarios/src/model/files/checkout.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/read/config_files.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/model/read/read_distribution.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/model/text/nearest_name.h"
#include "scenarios/src/model/write/write.h"
#include "scenarios/src/plan/first_calls.h"
#include "scenarios/src/plan/shortcuts.h"
#include "scenarios/src/worlds/common/lock_claims.h"

namespace holdfast::plan {
namespace {

using Json = nlohmann::ordered_json;

// Half of what report::file_name() allows. The rest is for the name of a finding or a row.
constexpr std::size_t kLongestOutputName = 100;

// Removes the file's faults, and everything that assumes them.
void remove_faults_and_expectations(model::Scenario& scenario) {
  scenario.faults.clear();
  if (scenario.application) set_load(scenario, {});
  scenario.required_facts.clear();
  scenario.negative_controls.clear();
  scenario.expect.clear();
  scenario.expect_causes.clear();
  scenario.has_recorded_faults = false;
  scenario.guarded_server.persistence = model::Persistence::none;
  scenario.live = false;
  scenario.checks_handover = true;
}

// Reports a semaphore that is too large for the plan. `written` is the file's "lock".
void check_plan_limits(const model::LockSpec& lock, const model::Value& written,
                       model::Errors& errors) {
  // A run has two clients, and up to three for each permit: a holder, a waiter, and the rival that
  // follow_lead() adds. A protocol has the limit of a driver, so that both get the same test.
  constexpr int kMostPermits = (model::kMaxDriverClients - 2) / 3;
  if (lock.permits > kMostPermits) {
    errors.add(
        written.find("permits")->origin,
        R"("permits" is {}, but holdfast test supports at most {}, because a run needs three )"
        "clients for each; test the same code with fewer permits",
        lock.permits, kMostPermits);
  }
}

// Reports requirements for a job of unknown length, if the project chooses the lease. The assumed
// job would shrink together with that lease, and so go on meeting them.
void check_job_length(const model::Scenario& scenario, model::Errors& errors) {
  const model::DriverSpec* const driver = scenario.lock.driver();
  if (scenario.survives.empty() || scenario.work || !scenario.has_default_clients) return;
  if (driver == nullptr || !external::describe(scenario, *driver).has_own_settings) return;
  errors.add(scenario.survives.front().origin,
             R"("survives" needs the length of your longest job; add it, as in "work": "20s")");
}

// Returns true for the names that planned clients have: A, B, C, D, N or Z, and any digits.
bool is_planned_client(std::string_view name) {
  return name.find_first_of("ABCDNZ") == 0 && name.find_first_not_of("0123456789", 1) == name.npos;
}

// Renames a server or Sentinel in the scenario and in its document. Leaves the faults as they are.
void rename_host(const std::string& from, const std::string& to, model::Scenario& scenario,
                 model::Value& document) {
  for (model::ServerSpec& server : scenario.servers) {
    if (server.name == from) server.name = to;
    if (server.replica_of == from) server.replica_of = to;
    std::ranges::replace(server.monitor.sentinels, from, to);
  }
  std::ranges::replace(scenario.sentinels, from, to);
  std::ranges::replace(scenario.lock.nodes, from, to);

  const auto rename_in = [&](model::Value* names) {
    if (names == nullptr) return;
    if (names->text == from) names->text = to;
    for (model::Value& item : names->items) {
      if (item.text == from) item.text = to;
    }
  };
  for (model::Member& server : document.find("servers")->members) {
    if (server.key == from) server.key = to;
    rename_in(server.value.find("replica_of"));
    rename_in(server.value.find("sentinels"));
  }
  rename_in(document.find("lock")->find("nodes"));
}

// Renames the servers and Sentinels that have the name of a planned client, and adds a warning.
void free_client_names(model::Scenario& scenario, model::Value& document) {
  std::vector<std::string> hosts = server_names(scenario), changes;
  hosts.insert(hosts.end(), scenario.sentinels.begin(), scenario.sentinels.end());
  for (const std::string& host : hosts) {
    if (!is_planned_client(host)) continue;
    const char* const kind = is_sentinel(scenario, host) ? "sentinel-" : "server-";
    const std::string name = unused_name(scenario, scenario.clients, kind + host);
    rename_host(host, name, scenario, document);
    changes.push_back(fmt::format("{} to {}", host, name));
  }
  if (changes.empty()) return;
  scenario.warnings.push_back(
      {document.find("servers")->origin, "warning: the test renames " + report::listed(changes) +
                                             ", because its clients have such names"});
}

// Returns true for the check that gives all writes one idempotency key.
bool needs_check(const model::GuardedSpec& resource, const std::string& property) {
  return resource.protection == history::Protection::idempotency_key &&
         property == name(check::Check::runs_once);
}

// Returns false if a check of the resource assumes values that only the file's own clients write.
bool allows_any_value(const model::GuardedSpec& resource) {
  return std::ranges::all_of(resource.checked_by, [&](const std::string& property) {
    return property == name(check::Check::lost_update) || needs_check(resource, property);
  });
}

// Returns the lock's resource that is least protected, or null if the lock has no
// resource. Among equals, prefers one that allows any value.
const model::GuardedSpec* least_protected(const model::Scenario& scenario) {
  const auto rank = [](const model::GuardedSpec& one) {
    // Of the protections, only fencing can fail through a fault of the lock.
    return std::tuple(one.is_protected(), one.fencing != one.is_protected(),
                      !allows_any_value(one));
  };
  const std::vector<std::string>& guards = scenario.lock.guards;
  const model::GuardedSpec* least = nullptr;
  for (const model::GuardedSpec& resource : scenario.guarded) {
    if (!guards.empty() && std::ranges::count(guards, resource.name) == 0) continue;
    if (least == nullptr || rank(resource) < rank(*least)) least = &resource;
  }
  return least;
}

// If the planned callers would break a check of their resource, adds a copy of it without checks to
// the scenario and to its document.
void add_unchecked_copy(model::Scenario& scenario, Json& document) {
  const model::GuardedSpec* const resource = least_protected(scenario);
  if (resource == nullptr || allows_any_value(*resource)) return;

  model::GuardedSpec copy = *resource;
  std::erase_if(copy.checked_by, [&](const auto& one) { return !needs_check(*resource, one); });
  Json keys = document["guarded"][copy.name];
  keys.erase("checked_by");
  if (!copy.checked_by.empty()) keys["checked_by"] = copy.checked_by;
  while (document["guarded"].contains(copy.name)) copy.name += "-copy";

  document["guarded"][copy.name] = std::move(keys);
  if (!scenario.lock.guards.empty()) {
    document["lock"]["guards"].push_back(copy.name);
    scenario.lock.guards.push_back(copy.name);
  }
  scenario.guarded.push_back(std::move(copy));
}

// Writes out the measured settings, so that findings and the baseline have them.
void add_measured_settings(const model::LockSpec& lock, Json& document) {
  using enum model::SettingSource;
  if (lock.ttl_source == measured) {
    document["lock"]["ttl"] = model::duration_literal(lock.options.ttl);
  }
  if (lock.watchdog_source == measured && lock.options.watchdog) {
    document["lock"]["watchdog"] = true;
  }
  if (lock.retry_source == measured) {
    document["lock"]["retry"] = model::duration_literal(lock.options.retry);
  }
}

// Sets subject.setup to the keys of `document` that no trial replaces, and lists the replaced keys
// that the user may miss in subject.ignored.
void keep_shared_keys(Subject& subject, Json document) {
  for (const char* key : {"faults", "requires", "expect", "negative_controls", "seeds", "load"}) {
    if (!document[key].empty()) subject.ignored.emplace_back(key);
    document.erase(key);
  }
  const bool has_limit = document.erase("until") > 0;  // It applies only to the file's own clients.
  if (has_limit && !subject.workload) subject.ignored.emplace_back("until");
  subject.aborts_on_loss = document.value("abort_on_loss", false);
  document.erase("abort_on_loss");
  for (const char* key :
       {"$schema", "source", "worlds", "live_scale", "min_checked", "recorded_faults", "finding",
        "accept", "work", "survives", "max_blocked"}) {
    document.erase(key);
  }
  if (!subject.scenario.application) document.erase("clients");

  // Write out the default resource. It comes only with the default clients, and a trial lists its
  // own.
  if (!subject.workload && !document.contains("guarded")) {
    const model::GuardedSpec& resource = subject.scenario.guarded.front();
    document["guarded"][resource.name]["fencing"] = resource.fencing;
  }

  // A finding is saved in another folder, from which a protocol file would not be found.
  const model::LockSpec& lock = subject.scenario.lock;
  if (lock.protocol() && document["lock"]["protocol"].is_string()) {
    const auto protocol = model::read_text_file(lock.protocol()->origin.file);
    document["lock"]["protocol"] = Json::parse(protocol.value_or(""), nullptr,
                                               /*allow_exceptions=*/true, /*ignore_comments=*/true);
  }
  subject.setup = document.dump();
}

// Runs the scenario's clients, to learn their keys and how long they are active.
Workload measure_workload(const model::Scenario& scenario) {
  const auto seen = probe(scenario);
  const history::History& history = seen->history();
  const history::Event& end = history.events.back();

  // Only the file's own lock is tried with sleeping waiters.
  const bool has_other_locks = std::ranges::any_of(scenario.clients, [&](const auto& client) {
    return driver_of(scenario, client) != scenario.lock.driver();
  });
  Workload workload{.clients = scenario.clients,
                    .active_ms = 1 + to_ms(Duration(end.at)),
                    .until_ms = to_ms(scenario.until),
                    .makes_every_poll = has_other_locks};
  for (const auto& lock : history.setup.locks) {
    workload.keys.push_back(history.resources[lock.resource]);
  }

  // Faults delay the clients. Those that can finish get more time to do so.
  if (end.run_end() == history::RunEnd::clients_done) {
    workload.until_ms += 20 * to_ms(scenario.lock.options.ttl);
  }
  return workload;
}

// Returns true if a holder of the first key got the second, with a write that names it. Whatever
// then goes wrong in the probe is a mistake of the lock, which the search must go on to find.
bool has_nested_second_key(const report::Record& record) {
  return std::ranges::any_of(record.all_grants(), [&](const report::Grant& second) {
    const report::Grant& first = record.grants[second.previous_of_actor];
    const bool is_nested =
        second.acquired && first.acquired && second.returned.before(first.release_called);
    return is_nested && std::ranges::any_of(
                            report::commands_during(record, second.actor,
                                                    {second.called.at, second.returned.at}),
                            [](const history::Message* one) {
                              return one->writes && one->text.find(kSecondKey) != std::string::npos;
                            });
  });
}

// Finds out whether the lock tells two keys apart, and whether it has a held(). A driver may ignore
// the key, keep the first that it gets, or allow each caller only one at a time.
void probe_lock(Subject& subject) {
  using enum model::Step::Kind;
  const model::Scenario& scenario = subject.scenario;
  const std::int64_t ttl = to_ms(scenario.lock.options.ttl);
  const std::int64_t rest =
      to_ms(Duration(check::longest_lease(scenario.lock.options.ttl.count())));

  // The holders nest both keys, and later take all permits of the second. B then tries the first.
  const std::vector<model::Step> holder{acquire_step(scenario, kFirstKey, Ms(ttl)),
                                        {check_held, kFirstKey},
                                        acquire_step(scenario, kSecondKey, {}),
                                        {release, kSecondKey},
                                        {release, kFirstKey},
                                        timed_step(sleep, rest),
                                        acquire_step(scenario, kSecondKey, Ms(ttl)),
                                        timed_step(work, ttl * 3 / 4),
                                        {release, kSecondKey}};
  Workload load{.until_ms = rest + 3 * ttl};
  for (int permit = 0; permit < scenario.lock.permits; ++permit) {
    load.clients.push_back({.name = unused_name(scenario, load.clients, "A"), .steps = holder});
  }
  load.clients.push_back({.name = unused_name(scenario, load.clients, "B"),
                          .steps = {timed_step(sleep, rest + ttl / 4),
                                    acquire_step(scenario, kFirstKey, {}),
                                    {release, kFirstKey}}});
  subject.has_fixed_key = true;
  auto trial = subject.scenario_of({load});
  if (!trial) return;
  trial->guarded.clear();

  const auto seen = probe(trial, Recording::messages);
  const report::Record record(seen->history());
  if (has_nested_second_key(record)) {
    subject.has_fixed_key = false;
  } else if (std::ssize(record.acquired) == 3 * scenario.lock.permits + 1) {
    // B must not have had to wait for a holder.
    const report::Grant& last = record.grants[record.acquired.back()];
    subject.has_fixed_key = last.actor != load.clients.size() ||
                            last.returned.at - last.called.at > Duration(Ms(ttl / 4)).count();
  }
  subject.answers_held =
      !scenario.lock.driver() || std::ranges::any_of(seen->history().events, [](const auto& event) {
        return event.is(history::Kind::held_returned) &&
               event.held_source() == history::HeldSource::library;
      });
}

}  // namespace

std::string trial_text(const model::Scenario& scenario) { return write_workload(scenario).dump(); }

std::optional<model::Scenario> Subject::scenario_of(const Trial& trial) const {
  const Workload& load = trial.workload;
  if (load.until_ms > to_ms(model::kMaxDuration)) return std::nullopt;
  if (!scenario.application) {
    auto made = with_workload(scenario, load.clients, trial.faults, Ms(load.until_ms));
    if (made) made->shortcuts = shortcuts;
    if (made && load.makes_every_poll) made->shortcuts.sleeping_waiters.reset();
    if (made && load.has_fast_network) made->latency = {model::kFastLatency, model::kFastLatency};
    return made;
  }
  model::Scenario loaded = scenario;
  set_load(loaded, trial.load);
  return with_workload(loaded, loaded.clients, trial.faults, Ms(load.until_ms));
}

const model::GuardedSpec* Subject::planned_resource() const { return least_protected(scenario); }

std::string Subject::stored_key(const std::string& name) const {
  if (worlds::all_claim(scenario, &history::LockClaims::plain_keys)) return name;

  const Duration ttl = scenario.lock.options.ttl;
  const model::ClientSpec client{
      .name = "A",
      .steps = {{.kind = model::Step::Kind::acquire, .target = name, .wait = ttl},
                {.kind = model::Step::Kind::release, .target = name}}};
  const auto seen = probe(scenario_of({{.clients = {client}, .until_ms = 3 * to_ms(ttl)}}));
  if (!seen) return name;
  const std::vector<std::string>& keys = seen->history().setup.locks.front().keys;
  const bool is_usable = !keys.empty() && history::token_text(keys.front()) == keys.front();
  return is_usable ? keys.front() : name;
}

std::optional<model::Scenario> Subject::parse(const std::string& trial) const {
  auto parsed = model::parse_workload(scenario, trial);
  if (auto* valid = std::get_if<model::Scenario>(&parsed)) return std::move(*valid);
  return std::nullopt;
}

FileText Subject::file_text(const std::string& trial, const std::string& keys) const {
  Json document = Json::parse(setup);
  Json own = Json::parse(trial);
  if (own.contains("network")) document["network"].update(own["network"]);
  own.erase("network");
  document.update(own);
  document.update(Json::parse(keys));
  return {model::format_json(document) + "\n",
          model::format_json(report::masked_json(document, report::EnvValues::masked)) + "\n"};
}

std::variant<Subject, std::vector<model::ParseError>> parse_subject(
    const std::string& text, const std::string& file, const std::map<std::string, std::string>& set,
    bool finds_shortcuts) {
  // Read the document as the parser does, so that findings contain the overrides and the samples.
  model::Errors errors;
  auto located = model::read_document(text, file, errors);
  if (!located) return errors.sorted();
  Subject subject;
  subject.scenario.file = file;
  include_config_files(set, *located, subject.scenario, errors);
  if (const model::Value* name = located->find("lock_file")) {
    errors.add(name->origin, "this is a scenario; pass it to holdfast run, or test its lock file");
  }
  subject.output_name = report::file_name(model::stem(file), kLongestOutputName);
  include_sample_files(*located, subject.scenario, errors);
  if (!errors.empty()) return errors.sorted();

  auto parsed = engine::with_measured_settings(
      model::parse_text(text, file, set, model::Worlds::sim_only), model::Worlds::sim_only);
  if (auto* problems = std::get_if<std::vector<model::ParseError>>(&parsed)) return *problems;
  subject.scenario = std::get<model::Scenario>(std::move(parsed));
  remove_faults_and_expectations(subject.scenario);
  if (!subject.scenario.application) {
    check_plan_limits(subject.scenario.lock, *located->find("lock"), errors);
    free_client_names(subject.scenario, *located);
  }
  if (!errors.empty()) return errors.sorted();

  const model::Scenario& scenario = subject.scenario;
  external::check_drivers(scenario);
  check_job_length(scenario, errors);
  if (!errors.empty()) return errors.sorted();
  // A project whose set-up fails would repeat it in each of the probes below.
  if (scenario.lock.ttl_source == model::SettingSource::omitted) require_working_calls(scenario);
  if (scenario.application) {
    subject.workload = {.clients = scenario.clients,
                        .until_ms = std::max<std::int64_t>(1, to_ms(scenario.until))};
  } else if (!scenario.has_default_clients) {
    subject.workload = measure_workload(scenario);
    if (subject.workload->keys.empty()) {
      errors.add(located->find("clients")->origin,
                 "no client acquires a lock; add an \"acquire\" step or remove \"clients\"");
      return errors.sorted();
    }
  }

  if (!scenario.application && !scenario.lock.is_built_in()) probe_lock(subject);
  subject.refuted = engine::refuted_settings(scenario);
  if (!scenario.application && finds_shortcuts) subject.shortcuts = find_shortcuts(scenario);

  // A finding lists these keys first.
  Json document = {{"holdfast", 1},
                   {"name", report::valid_utf8(scenario.name)},
                   {"description", "Found by holdfast test"}};
  document.update(Json::parse(model::to_json(*located)));
  add_measured_settings(scenario.lock, document);
  if (!scenario.application) add_unchecked_copy(subject.scenario, document);
  keep_shared_keys(subject, std::move(document));
  return subject;
}

void make_names_unique(std::vector<Subject>& subjects) {
  std::multiset<std::string> stems{"index"}, titles;
  for (const Subject& subject : subjects) {
    stems.insert(subject.output_name);
    titles.insert(subject.scenario.name);
  }

  std::set<std::string> taken{"index"};
  for (const auto* names : {&stems, &titles}) {
    std::ranges::copy_if(*names, std::inserter(taken, taken.end()),
                         [&](const std::string& one) { return names->count(one) == 1; });
  }

  for (Subject& subject : subjects) {
    std::string& name = subject.output_name;
    if (stems.count(name) > 1) {
      std::filesystem::path path = model::path_in_checkout(subject.scenario.file);
      const std::string start =
          report::file_name(path.replace_extension().string(), kLongestOutputName);
      name = start;
      for (int number = 2; !taken.insert(name).second; ++number) {
        name = fmt::format("{}_{}", start, number);
      }
    }
    if (titles.count(subject.scenario.name) > 1) subject.scenario.name = name;
  }
}

}  // namespace holdfast::plan
