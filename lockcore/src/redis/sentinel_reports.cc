#include "lockcore/src/redis/sentinel_reports.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "lockcore/src/redis/info_text.h"
#include "lockcore/src/redis/servers.h"

namespace holdfast {

namespace {

// Returns a field of the description of a master, a replica or a Sentinel, or "".
std::string_view field_of(const Reply& fields, std::string_view name) {
  for (std::size_t at = 0; at + 1 < fields.elements.size(); at += 2) {
    if (fields.elements[at].text == name) return fields.elements[at + 1].text;
  }
  return {};
}

// Reads a field in milliseconds. The limit of a century prevents an overflow.
std::optional<Duration> duration_of(const Reply& fields, std::string_view name) {
  const auto count = parse_number<std::uint64_t>(field_of(fields, name));
  if (!count || *count > 100ULL * 365 * 24 * 3'600'000) return std::nullopt;
  return std::chrono::milliseconds(*count);
}

bool has_flag(const Reply& fields, std::string_view flag) {
  return field_of(fields, "flags").find(flag) != std::string_view::npos;
}

}  // namespace

bool SentinelReport::names(const Endpoint& server) const { return same_server(master, server); }

bool SentinelReport::agrees_with(const SentinelReport& other) const {
  return epoch == other.epoch && names(other.master);
}

bool SentinelReport::lists(std::string_view other_id) const {
  return id == other_id || (peers && std::ranges::count(*peers, other_id, &SentinelPeer::id) > 0);
}

std::optional<Endpoint> read_master_address(const Reply& address, const Endpoint& origin) {
  if (address.elements.size() != 2 || address.elements[0].text.empty()) return std::nullopt;
  const auto port = parse_number<std::uint16_t>(address.elements[1].text);
  if (!port) return std::nullopt;
  return discovered_endpoint(origin, address.elements[0].text, *port);
}

void read_master_state(const Reply& fields, const Reply& replicas, Instant asked, Instant now,
                       SentinelReport& report) {
  report.epoch = parse_number<std::uint64_t>(field_of(fields, "config-epoch")).value_or(0);
  if (const auto others = parse_number<std::uint16_t>(field_of(fields, "num-other-sentinels"))) {
    report.group_size = *others + 1U;
  }
  report.quorum = parse_number<std::uint16_t>(field_of(fields, "quorum")).value_or(1);
  report.replicas = parse_number<std::uint16_t>(field_of(fields, "num-slaves")).value_or(0);

  // From these two states on, the Sentinel reports the new address, but describes the old master.
  const std::string_view state = field_of(fields, "failover-state");
  if (state == "reconf_slaves" || state == "update_config") return;
  report.is_failing_over = has_flag(fields, "failover_in_progress");
  report.reaches_master = !has_flag(fields, "s_down") && !has_flag(fields, "disconnected");
  report.master_run_id = field_of(fields, "runid");
  const auto silence = duration_of(fields, "last-ok-ping-reply");
  const auto down_after = duration_of(fields, "down-after-milliseconds");
  if (silence && down_after && report.reaches_master && !report.is_failing_over) {
    report.trusts_master_until = asked - *silence + *down_after;
  }

  const auto is_down = [](const Reply& replica) { return has_flag(replica, "s_down"); };
  report.are_replicas_down =
      !replicas.elements.empty() && std::ranges::all_of(replicas.elements, is_down);
  for (const Reply& replica : replicas.elements) {
    const auto age = duration_of(replica, "role-reported-time");
    if (age) report.has_replica_since = std::min(report.has_replica_since, now - *age);
  }
}

std::vector<SentinelPeer> read_peers(const Reply& list, const Endpoint& origin) {
  std::vector<SentinelPeer> peers;
  for (const Reply& peer : list.elements) {
    const auto port = parse_number<std::uint16_t>(field_of(peer, "port")).value_or(0);
    const std::string host(field_of(peer, "ip"));
    if (port == 0 || host.empty()) continue;
    peers.push_back({discovered_endpoint(origin, host, port), std::string(field_of(peer, "runid")),
                     has_flag(peer, "s_down")});
  }
  return peers;
}

bool SentinelReports::add(const SentinelReport& report) {
  if (std::ranges::count(all_, report.id, &SentinelReport::id) > 0) return false;
  all_.push_back(report);
  return true;
}

std::size_t SentinelReports::votes_for(const SentinelReport& report) const {
  const auto agrees = [&](const SentinelReport& other) { return other.agrees_with(report); };
  return static_cast<std::size_t>(std::ranges::count_if(all_, agrees));
}

bool SentinelReports::any_names(const Endpoint& master) const {
  return std::ranges::any_of(all_, [&](const SentinelReport& one) { return one.names(master); });
}

std::size_t SentinelReports::majority_for(const Endpoint& master) const {
  std::vector<std::size_t> sizes;
  for (const SentinelReport& report : all_) {
    if (report.names(master)) sizes.push_back(report.group_size);
  }
  std::ranges::sort(sizes);
  return std::max(listed_, sizes.empty() ? 0 : sizes[sizes.size() / 2]) / 2 + 1;
}

Instant SentinelReports::earliest_failover(const Endpoint& master) const {
  std::vector<Instant> times;
  std::size_t size = listed_, quorum = SIZE_MAX;
  for (const SentinelReport& report : all_) {
    if (!report.names(master)) continue;
    times.push_back(report.trusts_master_until);
    size = std::max(size, report.group_size);
    quorum = std::min(quorum, report.quorum);
  }
  // No quorum is left while this many trust the master.
  const std::size_t needed = size - std::min(size, quorum) + 1;
  if (times.size() < needed) return Instant::min();
  std::ranges::sort(times, std::greater());
  return times[needed - 1];
}

const SentinelReport* SentinelReports::find_majority() const {
  const auto found = std::ranges::find_if(all_, [this](const SentinelReport& report) {
    return votes_for(report) >= std::max(majority_for(report.master), all_.size() / 2 + 1);
  });
  return found == all_.end() ? nullptr : &*found;
}

const SentinelReport* SentinelReports::find_first_master(bool counts_silent) const {
  const std::size_t needed = std::max(all_.size(), counts_silent ? listed_ : 0) / 2 + 1;
  const auto rank = [this](const SentinelReport& one) {
    return std::pair(one.epoch, votes_for(one));
  };

  const SentinelReport* best = nullptr;
  bool is_tied = false;
  for (const SentinelReport& report : all_) {
    const auto vouches = [&](const SentinelReport& other) {
      return other.names(report.master) || other.lists(report.id);
    };
    if (std::cmp_less(std::ranges::count_if(all_, vouches), needed)) continue;
    if (best == nullptr || rank(report) > rank(*best)) {
      best = &report;
      is_tied = false;
    } else if (rank(report) == rank(*best) && !report.names(best->master)) {
      is_tied = true;
    }
  }
  return is_tied ? nullptr : best;
}

std::string SentinelReports::describe() const {
  std::string text;
  for (const SentinelReport& report : all_) {
    text.append(text.empty() ? "" : "; ").append(report.name).append(" reports ");
    text.append(report.master.host).append(":").append(std::to_string(report.master.port));
  }
  return text;
}

}  // namespace holdfast
