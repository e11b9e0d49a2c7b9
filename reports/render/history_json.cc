// Each k...Fields function lists the fields of one object for FieldWriter.
#include "reports/render/history_json.h"

#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>
#include <ostream>

#include "reports/history/kind_names.h"
#include "reports/render/masked_json.h"

namespace holdfast::report {
namespace {

using history::History;
using history::Names;
using history::Nanos;

constexpr int kHistoryVersion = 1;
// Version 1 of the file format has its own words for history::Claim.
constexpr std::array kBeliefNames = {"not_checked", "ttl_from_send", "until_release",
                                     "ttl_from_reply", "handle"};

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
  io.optional("ttl", lock.ttl);
  io.optional("request_timeout", lock.request_timeout);
  io.optional("poll", lock.poll);
  io.optional("replicas", lock.replicas);
  io.optional("restart_delay", lock.restart_delay);
  io.optional("min_hold", lock.min_hold);
  io.optional("watchdog", lock.watchdog);
  io.names("guards", lock.guards, io.history.resources);
  io.optional("group", lock.group);
  io.optional("permits", lock.permits, std::uint32_t{1});
  io.optional("has_readers", lock.has_readers);
  io.optional("keys", lock.keys);
  io.optional("keys_needed", lock.keys_needed, std::uint32_t{1});
};

constexpr auto kSetupFields = [](auto& io, auto& setup) {
  const History& history = io.history;
  io.field("scenario", setup.scenario);
  io.word("world", setup.world, history::kWorldNames);
  io.optional("server", setup.server);
  io.field("seed", setup.seed);
  io.field("until", setup.until);
  io.field("scale", setup.scale);
  io.optional("slack", setup.slack);
  io.objects("locks", setup.locks, kLockFields);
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
  io.optional("slowest_round_trip", setup.slowest_round_trip);
  io.optional("replicas_lag", setup.replicas_lag);
  io.optional("needs_all_servers", setup.needs_all_servers);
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
};

constexpr auto kHeaderFields = [](auto& io, auto& history) {
  io.field("holdfast-history", kHistoryVersion);
  io.table("actors", history.actors);
  io.table("nodes", history.nodes);
  io.table("resources", history.resources);
  io.table("tokens", history.tokens);
  io.table("faults", history.fault_text);
  io.table("notes", history.notes);
  io.object("setup", history.setup, kSetupFields);
  io.hex("fingerprint", history.fingerprint);
  io.field("kernel_events", history.kernel_events);
  io.objects("messages", history.messages, [&](auto& inner, auto& message) {
    inner.optional("sent", message.sent);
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
    if (message.client == 0 || message.is_reply) return;
    inner.name("caller", message.sender.caller, history.actors);
    inner.word("sent_by", message.sender.work, history::kSentByNames);
    inner.objects("changes", message.changes, [&](auto& keys, auto& change) {
      keys.field("key", change.key);
      keys.field("existed", change.existed);
      keys.field("exists", change.exists);
      keys.name("old_writer", change.old_writer, history.actors);
      keys.name("writer", change.writer, history.actors);
      keys.optional("deadline", change.deadline, history::kNoTtl);
    });
  });
};

constexpr auto kEventFields = [](auto& io, auto& event) {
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
  io.optional("command", event.command);
};

struct FieldWriter {
  const History& history;
  nlohmann::ordered_json json = nlohmann::ordered_json::object();

  nlohmann::ordered_json write(const auto& value, auto fields) const {
    FieldWriter inner{history};
    fields(inner, value);
    return std::move(inner.json);
  }
  void field(const char* key, const auto& value) { json[key] = value; }
  template <typename Value>
  void optional(const char* key, const Value& value, const Value& fallback = {}) {
    if (value != fallback) json[key] = value;
  }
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
  void table(const char* key, const auto& all) {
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
    out << report_text(json) << '\n';
  };
  write_line(history, kHeaderFields);
  for (const history::Event& event : history.events) write_line(event, kEventFields);
}

}  // namespace holdfast::report
