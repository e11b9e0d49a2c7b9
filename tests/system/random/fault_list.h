// FaultList: whom and when random faults strike, and what they do to a lock.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/system/random/draw.h"
#include "tests/system/random/survived.h"

namespace holdfast::random {

inline constexpr std::int64_t kSpan = 30'000;  // ms in which clients work and faults strike

// Whom faults can strike: clients A, B, ..., servers n1, n2, ..., or n1 with the replicas n1r and
// n1s, perhaps looked after by the sentinels s1, s2 and s3.
struct Cast {
  Servers servers = Servers::one;
  std::int64_t nodes = 1;  // that the lock names
  bool sentinels = false;
  bool durable = false;   // servers write everything down at once
  bool protocol = false;  // the lock is not the lock core's
  bool watchdog = false;
  std::uint64_t clients = 2;
  std::int64_t ttl = 0;  // ms

  bool has_replicas() const {
    return servers == Servers::replicas || servers == Servers::confirmed;
  }
};

// When a fault strikes, and others that belong to it.
struct Moment {
  std::string on;       // a client's passing of a point; empty: the run's begin
  std::int64_t ms = 0;  // from there
};

class FaultList {
 public:
  FaultList(Draw& with, const Cast& on) : draw(with), cast(on), storm_(below_span()) {}

  // At some moment.
  void add(std::string_view fault, Harm harm = Harm::passing) { add(fault, moment(), 0, harm); }
  // At that moment, or `by` ms later.
  void add(std::string_view fault, const Moment& when, std::int64_t by = 0,
           Harm harm = Harm::passing);
  void harms(Harm harm) { harms_[static_cast<std::size_t>(harm)] = true; }
  bool has(Harm harm) const { return harms_[static_cast<std::size_t>(harm)]; }
  void replace(Harm old, Harm by) {
    harms_[static_cast<std::size_t>(old)] = false;
    harms(by);
  }

  // Anywhere, close to others, or by the course of some client's locks.
  Moment moment();
  Moment passing(std::string_view client);  // at one of its points, or later
  Moment holding(std::string_view client);  // soon after it got a lock

  std::string client() { return std::string(1, static_cast<char>('A' + draw.below(cast.clients))); }
  std::vector<std::string> servers() const;
  std::string server() { return servers()[draw.below(servers().size())]; }
  std::int64_t span() { return draw.span(cast.ttl); }
  // What a server's death does to a lock.
  Harm killed() const { return cast.durable ? Harm::back_with_keys : Harm::back_without_keys; }

  Draw& draw;
  const Cast& cast;

  const std::string& text() const { return text_; }
  const std::array<bool, kSurvived.size()>& harms() const { return harms_; }

 private:
  std::string at_point(std::string_view client, std::string_view point);
  std::int64_t below_span() { return draw.between(0, kSpan - 1); }

  std::string text_;
  std::array<bool, kSurvived.size()> harms_{};  // by Harm
  std::int64_t storm_;                          // when more faults strike than at other times
};

}  // namespace holdfast::random
