#include "tests/system/soak/verdict.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace holdfast::soak {
namespace {

enum class Broke : std::uint8_t { promise, token_order };

class Judge {
 public:
  explicit Judge(Seen seen) : seen_(std::move(seen)) {
    std::sort(seen_.grants.begin(), seen_.grants.end(),
              [](const auto& one, const auto& other) { return one.had < other.had; });
    for (const GrantRecord& grant : seen_.grants) by_name_[grant.name] = &grant;
  }

  Figures figures() {
    figures_.acquisitions = seen_.grants.size();
    for (const GrantRecord& grant : seen_.grants) {
      figures_.losses_told += grant.told_lost ? 1 : 0;
      figures_.renewed += grant.promised_to - grant.had > seen_.ttl ? 1 : 0;
      figures_.stale_refused += static_cast<std::uint64_t>(grant.stale_refused);
      figures_.owner_refused += static_cast<std::uint64_t>(grant.owner_refused);
    }
    for (const Upheaval& upheaval : seen_.upheavals) {
      figures_.upheavals.push_back(since_begin(upheaval.from) + " to " + since_begin(upheaval.to) +
                                   ": " + upheaval.what);
    }
    judge_promises();
    judge_tokens();
    judge_fence();
    judge_counter();
    return std::move(figures_);
  }

 private:
  void judge_promises() {
    const GrantRecord* latest = nullptr;  // the one that was promised longest so far
    const GrantRecord* rival = nullptr;   // the first that was promised the lock beside it
    std::size_t rivals = 0;
    const auto conclude = [&] {
      if (rivals == 0) return;
      ++figures_.promise_violations;
      const std::string more = rivals == 1 ? "" : fmt::format(" and {} more", rivals - 1);
      tell(*latest, *rival,
           fmt::format("{} was promised the lock until {}, {}{} too", latest->name,
                       since_begin(latest->promised_to), rival->name, more),
           Broke::promise);
      rivals = 0;
    };
    for (const GrantRecord& grant : seen_.grants) {
      const bool overlap =
          latest != nullptr && grant.had < latest->promised_to && grant.had < grant.promised_to;
      if (overlap && rivals++ == 0) rival = &grant;
      if (latest != nullptr && grant.promised_to <= latest->promised_to) continue;
      conclude();
      latest = &grant;
    }
    conclude();
  }

  // Between two grants whose order is known.
  void judge_tokens() {
    const GrantRecord* highest = nullptr;
    bool fell = false;
    for (const GrantRecord& grant : seen_.grants) {
      if (highest != nullptr && grant.token <= highest->token) {
        if (!fell && highest->had <= grant.asked) {
          fell = true;
          ++figures_.tokens_repeated;
          tell(*highest, grant,
               fmt::format("{} has token {}, {} before it had {}", grant.name, grant.token,
                           highest->name, highest->token),
               Broke::token_order);
        }
        continue;
      }
      highest = &grant;
      fell = false;
    }
  }

  // Tokens play no part in it: the order is that of the grants.
  void judge_fence() {
    const GrantRecord* newest = nullptr;  // the one that asked last of those that have written
    for (const std::string& name : seen_.fenced) {
      const GrantRecord* const writer = find(name);
      if (writer == nullptr) continue;
      if (newest != nullptr && writer->had <= newest->asked) {
        ++figures_.stale_accepted;
        tell(*writer, *newest,
             fmt::format("the register took a write of {} (token {}) after one of {} (token {})",
                         writer->name, writer->token, newest->name, newest->token),
             Broke::token_order);
      }
      if (newest == nullptr || writer->asked > newest->asked) newest = writer;
    }
  }

  void judge_counter() {
    const CounterWrite* before = nullptr;
    for (const CounterWrite& write : seen_.counter) {
      const std::int64_t expected = before == nullptr ? 1 : before->value + 1;
      if (write.value != expected) lost_update(before, write);
      before = &write;
    }
  }

  void lost_update(const CounterWrite* before, const CounterWrite& write) {
    ++figures_.lost_updates;
    const GrantRecord* one = before == nullptr ? nullptr : find(before->grant);
    const GrantRecord* other = find(write.grant);
    if (one == nullptr || other == nullptr) {
      ++figures_.unexplained;
      figures_.lines.push_back(
          fmt::format("the counter was set to {} by {}, of which nothing is "
                      "known",
                      write.value, write.grant));
      return;
    }
    if (one->had > other->had) std::swap(one, other);
    tell(*one, *other,
         fmt::format("the counter was set to {} by {} and to {} by {}", before->value,
                     before->grant, write.value, write.grant),
         Broke::promise, one->wrote_late || other->wrote_late);
  }

  const GrantRecord* find(const std::string& name) const {
    const auto found = by_name_.find(name);
    return found == by_name_.end() ? nullptr : found->second;
  }

  bool explains(const Upheaval& upheaval, const GrantRecord& earlier, const GrantRecord& later,
                Broke broke) const {
    if (upheaval.from > later.had || upheaval.to < earlier.asked) return false;
    const bool lost = earlier.token > upheaval.lost.above && earlier.token <= upheaval.lost.up_to;
    if (broke == Broke::token_order) return lost;
    // Its renewals may be lost, too, and the grant itself not.
    const bool was_renewed = later.had - earlier.asked > seen_.ttl;
    return later.had - upheaval.to <= seen_.ttl && (lost || was_renewed);
  }

  void tell(const GrantRecord& earlier, const GrantRecord& later, const std::string& what,
            Broke broke, bool stood_still = false) {
    std::string because;
    for (const Upheaval& upheaval : seen_.upheavals) {
      if (!explains(upheaval, earlier, later, broke)) continue;
      because += fmt::format("{}{} at {}", because.empty() ? "" : ", ", upheaval.what,
                             since_begin(upheaval.from));
    }
    if (because.empty()) {
      ++(stood_still ? figures_.stood_still : figures_.unexplained);
      because = stood_still ? "a worker stood still inside its write" : "nothing explains it";
    }
    figures_.lines.push_back(fmt::format("{}: {}; {}", since_begin(later.had), what, because));
  }

  std::string since_begin(Instant at) const {
    return fmt::format("{:.3f} s", std::chrono::duration<double>(at - seen_.begun).count());
  }
  Seen seen_;
  std::map<std::string, const GrantRecord*> by_name_;
  Figures figures_;
};

}  // namespace

Figures judge(Seen seen) { return Judge(std::move(seen)).figures(); }

}  // namespace holdfast::soak
