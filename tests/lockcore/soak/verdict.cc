#include "tests/lockcore/soak/verdict.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace holdfast::soak {
namespace {

enum class Violated : std::uint8_t { lease_exclusion, token_order };

class SoakChecker {
 public:
  explicit SoakChecker(Observations seen) : seen_(std::move(seen)) {
    std::sort(seen_.grants.begin(), seen_.grants.end(), [](const auto& one, const auto& other) {
      return one.acquired_at < other.acquired_at;
    });
    for (const GrantRecord& grant : seen_.grants) by_name_[grant.name] = &grant;
  }

  SoakStats stats() {
    stats_.acquisitions = seen_.grants.size();
    for (const GrantRecord& grant : seen_.grants) {
      stats_.losses_notified += grant.loss_notified ? 1 : 0;
      stats_.renewed += grant.valid_until - grant.acquired_at > seen_.ttl ? 1 : 0;
      stats_.stale_refused += static_cast<std::uint64_t>(grant.stale_refused);
      stats_.owner_refused += static_cast<std::uint64_t>(grant.owner_refused);
    }
    for (const Disruption& disruption : seen_.disruptions) {
      stats_.disruptions.push_back(since_begin(disruption.from) + " to " +
                                   since_begin(disruption.to) + ": " + disruption.what);
    }
    check_leases();
    check_tokens();
    check_fence();
    check_counter();
    return std::move(stats_);
  }

 private:
  void check_leases() {
    const GrantRecord* latest = nullptr;  // The grant with the latest lease end so far.
    const GrantRecord* rival = nullptr;   // The first grant that overlaps it.
    std::size_t rivals = 0;
    const auto conclude = [&] {
      if (rivals == 0) return;
      ++stats_.lease_overlaps;
      const std::string more = rivals == 1 ? "" : fmt::format(" and {} more", rivals - 1);
      report(*latest, *rival,
             fmt::format("the lease of {} (valid until {}) overlaps {}{}", latest->name,
                         since_begin(latest->valid_until), rival->name, more),
             Violated::lease_exclusion);
      rivals = 0;
    };
    for (const GrantRecord& grant : seen_.grants) {
      const bool overlap = latest != nullptr && grant.acquired_at < latest->valid_until &&
                           grant.acquired_at < grant.valid_until;
      if (overlap && rivals++ == 0) rival = &grant;
      if (latest != nullptr && grant.valid_until <= latest->valid_until) continue;
      conclude();
      latest = &grant;
    }
    conclude();
  }

  // Checks that tokens increase. Skips pairs of grants whose acquire calls overlapped.
  void check_tokens() {
    const GrantRecord* highest = nullptr;
    bool fell = false;
    for (const GrantRecord& grant : seen_.grants) {
      if (highest != nullptr && grant.token <= highest->token) {
        if (!fell && highest->acquired_at <= grant.requested_at) {
          fell = true;
          ++stats_.token_regressions;
          report(*highest, grant,
                 fmt::format("{} has token {}, but the earlier {} had {}", grant.name, grant.token,
                             highest->name, highest->token),
                 Violated::token_order);
        }
        continue;
      }
      highest = &grant;
      fell = false;
    }
  }

  // Checks that accepted writes follow the real-time order of their grants, regardless of tokens.
  void check_fence() {
    const GrantRecord* newest = nullptr;  // The most recently requested grant that has written.
    for (const std::string& name : seen_.fenced) {
      const GrantRecord* const writer = find(name);
      if (writer == nullptr) continue;
      if (newest != nullptr && writer->acquired_at <= newest->requested_at) {
        ++stats_.stale_accepted;
        report(*writer, *newest,
               fmt::format("a write of {} (token {}) was accepted after one of {} (token {})",
                           writer->name, writer->token, newest->name, newest->token),
               Violated::token_order);
      }
      if (newest == nullptr || writer->requested_at > newest->requested_at) newest = writer;
    }
  }

  void check_counter() {
    const CounterWrite* before = nullptr;
    for (const CounterWrite& write : seen_.counter) {
      const std::int64_t expected = before == nullptr ? 1 : before->value + 1;
      if (write.value != expected) lost_update(before, write);
      before = &write;
    }
  }

  void lost_update(const CounterWrite* before, const CounterWrite& write) {
    ++stats_.lost_updates;
    const GrantRecord* one = before == nullptr ? nullptr : find(before->grant);
    const GrantRecord* other = find(write.grant);
    if (one == nullptr || other == nullptr) {
      ++stats_.unexplained;
      stats_.lines.push_back(
          fmt::format("the counter was set to {} by {}, and a grant record is missing", write.value,
                      write.grant));
      return;
    }
    if (one->acquired_at > other->acquired_at) std::swap(one, other);
    report(*one, *other,
           fmt::format("the counter was set to {} by {} and to {} by {}", before->value,
                       before->grant, write.value, write.grant),
           Violated::lease_exclusion, one->wrote_late || other->wrote_late);
  }

  const GrantRecord* find(const std::string& name) const {
    const auto found = by_name_.find(name);
    return found == by_name_.end() ? nullptr : found->second;
  }

  bool explains(const Disruption& disruption, const GrantRecord& earlier, const GrantRecord& later,
                Violated violated) const {
    if (disruption.from > later.acquired_at || disruption.to < earlier.requested_at) return false;
    const bool lost =
        earlier.token > disruption.lost.above && earlier.token <= disruption.lost.up_to;
    if (violated == Violated::token_order) return lost;
    // A failover can also lose a renewal while keeping the original grant.
    const bool was_renewed = later.acquired_at - earlier.requested_at > seen_.ttl;
    return later.acquired_at - disruption.to <= seen_.ttl && (lost || was_renewed);
  }

  void report(const GrantRecord& earlier, const GrantRecord& later, const std::string& what,
              Violated violated, bool stalled = false) {
    std::string because;
    for (const Disruption& disruption : seen_.disruptions) {
      if (!explains(disruption, earlier, later, violated)) continue;
      because += fmt::format("{}{} at {}", because.empty() ? "" : ", ", disruption.what,
                             since_begin(disruption.from));
    }
    if (because.empty()) {
      ++(stalled ? stats_.stalled_writes : stats_.unexplained);
      because = stalled ? "a worker stalled during its write" : "unexplained";
    }
    stats_.lines.push_back(
        fmt::format("{}: {}; {}", since_begin(later.acquired_at), what, because));
  }

  std::string since_begin(Instant at) const {
    return fmt::format("{:.3f} s", std::chrono::duration<double>(at - seen_.begun).count());
  }
  Observations seen_;
  std::map<std::string, const GrantRecord*> by_name_;
  SoakStats stats_;
};

}  // namespace

SoakStats check_soak(Observations seen) { return SoakChecker(std::move(seen)).stats(); }

}  // namespace holdfast::soak
