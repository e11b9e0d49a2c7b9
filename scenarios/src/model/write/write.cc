#include "scenarios/src/model/write/write.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "scenarios/src/model/distribution.h"
#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/model/fault_kinds.h"

namespace holdfast::model {
namespace {

// In this file, a null member stands for a key to omit. merge_patch() drops such members.
using Written = nlohmann::ordered_json;

Written without_nulls(const Written& members) {
  Written object = Written::object();
  object.merge_patch(members);
  return object;
}

// Returns null if `value` is the default.
template <class T>
Written unless_default(const T& value, const std::type_identity_t<T>& usual = {}) {
  return value == usual ? Written() : Written(value);
}

// Returns the name of an enumerator, or null if `value` is empty or the default.
template <class Enum, class T>
Written written_name(const EnumNames<Enum>& names, T value, std::type_identity_t<T> usual = {}) {
  return value == usual ? Written() : Written(names.word(*std::optional<Enum>(value)));
}

// Returns the distribution if there is one, else the duration, else null.
Written written_time(std::optional<Duration> duration, const RandomDuration& random = {}) {
  if (random) return Written::parse(random->json);
  return duration ? Written(duration_literal(*duration)) : Written();
}

Written unless_zero(Duration duration) {
  return duration == Duration::zero() ? Written() : written_time(duration);
}

// Returns the keys that are specific to each kind of fault.
struct FaultOptionWriter {
  const FaultSpec& fault;

  Written operator()(const OneOf<Reset, Flush, Cancel> auto&) const { return Written::object(); }
  Written operator()(const OneOf<Evict, MigrateSlot> auto& one) const { return {{"key", one.key}}; }
  Written operator()(const SlowFsync& fsync) const { return {{"by", written_time(fsync.by)}}; }
  Written operator()(const Pause& pause) const {
    return {{"thread", written_name(kThreadRoleNames, pause.thread)}};
  }
  Written operator()(const Crash& crash) const {
    return {{"power_loss", unless_default(crash.power_loss)},
            {"restart_after", written_time(crash.restart_after, fault.random_duration)},
            {"persistence", written_name(kPersistenceNames, crash.persistence)},
            {"orderly", unless_default(crash.orderly)}};
  }
  Written operator()(const Restart& restart) const {
    return {{"persistence", written_name(kPersistenceNames, restart.persistence)},
            {"replica_of", unless_default(restart.replica_of)},
            {"orderly", unless_default(restart.orderly)}};
  }
  Written operator()(const ClockChange& clock) const {
    if (clock.mode == ClockChange::Mode::step) return {{"step", written_time(clock.step)}};
    if (clock.mode == ClockChange::Mode::drift) return {{"rate_ppm", clock.rate_ppm}};
    if (clock.mode == ClockChange::Mode::freeze) return {{"freeze", true}};

    // slew_clock() rounded the duration down, so rounding up restores the exact amount.
    const std::int64_t rate = std::abs(clock.rate_ppm);
    const Duration amount =
        (fault.duration.value_or(Duration()) * rate + Duration(999'999)) / 1'000'000;
    return {{"slew", written_time(clock.rate_ppm < 0 ? -amount : amount)},
            {"rate_ppm", unless_default(rate, kDefaultSlewPpm)}};
  }
  Written operator()(const Partition& partition) const {
    return {{"mode", written_name(kPartitionModeNames, partition.mode)},
            {"direction", written_name(kDirectionNames, partition.direction)}};
  }
  Written operator()(const Delay& delay) const {
    return {{"by", written_time(delay.by)},
            {"direction", written_name(kDirectionNames, delay.direction)}};
  }
  Written operator()(const DropReply& drop) const {
    return {{"count", unless_default(drop.count, 1)}, {"reset", unless_default(drop.then_reset)}};
  }
  Written operator()(const Promote& promote) const {
    return {{"name_moves_after", written_time(promote.name_moves_after)},
            {"old_master_demoted_after", written_time(promote.old_master_demoted_after)},
            {"old_master_returns_after", written_time(promote.old_master_returns_after)},
            {"replicas_follow_after", written_time(promote.replicas_follow_after)}};
  }
  Written operator()(const ErrorReply& error) const {
    return {{"text", error.text},
            {"writes_only", unless_default(error.writes_only)},
            {"client", unless_default(fault.peer)}};
  }
  Written operator()(const Failover& failover) const {
    return {{"mode", unless_default(failover.mode)}, {"master", unless_default(failover.master)}};
  }
};

Written write_trigger(const Trigger& when) {
  Written on;
  if (when.on) {
    on = {{"client", when.on->client},
          {"point", kFailpointNames.word(when.on->point)},
          {"command", unless_default(when.on->command)},
          {"nth", unless_default(when.on->nth, 1)}};
  }
  return {{"at", written_time(when.at)},
          {"on", on},
          {"after", unless_zero(when.after)},
          {"probability", when.probability_ppm ? Written(*when.probability_ppm / 1e6) : Written()},
          {"within", unless_zero(when.within)},
          {"every", written_time({}, when.every)}};
}

// Writes the steps of one client.
struct StepWriter {
  std::size_t key_suffix = 0;  // The length of the suffix that "distinct_keys" added to lock keys.
  Step::OnFailure usual_on_failure = Step::OnFailure::stop;

  std::string lock_key(const std::string& key) const {
    return key.substr(0, key.size() - key_suffix);
  }

  // Returns the value of the key that names the step's kind.
  Written operand(const Step& step) const {
    using enum Step::Kind;
    if (step.kind == read || step.kind == write) return step.target;
    if (step.kind == work || step.kind == sleep) {
      return written_time(step.duration, step.random_duration);
    }
    if (step.kind == repeat) {
      return step.times == Step::kForever ? Written("forever") : Written(step.times);
    }
    if (step.keys.empty()) return lock_key(step.target);

    Written list;
    for (const std::string& key : step.keys) list.push_back(lock_key(key));
    return list;
  }

  Written write_steps(const std::vector<Step>& steps) {
    Written list = Written::array();
    for (const Step& step : steps) {
      Written one = {
          {keys::steps[static_cast<std::size_t>(step.kind)].keys.front(), operand(step)},
          {"wait", written_time(step.wait)},
          {"ttl", written_time(step.ttl)},
          {"on_failure", written_name(kOnFailureNames, step.on_failure, usual_on_failure)},
          {"retry", written_time(step.retry)},
          {"wait_per_call", written_time(step.wait_per_call)}};
      if (step.reads) one["mode"] = "read";
      if (step.throws) one["throws"] = true;
      if (step.unless_lost) one["unless_lost"] = true;
      if (step.value) one["value"] = Written::parse(*step.value);
      if (step.add) one["add"] = *step.add;
      if (step.if_above) one["if_above"] = *step.if_above;

      // An endless loop changes the default, as it does in the parser.
      if (step.times == Step::kForever) usual_on_failure = Step::OnFailure::skip;
      if (step.kind == Step::Kind::repeat) one["steps"] = write_steps(step.steps);
      list.push_back(without_nulls(one));
    }
    return list;
  }
};

// Returns the entry of "clients" that creates `client`, which must be the first of its group.
Written write_client(const Scenario& scenario, const ClientSpec& client, bool all_abort) {
  Written entry = without_nulls({{"abort_on_loss", unless_default(client.abort_on_loss, all_abort)},
                                 {"distinct_keys", unless_default(client.distinct_keys)}});
  if (!client.group.empty()) {
    entry["count"] = std::ranges::count(scenario.clients, client.group, &ClientSpec::group);
  }
  if (client.wall_offset != Duration::zero()) {
    entry["clock"]["offset"] = written_time(client.wall_offset);
  }
  if (client.clock_ppm != 0) entry["clock"]["rate_ppm"] = client.clock_ppm;
  if (!client.process.empty()) {
    entry["process"] = client.process;
  } else if (const auto& driver = client.driver) {
    entry["lock"] = {{"driver", driver->name}};
    if (!driver->command.empty()) entry["lock"]["driver"] = driver->command;
    if (driver->options != DriverSpec().options) {
      entry["lock"]["options"] = Written::parse(driver->options);
    }
    if (driver->watchdog) entry["lock"]["watchdog"] = *driver->watchdog;
  }

  // The keys of a group's first member end in ":1". A client without options is just its steps.
  entry["steps"] = StepWriter{client.distinct_keys > 0 ? 2U : 0U}.write_steps(client.steps);
  return entry.size() == 1 ? entry["steps"] : entry;
}

// Returns one entry of "faults".
Written write_fault(const FaultSpec& fault) {
  const FaultKind& kind = kind_of(fault);
  Written target = fault.group ? fault.group->target : fault.target;
  if (fault.on_leader) target = "leader";
  if (fault.is_split()) {
    target = std::get<Partition>(fault.effect).groups;
  } else if (kind.target == FaultTarget::link) {
    target = Written::array({target, fault.group ? fault.group->peer : fault.peer});
  }

  Written object = {{kind.name(), target}};
  object.merge_patch(std::visit(FaultOptionWriter{fault}, fault.effect));
  // The duration of a slew follows from its amount.
  if (fault.duration && !object.contains("slew")) {
    object["for"] = written_time(fault.duration, fault.random_duration);
  }
  object.merge_patch(write_trigger(fault.when));
  return object;
}

}  // namespace

Written write_workload(const Scenario& scenario) {
  const bool all_abort = std::ranges::all_of(scenario.clients, &ClientSpec::abort_on_loss);
  Written workload = without_nulls({{"abort_on_loss", unless_default(all_abort)}});
  for (const ClientSpec& client : scenario.clients) {
    if (client.program) continue;  // A trial changes programs only through its "load".
    Written& entry = workload["clients"][client.group.empty() ? client.name : client.group];
    if (entry.is_null()) entry = write_client(scenario, client, all_abort);
  }

  const Load load = scenario.application ? scenario.application->load : Load();
  if (load.burst > 0) workload["load"]["burst"] = load.burst;
  if (load.extra_copy) workload["load"]["extra_copy"] = true;

  workload["faults"] = Written::array();
  for (std::size_t i = 0; i < scenario.faults.size(); ++i) {
    workload["faults"].push_back(write_fault(scenario.faults[i]));
    // The next fault is the restart that the parser derives from this option.
    const auto* promote = scenario.faults[i].as<Promote>();
    if (promote != nullptr && promote->old_master_returns_after) ++i;
  }

  if (scenario.latency.p99 == kFastLatency) {
    workload["network"]["latency"] = {{"median", duration_literal(scenario.latency.median)},
                                      {"p99", duration_literal(kFastLatency)}};
  }
  workload["until"] = written_time(scenario.until);
  return workload;
}

std::string format_json(const Written& value, const std::string& indent) {
  if (!value.is_structured() || value.empty()) return value.dump();

  std::vector<std::string> parts;
  for (const auto& item : value.items()) {
    const std::string key = value.is_object() ? Written(item.key()).dump() + ": " : "";
    parts.push_back(key + format_json(item.value(), indent + "  "));
  }

  // Try one line, as in { "reset": ["A", "n1"] }. Otherwise, give each part its own line.
  const std::string_view brackets = value.is_object() ? "{}" : "[]";
  const char* gap = value.is_array() && value.front().is_primitive() ? "" : " ";
  std::string line =
      fmt::format("{0}{1}{2}{1}{3}", brackets[0], gap, fmt::join(parts, ", "), brackets[1]);
  if (indent.size() + line.size() <= 100) return line;
  return fmt::format("{0}\n{1}  {2}\n{1}{3}", brackets[0], indent,
                     fmt::join(parts, ",\n  " + indent), brackets[1]);
}

}  // namespace holdfast::model
