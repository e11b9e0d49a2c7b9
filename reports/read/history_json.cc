// Each k...Fields function lists the fields of one object, for both FieldReader and FieldWriter.
#include "reports/read/history_json.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <ostream>

#include "reports/check/vocabulary.h"
#include "reports/history/kind_names.h"
#include "reports/read/json_fields.h"

namespace holdfast::report {
namespace {

using history::History;
using history::Names;
using history::Nanos;
using Strings = std::vector<std::string>;

constexpr int kHistoryVersion = 1;
// Version 1 of the file format has its own words for history::Claim.
constexpr std::array kBeliefNames = {"not_checked", "ttl_from_send", "until_release",
                                     "ttl_from_reply", "handle"};

// Earlier releases wrote these fields. The reader ignores them.
constexpr std::array kRetiredFields = {"bounds_calls", "fault_count", "messages_until", "waits"};

constexpr auto kClaimFields = [](auto& io, auto& claims) {
  io.word("belief", claims.claim, kBeliefNames);
  io.word("waiting", claims.waiting, history::kWaitingNames);
  io.field("records_requests", claims.records_requests);
  io.field("records_crashes", claims.records_crashes);
  io.field("answers_held", claims.answers_held);
  io.field("cleans_up", claims.cleans_up);
  io.field("survives_clock_steps", claims.survives_clock_steps);
  io.field("delays_restarted", claims.delays_restarted);
  io.field("tolerated_drift_ppm", claims.tolerated_drift_ppm);
  io.field("signals_loss", claims.signals_loss);
  io.field("can_extend", claims.can_extend);
  io.field("can_fence", claims.can_fence);
  io.optional("keyless", claims.keyless);
  io.field("plain_keys", claims.plain_keys);
  io.field("stored_at", claims.stored_at);
  io.optional("inverts_watchdog", claims.inverts_watchdog);
};

constexpr auto kLockFields = [](auto& io, auto& lock) {
  io.name("lock", lock.resource, io.history.resources);
  io.names("nodes", lock.nodes, io.history.nodes);
  io.optional("quorum", lock.quorum, static_cast<std::uint32_t>(lock.nodes.size() / 2 + 1));
  io.duration("ttl", lock.ttl);
  io.duration("request_timeout", lock.request_timeout);
  io.duration("poll", lock.poll);
  io.optional("replicas", lock.replicas);
  io.duration("restart_delay", lock.restart_delay);
  io.duration("min_hold", lock.min_hold);
  io.optional("watchdog", lock.watchdog);
  io.names("guards", lock.guards, io.history.resources);
  io.optional("group", lock.group);
  io.optional("permits", lock.permits, std::uint32_t{1});
  io.optional("has_readers", lock.has_readers);
  io.optional("keys", lock.keys);
  io.optional("keys_needed", lock.keys_needed, std::uint32_t{1});
  io.require("lock");
};

constexpr auto kSetupFields = [](auto& io, auto& setup) {
  const History& history = io.history;
  io.field("scenario", setup.scenario);
  io.word("world", setup.world, history::kWorldNames);
  io.optional("server", setup.server);
  io.field("seed", setup.seed);
  io.field("until", setup.until);
  io.field("scale", setup.scale);
  io.duration("slack", setup.slack);
  io.objects("locks", setup.locks, [&](auto& inner, auto& lock) {
    kLockFields(inner, lock);
    inner.word("belief", setup.claims.claim, kBeliefNames);  // Version 0.2.0 has no "claims".
  });
  io.object("claims", setup.claims, kClaimFields);
  io.objects("nodes", setup.nodes, [&](auto& inner, auto& node) {
    inner.name("node", node.node, history.nodes);
    inner.name("replica_of", node.replica_of, history.nodes);
    inner.optional("guarded", node.guarded);
  });
  io.names("guarded", setup.guarded, history.resources);
  io.objects("workloads", setup.workloads, [&](auto& inner, auto& workload) {
    inner.name("resource", workload.resource, history.resources);
    inner.field("start", workload.start);
    inner.field("checked_by", workload.checks);
  });
  io.optional("low_latency", setup.low_latency);
  io.duration("slowest_round_trip", setup.slowest_round_trip);
  io.optional("replicas_lag", setup.replicas_lag);
  io.optional("checks_handover", setup.checks_handover);
  io.names("clients", setup.clients, history.actors);
  io.objects("callers", setup.callers, [&](auto& inner, auto& caller) {
    inner.name("client", caller.client, history.actors);
    inner.name("process", caller.process, history.actors);
  });
  io.objects("drivers", setup.drivers, [&](auto& inner, auto& driver) {
    inner.name("client", driver.client, history.actors);
    kClaimFields(inner, driver.claims);
    inner.field("description", driver.description);
  });
  io.optional("application", setup.application);
  io.field("unconditional", setup.fault_unconditional);
  io.object("evidence", setup.evidence, [](auto& inner, auto& evidence) {
    inner.field("server_keys", evidence.server_keys);
    inner.field("handle", evidence.handle);
    inner.field("resource", evidence.resource);
    inner.optional("key_gap", evidence.key_gap, history::Evidence().key_gap);
  });
  io.optional("excerpt_of", setup.excerpt_of);
  io.optional("summary", setup.summary);
};

constexpr auto kHeaderFields = [](auto& io, auto& history) {
  int version = kHistoryVersion;
  io.require("holdfast-history");
  io.field("holdfast-history", version);
  if (version != kHistoryVersion) {
    throw FormatError("the history has version {}; expected {}", version, kHistoryVersion);
  }
  io.table("actors", history.actors, UINT16_MAX);
  io.table("nodes", history.nodes, UINT16_MAX);
  io.table("resources", history.resources, UINT16_MAX);
  io.table("tokens", history.tokens, UINT32_MAX);
  io.table("faults", history.fault_text, UINT32_MAX);
  io.table("notes", history.notes, UINT32_MAX);
  io.object("setup", history.setup, kSetupFields);
  io.hex("fingerprint", history.fingerprint);
  io.field("kernel_events", history.kernel_events);
  io.objects("messages", history.messages, [&](auto& inner, auto& message) {
    inner.duration("sent", message.sent);
    inner.optional("arrived", message.arrived, Nanos{-1});
    inner.name("client", message.client, history.actors);
    inner.name("master", message.master, history.nodes);
    inner.name("node", message.node, history.nodes);
    inner.optional("reply", message.is_reply);
    inner.optional("overdue", message.overdue);
    inner.field("text", message.text);
    inner.optional("ran", message.ran, Nanos{-1});
    inner.optional("answered", message.answered, Nanos{-1});
    inner.optional("writes", message.writes);
    inner.optional("script", message.script);
    inner.optional("calls", message.calls);
    inner.optional("result", message.reply);
    inner.optional("failed", message.failed);
  });
};

constexpr auto kEventFields = [](auto& io, auto& event) {
  io.require("at");
  io.require("kind");
  io.field("at", event.at);
  io.optional("seq", event.seq, static_cast<std::uint32_t>(&event - io.history.events.data()));
  io.word("kind", event.kind, history::kKindNames);
  io.name("actor", event.actor, io.history.actors);
  io.name("node", event.node, io.history.nodes);
  io.name("resource", event.resource, io.history.resources);
  io.optional("grant", event.grant);
  io.name("token", event.token, io.history.tokens);
  io.optional("flag", event.raw_flag);
  io.optional("note", event.note);
  io.optional("a", event.raw_a);
  io.optional("b", event.raw_b);
  io.optional("c", event.raw_c);
};

struct FieldReader {
  const History& history;
  const Json& json;
  std::vector<std::string_view> known = {};

  void read(auto& value, auto fields) {
    if (!json.is_object()) throw FormatError("not a JSON object");
    known.reserve(json.size());
    fields(*this, value);
    for (auto it = json.begin(); it != json.end(); ++it) {
      if (std::ranges::count(known, it.key()) == 0 &&
          std::ranges::count(kRetiredFields, it.key()) == 0) {
        throw FormatError("unknown field \"{}\"", it.key());
      }
    }
  }
  // Returns true if the object has the field, and marks the field as known.
  bool take(const char* key) { return json.contains(key) && !known.emplace_back(key).empty(); }
  void require(const char* key) const { required_field(json, key); }
  void field(const char* key, auto& value) {
    if (take(key)) read_required(json, key, value);
  }
  template <typename Value>
  void optional(const char* key, Value& value, const Value& fallback = {}) {
    value = take(key) ? value_of<Value>(json[key], key) : fallback;
  }
  void duration(const char* key, Nanos& value) {
    constexpr Nanos kTenYears = 315'360'000'000'000'000;
    field(key, value);
    if (value < 0 || value > kTenYears) {
      throw FormatError("\"{}\" is not between 0 and ten years", key);
    }
  }
  void hex(const char* key, std::uint64_t& value) {
    const std::string text = take(key) ? value_of<std::string>(json[key], key) : "0";
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, 16);
    if (error != std::errc() || *end != 0) {
      throw FormatError("\"{}\" is not a hexadecimal number", key);
    }
  }
  template <typename Enum>
  void word(const char* key, Enum& value, const auto& words) {
    if (take(key)) value = enum_of<Enum>(value_of<std::string>(json[key], key), words, key);
  }
  template <typename Id>
  static void resolve(const char* key, const std::string& text, Id& id, const Names& all) {
    id = static_cast<Id>(all.find(text));
    if (id == 0) throw FormatError("\"{}\": the header does not list \"{}\"", key, text);
  }
  void name(const char* key, auto& id, const Names& all) {
    if (take(key)) resolve(key, value_of<std::string>(json[key], key), id, all);
  }
  Strings strings(const char* key, std::size_t limit) {
    Strings texts = take(key) ? value_of<Strings>(json[key], key) : Strings();
    if (texts.size() >= limit) throw FormatError("\"{}\" has too many names", key);
    return texts;
  }
  void names(const char* key, auto& ids, const Names& all) {
    for (const auto& text : strings(key, UINT16_MAX)) resolve(key, text, ids.emplace_back(), all);
  }
  void table(const char* key, Strings& all, std::size_t limit) {
    for (std::string& text : strings(key, limit)) all.push_back(std::move(text));
  }
  void table(const char* key, Names& all, std::size_t limit) {
    for (const std::string& text : strings(key, limit)) {
      if (const std::uint32_t next = all.size(); all.intern(text) != next) {
        throw FormatError("\"{}\" must contain unique, non-empty names", key);
      }
    }
  }
  void object(const char* key, auto& value, auto fields) {
    if (take(key)) FieldReader{history, json[key]}.read(value, fields);
  }
  void objects(const char* key, auto& values, auto fields) {
    if (!take(key)) return;
    for_each_object(json, key, [&](const Json& element) {
      FieldReader{history, element}.read(values.emplace_back(), fields);
    });
  }
};

struct FieldWriter {
  const History& history;
  nlohmann::ordered_json json = nlohmann::ordered_json::object();

  nlohmann::ordered_json write(const auto& value, auto fields) const {
    FieldWriter inner{history};
    fields(inner, value);
    return std::move(inner.json);
  }
  static void require(const char*) {}
  void field(const char* key, const auto& value) { json[key] = value; }
  template <typename Value>
  void optional(const char* key, const Value& value, const Value& fallback = {}) {
    if (value != fallback) json[key] = value;
  }
  void duration(const char* key, Nanos value) { optional(key, value); }
  void hex(const char* key, std::uint64_t value) { json[key] = fmt::format("{:016x}", value); }
  void word(const char* key, auto value, const auto& words) {
    json[key] = words.at(static_cast<std::size_t>(value));
  }
  void name(const char* key, std::uint32_t id, const Names& all) {
    if (id != 0 && id < all.size()) json[key] = all[id];
  }
  void names(const char* key, const auto& ids, const Names& all) {
    for (const std::uint32_t id : ids) json[key].push_back(all[id]);
  }
  void table(const char* key, const auto& all, std::size_t) {
    for (std::uint32_t id = 1; id < all.size(); ++id) json[key].push_back(all[id]);
  }
  void object(const char* key, const auto& value, auto fields) { json[key] = write(value, fields); }
  void objects(const char* key, const auto& values, auto fields) {
    for (const auto& value : values) json[key].push_back(write(value, fields));
  }
};

}  // namespace

void write_history(std::ostream& out, const History& history) {
  const auto write_line = [&](const auto& value, auto fields) {
    const auto json = FieldWriter{history}.write(value, fields);
    out << json.dump(-1, ' ', false, Json::error_handler_t::replace) << '\n';
  };
  write_line(history, kHeaderFields);
  for (const history::Event& event : history.events) write_line(event, kEventFields);
}

History read_history(LineReader& lines) {
  History history;
  FieldReader{history, lines.json()}.read(history, kHeaderFields);
  for (const std::string& name : std::set(history.setup.application)) {
    history.setup.application.emplace(check::current_name(name));
  }
  const std::string& check = history.setup.excerpt_of;
  if (!check.empty() && check::find_check(check) == check::kChecks) {
    throw FormatError("unknown check \"{}\"", check);
  }
  if (history.setup.locks.size() >= UINT16_MAX) throw FormatError("\"locks\" has too many entries");
  for (Nanos previous = 0; lines.next(); previous = history.events.back().at) {
    history::Event& event = history.events.emplace_back();
    FieldReader{history, lines.json()}.read(event, kEventFields);
    if (event.at < 0 || event.at > kLatestTime) {
      throw FormatError("\"at\" is not between 0 and 73 years");
    }
    if (event.at < previous) {
      throw FormatError("\"at\" is earlier than the previous event; sort events by time");
    }
    if (event.note >= history.notes.size()) {
      throw FormatError("\"note\": the header has no such note");
    }
  }
  if (history.events.empty()) throw FormatError("the history has no events");
  return history;
}

}  // namespace holdfast::report
