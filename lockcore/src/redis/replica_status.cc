#include "lockcore/src/redis/replica_status.h"

#include <string>

#include "lockcore/src/redis/info_text.h"

namespace holdfast {

namespace {

// A replica reports every second. This is the default of min-replicas-max-lag, beyond which Redis
// itself no longer counts one. It leaves a lease with the default TTL time for a renewal.
constexpr std::int64_t kSilentLagSeconds = 10;
// A replica that loads a full sync is online and keeps its lag low, but acknowledges nothing for as
// long as minutes. A new one looks the same for a second. Within this time, it either acknowledges
// or, if it is cut off, reaches the lag below.
constexpr Duration kLoadingIsCertainAfter = std::chrono::seconds(4);
constexpr std::int64_t kMissedLagSeconds = 3;

ReplicaStatus::State state_of(const std::vector<ListedReplica>& replicas, bool omits_loading) {
  auto found = ReplicaStatus::State::none;
  for (const ListedReplica& one : replicas) {
    const bool seems_to_load = one.lag < kMissedLagSeconds && one.offset == 0 && one.port != 0;
    if (!one.is_online || (seems_to_load && omits_loading)) continue;
    if (one.lag < kSilentLagSeconds) return ReplicaStatus::State::online;
    found = ReplicaStatus::State::silent;
  }
  return found;
}

}  // namespace

std::vector<ListedReplica> read_replicas(std::string_view replication) {
  std::vector<ListedReplica> replicas;
  while (const auto line = info_field(replication, "slave" + std::to_string(replicas.size()))) {
    replicas.push_back({info_part(*line, "ip"),
                        parse_number<std::uint16_t>(info_part(*line, "port")).value_or(0),
                        info_part(*line, "state") == "online",
                        parse_number<std::int64_t>(info_part(*line, "offset")).value_or(0),
                        parse_number<std::int64_t>(info_part(*line, "lag")).value_or(0)});
  }
  return replicas;
}

void ReplicaStatus::update(std::string_view replication, Instant sent, Instant now) {
  const std::vector<ListedReplica> replicas = read_replicas(replication);
  const std::int64_t offset = info_number(replication, "master_repl_offset").value_or(0);
  track_offsets(replicas, offset, sent);

  state_ = state_of(replicas, /*omits_loading=*/false);
  const State loaded = state_of(replicas, /*omits_loading=*/offset > 0);
  if (loaded == state_) {
    loading_since_.reset();
  } else if (!loading_since_) {
    loading_since_ = now;
  } else if (sent - *loading_since_ >= kLoadingIsCertainAfter) {
    state_ = loaded;
  }
}

// The reply has the master's offset, and the host, port and offset of each replica that is online.
void ReplicaStatus::update(const Reply& role, Instant sent) {
  if (role.elements.size() < 3) return;
  std::vector<ListedReplica> replicas;
  for (const Reply& one : role.elements[2].elements) {
    if (one.elements.size() < 3) continue;
    replicas.push_back({.port = parse_number<std::uint16_t>(one.elements[1].text).value_or(0),
                        .offset = parse_number<std::int64_t>(one.elements[2].text).value_or(0)});
  }
  track_offsets(replicas, role.elements[1].integer, sent);

  if (replicas.empty()) {
    state_ = State::none;
  } else if (state_ == State::none) {
    state_ = State::online;
  }
}

void ReplicaStatus::track_offsets(const std::vector<ListedReplica>& replicas,
                                  std::int64_t master_offset, Instant sent) {
  const auto is_heard = [](const ListedReplica& one) {
    return one.is_online && one.lag < kMissedLagSeconds;
  };
  const auto is_current = [&](const ListedReplica& one) {
    return is_heard(one) &&
           (one.port == 0 || one.offset >= std::min(awaited_offset_, master_offset));
  };
  const auto heard = static_cast<int>(std::ranges::count_if(replicas, is_heard));
  const auto current = static_cast<int>(std::ranges::count_if(replicas, is_current));
  listed_ = static_cast<int>(replicas.size());

  if (current < heard && sent < awaited_since_ + kStalledAfter) {
    responsive_ = std::clamp(responsive_, current, heard);
    return;
  }
  responsive_ = current;
  awaited_offset_ = master_offset;
  awaited_since_ = sent;
}

}  // namespace holdfast
