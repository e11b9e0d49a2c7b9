#include "scenarios/src/model/read/parse.h"

#include <fmt/format.h>

#include <algorithm>
#include <climits>

#include "scenarios/src/model/distribution.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/user_text.h"
#include "scenarios/src/model/guarding_keys.h"
#include "scenarios/src/model/json/document.h"
#include "scenarios/src/model/json/errors.h"
#include "scenarios/src/model/json/fields.h"
#include "scenarios/src/model/read/check_size.h"
#include "scenarios/src/model/read/config_files.h"
#include "scenarios/src/model/read/lock_file.h"
#include "scenarios/src/model/read/read.h"
#include "scenarios/src/model/read/read_distribution.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::model {
namespace {

constexpr double kMinScale = 0.001;
constexpr double kMaxScale = 1000;
constexpr std::uint64_t kDriverSeeds = 100, kApplicationSeeds = 10;

// Reads "worlds". Without it, check_live() decides whether the scenario runs live.
void read_worlds(Fields& fields, Scenario& scenario) {
  const Value* value = fields.find("worlds");
  if (value == nullptr) return;

  scenario.lists_worlds = true;
  scenario.sim = scenario.live = false;
  const std::vector<std::string> worlds = strings_of(*value, "\"worlds\"", fields.errors());
  for (std::size_t i = 0; i < worlds.size(); ++i) {
    if (worlds[i] == "sim" && !scenario.sim) {
      scenario.sim = true;
    } else if (worlds[i] == "live" && !scenario.live) {
      scenario.live = true;
    } else {
      fields.errors().add(value->items[i].origin,
                          "unknown or duplicate world \"{}\"; expected \"sim\" or \"live\"",
                          worlds[i]);
    }
  }

  if (value->type == Value::Type::array && value->items.empty()) {
    fields.error("worlds", "\"worlds\" must name \"sim\", \"live\" or both");
  }
}

// Returns false if the backend is unknown or cannot run this kind of scenario.
bool read_backend(Fields& fields, Scenario& scenario, Worlds worlds) {
  fields.read("backend", scenario.backend);
  if (scenario.is_redis()) return true;
  if (!check_known(scenario.backend, {"redis", "etcd", "zookeeper", "postgresql"}, "backend",
                   fields.origin("backend"), fields.errors())) {
    return false;
  }

  if (scenario.sim || worlds != Worlds::as_written) {
    fields.error("backend", "{} cannot be simulated; {}use holdfast run --world live",
                 scenario.backend, scenario.sim ? "set \"worlds\": [\"live\"] and " : "");
  } else if (fields.has("lock") && fields.find("lock")->find("driver") == nullptr) {
    fields.error("lock", "a lock on " + scenario.backend + " requires the key \"driver\"");
  }
  return fields.errors().empty();
}

// Reads the scenario's top-level values. The version and "$schema" are only validated.
void read_head(Fields& fields, Scenario& scenario) {
  std::int64_t version = 1;
  std::string schema;
  fields.read("holdfast", version, 1, 1);
  fields.read("$schema", schema);

  scenario.name = stem(scenario.file);
  fields.read("name", scenario.name);
  fields.read("description", scenario.description);
  fields.read("source", scenario.source);
  fields.read("until", scenario.until, LowerBound::above_zero);
  fields.read("recorded_faults", scenario.has_recorded_faults);
  fields.read("min_checked", scenario.min_checked, 0, 1);
  fields.read("seeds", scenario.seeds, 1, 1'000'000);
  if (fields.has("live_scale")) {
    fields.read("live_scale", scenario.live_scale.emplace(1), kMinScale, kMaxScale);
  }
  read_worlds(fields, scenario);
  if (const Value* value = fields.find("finding")) read_finding(*value, scenario, fields.errors());
  if (const Value* value = fields.find("accept")) read_accept(*value, scenario, fields.errors());
}

// Reads a positive duration that must stay the same when the TTL changes, or reports an error.
std::optional<Duration> fixed_duration_of(const Value& value, std::string_view what,
                                          Errors& errors) {
  if (!value.text.ends_with("ttl")) return duration_of(value, what, LowerBound::above_zero, errors);
  errors.add(value.origin, "{} is {}, but it must not change with the TTL; write a time such as 2s",
             what, value.text);
  return std::nullopt;
}

void read_survives(const Value& rows, Scenario& scenario, Errors& errors) {
  if (rows.type != Value::Type::object) {
    errors.add(rows.origin, R"("survives" must be an object such as {{ "pause": "2s" }}, not {})",
               describe(rows));
    return;
  }
  for (const auto& [row, origin, value] : rows.members) {
    const std::string what = fmt::format(R"("{}" in "survives")", row);
    if (value.type == Value::Type::string) {
      scenario.survives.push_back({row, fixed_duration_of(value, what, errors), origin});
    } else if (value.type == Value::Type::boolean && value.boolean) {
      scenario.survives.push_back({row, std::nullopt, origin});
    } else if (value.type == Value::Type::integer && value.integer > 0 &&
               value.integer <= INT_MAX) {
      scenario.survives.push_back({row, std::nullopt, origin, static_cast<int>(value.integer)});
    } else {
      errors.add(value.origin,
                 R"({} must be true, a duration such as "2s" or a number of servers, not {})", what,
                 describe(value));
    }
  }
}

void read_max_blocked(Fields& fields, Scenario& scenario) {
  const Value* const rows = fields.find("max_blocked");
  if (rows == nullptr || rows->type != Value::Type::object) {
    fields.read("max_blocked", scenario.max_blocked, LowerBound::above_zero);
    return;
  }

  fields.reject_if(rows->members.empty(), "max_blocked",
                   R"(names no row; write a duration, or { "client crash": "20s" })");
  for (const auto& [row, origin, value] : rows->members) {
    const std::string what = fmt::format(R"("{}" in "max_blocked")", row);
    scenario.max_blocked_in_rows.push_back(
        {row, duration_of(value, what, LowerBound::above_zero, fields.errors()), origin});
  }
}

// Reads the length of the user's job, and what the file requires of the lock.
void read_requirements(Fields& fields, Scenario& scenario) {
  if (fields.has("app")) {
    for (const char* key : {"work", "survives", "max_blocked"}) {
      fields.reject(key, "does not apply to an application; remove it");
    }
    return;
  }

  if (const Value* value = fields.find("work")) {
    scenario.work = fixed_duration_of(*value, R"("work")", fields.errors());
    // Generated clients count in whole milliseconds.
    if (scenario.work && *scenario.work < std::chrono::milliseconds(1)) {
      fields.error("work", R"("work" must be 1ms or longer, not {})", value->text);
    }
  }
  if (const Value* value = fields.find("survives")) {
    read_survives(*value, scenario, fields.errors());
  }
  read_max_blocked(fields, scenario);
}

constexpr Duration kLongestDefault = std::chrono::hours(24);

// Returns the total work and sleep time of the steps, capped at one day.
Duration length(const std::vector<Step>& steps) {
  Duration all{};
  for (const Step& step : steps) {
    const Duration once = step.duration + length(step.steps);
    const bool too_long = once > kLongestDefault / step.times;
    all += too_long ? kLongestDefault : once * step.times;
    if (all > kLongestDefault) return kLongestDefault;
  }
  return all;
}

// Raises the default "until" to the combined duration of all steps and faults.
void extend_default_time_limit(Scenario& scenario) {
  Duration all = scenario.application ? scenario.until : Duration();
  for (const ClientSpec& client : scenario.clients) all += length(client.steps);
  for (const FaultSpec& fault : scenario.faults) {
    all += std::min(time_to_heal(fault), kLongestDefault);
  }
  scenario.until = std::max(scenario.until, all);
}

// Parses `json` as the default for a key that the file at `origin` omits. An error in that value
// names the file and the key.
Value default_value(std::string_view key, const std::string& json, const Origin& origin) {
  Errors none;
  return read_document(json, fmt::format("{} (default \"{}\")", origin.file, key), none).value();
}

// Adds the keys that a file may omit, except "clients", which depends on the parsed lock.
void add_default_keys(Value& document, Errors& errors) {
  const auto add = [&](const char* key, const std::string& json) {
    document.members.push_back({key, document.origin, default_value(key, json, document.origin)});
  };

  // The default clients and those of a suite write to a resource, which checks fencing tokens if
  // the lock issues them.
  const Value* const lock = document.find("lock");
  const bool has_lock = lock != nullptr;
  const bool is_application = document.find("app") != nullptr;
  if (has_lock && is_application) {
    errors.add(lock->origin, R"(an application brings its own lock; remove "lock")");
  }
  const bool needs_resource =
      document.find("clients") == nullptr || document.find("lock_file") != nullptr;
  if (!is_application && needs_resource && document.find("guarded") == nullptr) {
    const Value* const fencing = has_lock ? lock->find("fencing") : nullptr;
    add("guarded", fmt::format(R"({{ "data": {{ "fencing": {} }} }})",
                               fencing != nullptr && fencing->boolean));
  }

  const Value* const servers = document.find("servers");
  if (has_lock || servers == nullptr) return;
  if (!is_application) {
    errors.add(document.origin,
               R"("lock" is missing in a scenario file; "lock": {} selects the built-in lock)");
  }

  // A lock on several independent masters needs a quorum.
  const auto is_master = [](const Member& one) { return one.value.find("replica_of") == nullptr; };
  const bool is_redlock =
      std::ranges::count_if(servers->members, is_master) > 1 && document.find("cluster") == nullptr;
  add("lock", is_redlock ? R"({ "algorithm": "redlock" })" : "{}");
}

// Adds two more workers than the lock admits. They start at once and take the lock twice each.
void add_default_clients(const Fields& fields, bool abort_on_loss, Scenario& scenario,
                         Errors& errors) {
  const LockSpec& lock = scenario.lock;
  // By default, a hold ends well within the lease. A wait outlasts a dead holder's key, a default
  // failover, and the four jobs of the two extra workers.
  const Duration work = scenario.work.value_or(lock.options.ttl / 4);
  const Duration jobs = 4 * scenario.work.value_or(Duration());
  const Duration wait =
      std::min(3 * lock.options.ttl + std::chrono::minutes(1) + jobs, kMaxDuration);
  const bool has_wait = fields.find("lock")->find("wait") != nullptr;
  std::string read, write;
  if (!scenario.guarded.empty()) {
    const GuardedSpec& resource = scenario.guarded.front();
    if (rests_on_read(resource.protection)) {
      read = fmt::format(R"({{ "read": "{}" }},)", resource.name);
    }
    write = fmt::format(R"({{ "write": "{}" }},)", resource.name);
  }

  const std::string json = fmt::format(
      R"({{ "worker": {{ "count": {0}, "steps": [ {{ "repeat": 2, "steps": [
        {{ "acquire": "job", "wait": "{1}", "on_failure": "skip" }}, {4} {{ "work": "{2}" }}, {3}
        {{ "release": "job" }}, {{ "sleep": "{2}" }} ] }} ] }} }})",
      lock.permits + 2, duration_literal(has_wait ? lock.options.wait : wait),
      duration_literal(work), write, read);
  read_clients(default_value("clients", json, fields.value().origin), abort_on_loss, scenario,
               errors);
  scenario.has_default_clients = true;
  if (!fields.has("until")) {
    scenario.until = std::max(scenario.until, std::min(2 * wait, kMaxDuration));
  }
}

// Reads the sections in an order in which each refers only to earlier ones.
void read_sections(Fields& fields, Scenario& scenario, Errors& errors) {
  bool abort_on_loss = false;
  fields.read("abort_on_loss", abort_on_loss);
  if (const Value* value = fields.find("servers")) read_servers(*value, scenario, errors);
  if (const Value* value = fields.find("cluster")) read_cluster(*value, scenario, errors);
  if (fields.has("servers")) read_cluster_config(fields, scenario);
  if (const Value* value = fields.find("network")) read_network(*value, scenario, errors);
  if (const Value* value = fields.find("guarded")) read_guarded(*value, scenario, errors);
  if (const Value* value = fields.find("lock")) read_lock(*value, scenario, errors);
  const ServerSpec* const without_wait = server_without(scenario, "wait");
  if (without_wait != nullptr && scenario.lock.options.replicas > 0) {
    errors.add(scenario.lock.origin,
               R"("replicas" needs the command WAIT, which {} has disabled; enable it there)",
               without_wait->name);
  }
  if (fields.has("app")) {
    read_application(fields, scenario);
  } else if (fields.has("services")) {
    fields.error("services", R"("services" requires the key "app" in place of "lock")");
  } else if (const Value* value = fields.find("clients")) {
    read_clients(*value, abort_on_loss, scenario, errors);
  } else if (fields.has("lock")) {
    if (!errors.empty()) return;  // The clients would be built from invalid values.
    add_default_clients(fields, abort_on_loss, scenario, errors);
  }
  read_load(fields, scenario);

  // Triggers are checked against the time limit, and the faults may then extend it again.
  if (!fields.has("until")) extend_default_time_limit(scenario);
  if (const Value* value = fields.find("faults")) read_faults(*value, scenario, errors);
  if (!fields.has("until")) extend_default_time_limit(scenario);
  for (const Step* step : all_steps(scenario)) {
    if (step->times != Step::kForever || fields.has("until")) continue;
    errors.add(step->origin,
               "\"repeat\": \"forever\" needs a time limit; set \"until\" in the scenario");
  }

  if (const Value* value = fields.find("requires")) read_requires(*value, scenario, errors);
  if (const Value* value = fields.find("negative_controls")) {
    read_negative_controls(*value, scenario, errors);
  }
  if (const Value* value = fields.find("expect")) read_expect(*value, scenario, errors);
  if (errors.empty()) check_modes(scenario, errors);
  if (errors.empty()) check_driver_features(scenario, errors);
}

// Follows the rule of ClientProgram: a job forgets what the client has read in an earlier one.
bool writes_blindly(const Scenario& scenario, const ClientSpec& client,
                    const GuardedSpec& resource) {
  enum class Read : std::uint8_t { none, fresh, of_ended_job };
  Read known = Read::none;
  bool is_blind = false;
  std::vector<std::string> held;
  follow_held_keys(client.steps, scenario.lock.reentrant, held, [&](const Step& step) {
    using enum Step::Kind;
    if ((step.kind == release || step.kind == release_all) && known == Read::fresh) {
      known = Read::of_ended_job;
    }
    if (!acquired_keys(step).empty() && held.empty() && known == Read::of_ended_job) {
      known = Read::none;
    }
    if (step.target != resource.name) return;

    if (step.kind == read) known = Read::fresh;
    if (step.kind != write || step.if_above) return;
    // A fresh read does not keep a task from running again, unless its write asks what it has seen.
    is_blind |= resource.is_task() || (known == Read::none && !step.add);
  });
  return is_blind;
}

void infer_use_of_resources(Scenario& scenario) {
  for (GuardedSpec& guarded : scenario.guarded) {
    guarded.guarded_by = guarding_keys(scenario, guarded.name);
    guarded.has_blind_writes = std::ranges::any_of(scenario.clients, [&](const ClientSpec& one) {
      return writes_blindly(scenario, one, guarded);
    });
    guarded.repeats_task = guarded.is_task() && guarded.has_blind_writes;
  }
}

void clear_workload(Scenario& scenario) {
  if (!scenario.application) scenario.clients.clear();
  scenario.has_default_clients = false;
  scenario.faults.clear();
  scenario.text.clear();
  scenario.warnings.clear();
  if (!scenario.application) scenario.until = Scenario().until;
}

// Returns the longest of the time limit, the steps and the faults.
Duration longest_duration(const Scenario& scenario) {
  Duration longest = scenario.until;
  for (const Step* step : all_steps(scenario)) longest = std::max(longest, step->duration);
  for (const FaultSpec& fault : scenario.faults) longest = std::max(longest, time_to_heal(fault));
  return longest;
}

}  // namespace

ParseResult parse_file(const std::string& path, const std::map<std::string, std::string>& set,
                       Worlds worlds) {
  Errors errors;
  const auto text = read_user_text(path, errors);
  if (!text) return errors.sorted();
  return parse_text(*text, path, set, worlds);
}

ParseResult parse_text(std::string_view text, const std::string& file,
                       const std::map<std::string, std::string>& set, Worlds worlds) {
  Errors errors;
  auto document = read_document(text, file, errors);
  if (!document) return errors.sorted();

  if (document->type == Value::Type::object && document->find("holdfast-protocol") != nullptr) {
    errors.add(document->origin,
               "this is a protocol file, not a scenario; to use it, set \"protocol\" in a "
               "scenario's \"lock\"");
    return errors.sorted();
  }

  Scenario scenario;
  scenario.file = file;
  scenario.text = text;
  scenario.overrides = set;
  if (!include_lock_file(*document, scenario, errors)) return errors.sorted();
  auto overrides = set;
  overrides.erase(kLockFilePointer);
  const std::size_t earlier_errors = errors.size();
  include_config_files(overrides, *document, scenario, errors);
  include_sample_files(*document, scenario, errors);
  check_size(*document, errors);
  if (errors.size() > earlier_errors) return errors.sorted();

  if (document->type == Value::Type::object) add_default_keys(*document, errors);
  if (const Value* lock = document->find("lock");
      lock != nullptr && document->find("app") == nullptr) {
    document->set_ttl(ttl_of(*lock, scenario));
  }

  // Checks across sections assume valid sections, so they run only while there are no errors.
  Fields fields(*document, keys::scenario, errors);
  if (fields.is_object()) {
    read_head(fields, scenario);
    read_requirements(fields, scenario);
    if (!read_backend(fields, scenario, worlds)) return errors.sorted();
    read_sections(fields, scenario, errors);
    if (uses_drivers(scenario) && !fields.has("seeds")) {
      scenario.seeds = scenario.application ? kApplicationSeeds : kDriverSeeds;
    }
    if (errors.empty()) check_backend(*document, scenario, errors);
    if (errors.empty()) check_cluster(scenario, errors);
    if (worlds != Worlds::as_written) {
      scenario.live = false;
    } else if (errors.empty()) {
      check_live(*document, scenario, errors);
    }
  }
  if (!errors.empty()) return errors.sorted();
  infer_use_of_resources(scenario);
  std::ranges::move(warnings_of(scenario), std::back_inserter(scenario.warnings));
  return scenario;
}

std::map<std::string, std::string> all_overrides(const Scenario& scenario) {
  auto all = scenario.overrides;
  const LockSpec& lock = scenario.lock;
  if (lock.ttl_source == SettingSource::measured) {
    all["/lock/ttl"] = '"' + duration_literal(lock.options.ttl) + '"';
  }
  if (lock.watchdog_source == SettingSource::measured && lock.options.watchdog) {
    all["/lock/watchdog"] = "true";
  }
  if (lock.retry_source == SettingSource::measured) {
    all["/lock/retry"] = '"' + duration_literal(lock.options.retry) + '"';
  }
  return all;
}

ParseResult parse_workload(Scenario base, std::string_view text) {
  static const ObjectKeys workload{
      "", "a workload", {"abort_on_loss", "clients", "faults", "network", "until"}, {"clients"}};
  static const ObjectKeys only_faults{
      "", "a workload", {"faults", "network", "until", "load"}, {"until"}};
  Errors errors;
  auto document = read_document(text, base.file, errors);
  if (!document) return errors.sorted();
  document->set_ttl(base.lock.options.ttl);
  clear_workload(base);
  Fields fields(*document, base.application ? only_faults : workload, errors);
  fields.read("until", base.until, LowerBound::above_zero);
  read_sections(fields, base, errors);
  if (!errors.empty()) return errors.sorted();
  infer_use_of_resources(base);
  return base;
}

std::optional<Scenario> with_workload(Scenario base, std::vector<ClientSpec> clients,
                                      std::vector<FaultSpec> faults, Duration until) {
  clear_workload(base);
  base.clients = std::move(clients);
  base.until = until;
  for (const ClientSpec& client : base.clients) {
    if (find_server(base, client.name) != nullptr || is_sentinel(base, client.name)) return {};
  }

  Errors errors;
  add_faults(std::move(faults), base, errors);
  if (!errors.empty() || longest_duration(base) > kMaxDuration) return {};
  infer_use_of_resources(base);
  return base;
}

}  // namespace holdfast::model
