#include "lockcore/src/redis/master_facts.h"

#include <algorithm>

#include "lockcore/src/redis/info_text.h"
#include "lockcore/src/redis/servers.h"

namespace holdfast {

namespace {

// CONFIG SET can change the eviction policy. A lease with the default TTL is renewed this often.
constexpr Duration kInfoInterval = std::chrono::seconds(10);

}  // namespace

void MasterFacts::update(const InfoSections& info, Instant sent, Instant now) {
  // A replica grants nothing, and its successor has lost no lease.
  if (info_field(info.replication, "role").value_or("master") != "master") return;
  note_process(info.server, now);
  seen_at_ = std::max(seen_at_, sent);
  info_at_ = sent;
  replication_id_ = info_field(info.replication, "master_replid").value_or("");
  replicas.update(info.replication, sent, now);
  eviction_ = eviction_warning("the server", info.memory);
}

// Notices a new process by its run_id or, without one, by its uptime.
void MasterFacts::note_process(std::string_view server, Instant now) {
  const std::string_view run_id = info_field(server, "run_id").value_or("");
  const auto uptime = info_seconds(server, "uptime_in_seconds");
  const Instant started = uptime ? now - (*uptime - kUptimeError) : now;
  const bool is_first = seen_at_ == Instant::min();
  const bool is_younger = run_id.empty() && uptime && started > started_ + 2 * kUptimeError;
  const bool is_hidden = run_id.empty() && !uptime;
  if (!is_first && (is_hidden || (run_id == run_id_ && !is_younger))) return;

  earlier_restart_ = restarted_at();
  run_id_ = run_id;
  started_ = started;
  start = {.predecessor = {seen_at_, replication_id_, replicas.listed()}};
  replicas = {};
  replica_is_slow_until = {};
  if (is_first && !uptime) return;
  start.at = std::min(started, now);
  // A server that was already running beside the previous one is a promoted replica.
  start.is_harmless = started < seen_at_;
  start.is_restart = !is_first;
}

void MasterFacts::update(const Reply& role, Instant sent) {
  seen_at_ = std::max(seen_at_, sent);
  replicas.update(role, sent);
}

bool MasterFacts::needs_info(Instant now) const {
  return replicas.needs_info() || !eviction_.empty() || info_at_ <= now - kInfoInterval;
}

Instant MasterFacts::restarted_at() const noexcept {
  return start.is_restart && !start.is_harmless ? start.at : earlier_restart_;
}

}  // namespace holdfast
