#include <algorithm>
#include <charconv>
#include <istream>

#include "reports/history/kind_names.h"
#include "reports/read/history_format.h"
#include "reports/read/history_json.h"
#include "reports/read/json_fields.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::History;
using history::LockSetup;
using history::Names;
using history::Setup;

void read_table(const Json& header, const char* key, std::size_t limit, Names& names) {
  for (const Json& one : array_field(header, key)) {
    const std::uint32_t before = names.size();
    if (!one.is_string() || names.intern(one.get_ref<const std::string&>()) < before) {
      throw FormatError("\"" + std::string(key) + "\" must contain unique, non-empty names");
    }
    if (names.size() > limit) throw FormatError("\"" + std::string(key) + "\" has too many names");
  }
}

void read_texts(const Json& header, const char* key, std::vector<std::string>& texts) {
  for (const Json& one : array_field(header, key)) {
    if (!one.is_string())
      throw FormatError("\"" + std::string(key) + "\" is not an array of strings");
    texts.push_back(one.get<std::string>());
  }
}

// Times are limited to 73 years and durations to 10 years, so that their sums cannot overflow.
constexpr history::Nanos kLatest = std::int64_t{1} << 61;
constexpr history::Nanos kLongest = 315'360'000'000'000'000;

void read_duration(const Json& json, const char* key, history::Nanos& to) {
  read_field(json, key, to);
  if (to < 0 || to > kLongest) {
    throw FormatError("\"" + std::string(key) + "\" is not between 0 and ten years");
  }
}

history::Belief read_belief(const Json& json) {
  std::string belief(kBeliefNames[0]);
  read_field(json, "belief", belief);
  const auto word = std::find(kBeliefNames.begin(), kBeliefNames.end(), belief);
  if (word == kBeliefNames.end()) throw FormatError("unknown belief \"" + belief + "\"");
  return static_cast<history::Belief>(word - kBeliefNames.begin());
}

LockSetup read_lock(const Json& json, const History& history) {
  expect_only(json, {"lock", "nodes", "quorum", "ttl", "request_timeout", "poll", "replicas",
                     "restart_delay", "min_hold", "watchdog", "belief", "guards", "group"});
  LockSetup lock;
  read_name(json, "lock", history.resources, lock.resource);
  read_names(json, "nodes", history.nodes, lock.nodes);
  lock.quorum = static_cast<std::uint32_t>(lock.nodes.size() / 2 + 1);
  read_field(json, "quorum", lock.quorum);
  read_duration(json, "ttl", lock.ttl);
  read_duration(json, "request_timeout", lock.request_timeout);
  read_duration(json, "poll", lock.poll);
  read_field(json, "replicas", lock.replicas);
  read_duration(json, "restart_delay", lock.restart_delay);
  read_duration(json, "min_hold", lock.min_hold);
  read_field(json, "watchdog", lock.watchdog);
  read_names(json, "guards", history.resources, lock.guards);
  read_field(json, "group", lock.group);
  lock.belief = read_belief(json);
  if (lock.resource == 0) throw FormatError("a lock is missing its name field \"lock\"");
  return lock;
}

void read_nodes(const Json& json, History& history) {
  for (const Json& one : array_field(json, "nodes")) {
    expect_only(one, {"node", "replica_of", "guarded"});
    history::NodeSetup node;
    read_name(one, "node", history.nodes, node.node);
    read_name(one, "replica_of", history.nodes, node.replica_of);
    read_field(one, "guarded", node.guarded);
    history.setup.nodes.push_back(node);
  }
}

void read_workloads(const Json& json, History& history) {
  for (const Json& one : array_field(json, "workloads")) {
    expect_only(one, {"resource", "start", "checked_by"});
    history::Workload workload;
    read_name(one, "resource", history.resources, workload.resource);
    read_field(one, "start", workload.start);
    for (const Json& name : array_field(one, "checked_by")) {
      if (!name.is_string()) throw FormatError("\"checked_by\" must be a list of invariant names");
      workload.invariants.insert(name.get<std::string>());
    }
    history.setup.workloads.push_back(workload);
  }
}

void read_setup(const Json& json, History& history) {
  expect_only(json, {"scenario", "world", "server", "seed", "until", "scale", "slack", "locks",
                     "nodes", "guarded", "workloads", "low_latency", "replicas_lag", "clients",
                     "fault_count", "unconditional", "drivers", "evidence"});
  Setup& setup = history.setup;
  read_field(json, "scenario", setup.scenario);
  read_field(json, "world", setup.world);
  read_field(json, "server", setup.server);
  read_field(json, "seed", setup.seed);
  read_field(json, "until", setup.until);
  read_field(json, "scale", setup.scale);
  read_duration(json, "slack", setup.slack);
  for (const Json& lock : array_field(json, "locks")) {
    setup.locks.push_back(read_lock(lock, history));
  }
  read_nodes(json, history);
  read_names(json, "guarded", history.resources, setup.guarded);
  read_workloads(json, history);
  read_field(json, "low_latency", setup.low_latency);
  read_field(json, "replicas_lag", setup.replicas_lag);
  read_names(json, "clients", history.actors, setup.clients);
  for (const Json& one : array_field(json, "drivers")) {
    expect_only(one, {"client", "belief", "stored_at", "description"});
    history::DriverSetup& driver = setup.drivers.emplace_back();
    read_name(one, "client", history.actors, driver.client);
    driver.belief = read_belief(one);
    read_field(one, "stored_at", driver.stored_at);
    read_field(one, "description", driver.description);
  }
  read_field(json, "fault_count", setup.fault_count);
  for (const Json& one : array_field(json, "unconditional")) {
    if (!one.is_boolean()) throw FormatError("\"unconditional\" is not an array of booleans");
    setup.fault_unconditional.push_back(one.get<bool>());
  }
  if (const Json* evidence = find_field(json, "evidence")) {
    expect_only(*evidence, {"server_keys", "key_gap", "handle", "resource"});
    read_field(*evidence, "key_gap", setup.evidence.key_gap);
    read_field(*evidence, "server_keys", setup.evidence.server_keys);
    read_field(*evidence, "handle", setup.evidence.handle);
    read_field(*evidence, "resource", setup.evidence.resource);
  }
}

void read_header(const Json& json, History& history) {
  expect_only(json, {"holdfast-history", "setup", "actors", "nodes", "resources", "tokens",
                     "faults", "notes", "fingerprint", "kernel_events"});
  int version = 0;
  read_field(json, "holdfast-history", version);
  if (version != kHistoryVersion) {
    throw FormatError("not a history of version " + std::to_string(kHistoryVersion) +
                      ": the first line must set \"holdfast-history\"");
  }
  constexpr std::size_t kIds = 0xFFFF;
  read_table(json, "actors", kIds, history.actors);
  read_table(json, "nodes", kIds, history.nodes);
  read_table(json, "resources", kIds, history.resources);
  read_table(json, "tokens", 0xFFFF'FFFE, history.tokens);
  read_texts(json, "faults", history.fault_text);
  read_texts(json, "notes", history.notes);
  std::string print;
  read_field(json, "fingerprint", print);
  const auto end = print.data() + print.size();
  const auto parsed = std::from_chars(print.data(), end, history.fingerprint, 16);
  if (!print.empty() && (parsed.ec != std::errc() || parsed.ptr != end)) {
    throw FormatError("\"fingerprint\" is not a hexadecimal number");
  }
  read_field(json, "kernel_events", history.kernel_events);
  if (const Json* setup = find_field(json, "setup")) read_setup(*setup, history);
}

Event read_event(const Json& json, const History& history) {
  expect_only(json, {"at", "seq", "kind", "actor", "node", "resource", "grant", "token", "flag",
                     "note", "a", "b"});
  Event event;
  event.seq = static_cast<std::uint32_t>(history.events.size());
  if (find_field(json, "at") == nullptr)
    throw FormatError("the event is missing its time field \"at\"");
  read_field(json, "at", event.at);
  if (event.at < 0 || event.at > kLatest) throw FormatError("\"at\" is not between 0 and 73 years");
  read_field(json, "seq", event.seq);
  std::string kind;
  read_field(json, "kind", kind);
  event.kind = history::find_kind(kind);
  if (event.kind == history::Kind::none) throw FormatError("unknown kind \"" + kind + "\"");
  read_name(json, "actor", history.actors, event.actor);
  read_name(json, "node", history.nodes, event.node);
  read_name(json, "resource", history.resources, event.resource);
  read_name(json, "token", history.tokens, event.token);
  read_field(json, "grant", event.grant);
  read_field(json, "flag", event.raw_flag);
  read_field(json, "note", event.note);
  read_field(json, "a", event.raw_a);
  read_field(json, "b", event.raw_b);
  if (event.note >= history.notes.size())
    throw FormatError("\"note\": the header has no such note");
  if (!history.events.empty() && event.at < history.events.back().at) {
    throw FormatError("\"at\" is earlier than the previous event; sort events by time");
  }
  return event;
}

}  // namespace

std::variant<History, HistoryError> read_history(std::istream& in) {
  History history;
  std::string line;
  std::size_t number = 0;
  try {
    while (std::getline(in, line)) {
      ++number;
      if (line.find_first_not_of(" \t\r") == std::string::npos) continue;
      const Json json = Json::parse(line, nullptr, false);
      if (json.is_discarded()) throw FormatError("invalid JSON");
      if (number == 1) {
        read_header(json, history);
      } else {
        history.events.push_back(read_event(json, history));
      }
    }
  } catch (const FormatError& bad) {
    return HistoryError{number, bad.what()};
  }
  if (in.bad()) return HistoryError{number + 1, "cannot be read"};
  if (number == 0) return HistoryError{1, "the file is empty; expected a header line"};
  return history;
}

}  // namespace holdfast::report
