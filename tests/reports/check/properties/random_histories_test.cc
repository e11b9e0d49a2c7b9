// Compares mutual-exclusion, lease-exclusion and key-lost with a brute-force model on small
// random histories.
#include <gtest/gtest.h>

#include <cstdint>
#include <set>

#include "reports/check/index/overlap_index.h"
#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

class Rng {
 public:
  explicit Rng(std::uint64_t seed) : state_(seed * 0x9e3779b97f4a7c15ULL + 1) {}
  int below(int bound) {
    state_ ^= state_ << 13;
    state_ ^= state_ >> 7;
    state_ ^= state_ << 17;
    return static_cast<int>((state_ >> 11) % static_cast<std::uint64_t>(bound));
  }

 private:
  std::uint64_t state_;
};

constexpr int kActors = 3, kNodes = 3, kTicks = 12;
const std::string kNames[kActors] = {"A", "B", "C"};
const std::string kServers[kNodes] = {"n1", "n2", "n3"};

// The model's state at one instant.
struct Naive {
  bool inside[kActors] = {}, leased[kActors] = {};
  std::string key[kNodes];
};

struct Trial {
  HistoryBuilder h{{kServers[0], kServers[1], kServers[2]}};
  Naive now;
  std::string mine[kActors];
  bool calling[kActors] = {}, over[kActors] = {};
  bool inside_twice = false, leased_twice = false, unbacked = false;
  std::set<std::pair<int, int>> pairs_inside;

  void look() {
    for (int a = 0; a < kActors; ++a) {
      int held = 0;
      for (const auto& key : now.key) held += key == mine[a] && !mine[a].empty() ? 1 : 0;
      unbacked = unbacked || (now.leased[a] && held < 2);
      for (int b = 0; b < a; ++b) {
        if (now.inside[a] && now.inside[b]) pairs_inside.insert({b, a});
        inside_twice = inside_twice || (now.inside[a] && now.inside[b]);
        leased_twice = leased_twice || (now.leased[a] && now.leased[b]);
      }
    }
  }

  void acquire(int a, Rng& rng, int number) {
    if (now.inside[a] || now.leased[a]) return;
    mine[a] = kNames[a] + std::to_string(number);
    h.calls(kNames[a]).sends(kNames[a], mine[a]);
    calling[a] = true;
    over[a] = false;
    for (int n = 0; n < kNodes; ++n) {
      if (rng.below(3) > 0) set(a, n);
    }
    if (rng.below(4) > 0) finish(a);
  }
  void finish(int a) {
    if (!calling[a]) return;
    h.returns(kNames[a]);
    calling[a] = false;
    now.inside[a] = true;
    now.leased[a] = !over[a];
  }
  void set(int a, int n) {
    if (mine[a].empty()) return;
    h.sets(kNames[a], mine[a], 1'000, {kServers[n]});
    now.key[n] = mine[a];
  }
  void lose(int n) {
    if (now.key[n].empty()) return;
    h.key(Kind::key_expired, kServers[n], "", now.key[n]);
    now.key[n].clear();
  }
  void end_window(int a, Rng& rng) {
    if (!calling[a] && !now.leased[a]) return;
    const Kind kinds[] = {Kind::loss_notified, Kind::valid_until_reached, Kind::release_called};
    h.does(kinds[rng.below(3)], kNames[a]);
    over[a] = true;
    now.leased[a] = false;
  }
  void leave(int a) {
    if (!now.inside[a]) return;
    h.does(Kind::section_left, kNames[a]);
    now.inside[a] = false;
  }
  void crash(int a) {
    h.does(Kind::process_crashed, kNames[a]);
    now.inside[a] = now.leased[a] = calling[a] = false;
  }
};

void run(Trial& trial, Rng& rng) {
  int number = 0;
  for (int tick = 0; tick < kTicks; ++tick) {
    trial.h.at(tick);
    for (int i = rng.below(4); i > 0; --i) {  // several events at one instant
      const int a = rng.below(kActors), n = rng.below(kNodes);
      switch (rng.below(8)) {
        case 0:
        case 1:
          trial.acquire(a, rng, ++number);
          break;
        case 2:
          trial.finish(a);
          break;
        case 3:
          trial.set(a, n);
          break;
        case 4:
          trial.lose(n);
          break;
        case 5:
          trial.end_window(a, rng);
          break;
        case 6:
          trial.leave(a);
          break;
        default:
          if (rng.below(4) == 0) trial.crash(a);
          break;
      }
    }
    trial.look();
  }
  trial.h.ends(kTicks);
}

TEST(RandomHistories, MatchBruteForceModel) {
  int violations[3] = {}, holds[3] = {};
  for (std::uint64_t seed = 1; seed <= 6'000; ++seed) {
    Rng rng(seed);
    Trial trial;
    run(trial, rng);
    const CheckResult check_result = trial.h.check();
    const bool expected[] = {trial.inside_twice, trial.leased_twice, trial.unbacked};
    const Check which[] = {Check::mutual_exclusion, Check::lease_exclusion, Check::key_lost};
    for (int i = 0; i < 3; ++i) {
      const bool found = check_result[which[i]].state == State::violated;
      ASSERT_EQ(found, expected[i]) << name(which[i]) << ", seed " << seed;
      ++(found ? violations : holds)[i];
    }
    std::set<std::pair<int, int>> pairs;
    for (const Finding& one : check_result[Check::mutual_exclusion].findings) {
      const int a = one.first_actor - 1, b = one.second_actor - 1;
      pairs.insert({std::min(a, b), std::max(a, b)});
      ASSERT_LE(one.overlap.begin, one.overlap.end);
    }
    const auto named = [&](int i) {
      return static_cast<int>(trial.h.history.actors.find(kNames[i])) - 1;
    };
    for (const auto& [a, b] : trial.pairs_inside) {
      const std::pair<int, int> pair = std::minmax({named(a), named(b)});
      ASSERT_TRUE(pairs.count(pair) == 1 || pairs.size() >= 8) << "seed " << seed;
    }
    // key-lost implies lease-exclusion, because two quorums intersect.
    ASSERT_TRUE(trial.unbacked || !trial.leased_twice) << "seed " << seed;
  }
  for (int i = 0; i < 3; ++i) {  // Both results must be well represented.
    EXPECT_GT(violations[i], 300);
    EXPECT_GT(holds[i], 300);
  }
}

TEST(OverlapIndex, AgreesWithLinearSearch) {
  Rng rng(1);
  const auto id = [&] { return static_cast<std::uint32_t>(rng.below(3)); };
  for (int round = 0; round < 2'000; ++round) {
    const std::int64_t time = rng.below(20);
    std::int64_t expected = INT64_MIN;
    OverlapIndex index;
    for (int i = rng.below(20); i > 0; --i) {
      const std::uint32_t key = id(), owner = id();
      const std::int64_t begin = rng.below(20), end = begin + rng.below(10);
      index.add(key, {begin, end}, owner);
      if (key == 1 && owner != 1 && begin < time) expected = std::max(expected, end);
    }
    index.build();
    ASSERT_EQ(index.latest_end(1, time, 1), expected) << round;
  }
}

// History files may contain arbitrary values. Under the sanitizers this tests every array index.
TEST(RandomHistories, ArbitraryEventsGiveRepeatableResults) {
  Checker used;  // Reused for all histories.
  int found = 0;
  for (std::uint64_t seed = 1; seed <= 3'000; ++seed) {
    Rng rng(seed);
    HistoryBuilder h({"n1", "n2", "n3"});
    for (const auto& name : kNames) h.actor(name);
    for (const char* name : {"t1", "t2", "t3", "t4"}) h.token(name);
    const std::int64_t values[] = {-2, -1, 0, 0, 0, 1, 1, 2, 3, 99, INT64_MAX, INT64_MIN};
    const auto id = [&](int known) { return rng.below(30) == 0 ? 999 : rng.below(known); };
    for (int i = rng.below(80); i > 0; --i) {
      Event event;
      event.kind = static_cast<Kind>(rng.below(static_cast<int>(Kind::run_ended) + 1));
      event.raw_flag = static_cast<std::uint8_t>(rng.below(4));
      event.actor =
          static_cast<history::ActorId>(rng.below(static_cast<int>(h.history.actors.size())));
      event.node =
          static_cast<history::NodeId>(rng.below(static_cast<int>(h.history.nodes.size())));
      event.resource = static_cast<history::ResourceId>(id(3));
      event.grant = static_cast<history::GrantId>(id(6));
      event.token = static_cast<history::TokenId>(id(5));
      event.raw_a = values[rng.below(12)];
      event.raw_b = values[rng.below(12)];
      h.at(rng.below(2) + static_cast<std::int64_t>(h.history.events.size()) * 300).add(event);
    }
    const CheckResult first = h.check();
    const CheckResult& second = used.check(h.history, "");
    ASSERT_EQ(violated(first), violated(second)) << "seed " << seed;
    ASSERT_EQ(first.verdict, second.verdict) << "seed " << seed;
    found += first.verdict == RunVerdict::violated ? 1 : 0;
  }
  EXPECT_GT(found, 300);
}

}  // namespace
}  // namespace holdfast::check
