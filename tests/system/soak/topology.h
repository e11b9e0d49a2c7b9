// The servers of a soak, and what is done to them while workers lock on them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <limits>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include <holdfast/time.h>

namespace holdfast::soak {

// Which grants, by their fencing tokens.
struct Lost {
  std::int64_t above = 0;
  std::int64_t up_to = std::numeric_limits<std::int64_t>::max();
};

// What may explain that a lock was given twice: nothing can when the servers are independent or
// alone.
struct Upheaval {
  Instant from{};
  Instant to{};
  std::string what;  // "n1 granted locks beside n2"
  Lost lost = {};    // of what had been granted until then
};

class Topology {
 public:
  virtual ~Topology() = default;
  virtual std::vector<std::string> nodes() const = 0;  // for ClientOptions
  // Strikes what is to be struck and restarts what is dead; to be called every few milliseconds.
  // Throws live::EnvironmentFailure.
  virtual void go_on() = 0;
  // Which kills and pauses there were, and how often another server became the master.
  virtual std::vector<Upheaval> upheavals() const { return {}; }
  std::uint64_t kills() const { return kills_; }
  std::uint64_t pauses() const { return pauses_; }
  std::uint64_t failovers() const { return failovers_; }

 protected:
  explicit Topology(std::uint64_t seed) : random_(seed) {}
  Duration between(Duration least, Duration most) {
    const auto span = static_cast<std::uint64_t>((most - least).count()) + 1;
    return least + Duration(static_cast<std::int64_t>(random_() % span));
  }
  std::size_t below(std::size_t bound) { return random_() % bound; }

  void later(Instant at, std::function<void()> act) { due_.push_back({at, std::move(act)}); }
  void do_what_is_due(Instant now);
  bool nothing_is_due() const { return due_.empty(); }

  std::uint64_t kills_ = 0;
  std::uint64_t pauses_ = 0;
  std::uint64_t failovers_ = 0;

 private:
  struct Due {
    Instant at;
    std::function<void()> act;
  };
  std::mt19937_64 random_;
  std::vector<Due> due_;
};

struct Ground {
  std::filesystem::path folder;
  Duration ttl{};
  int replicas = 0;  // that confirm each grant
  std::uint64_t seed = 1;
  std::function<std::int64_t()> writes;  // that the resource has taken so far
};

// One server, which keeps every acknowledged write, killed or stopped for a while.
std::unique_ptr<Topology> make_one(const Ground& ground);
// Five that keep nothing, one or two of them killed at a time, and started again when the longest
// lease that they knew is over.
std::unique_ptr<Topology> make_five(const Ground& ground);
// A master and two replicas that keep nothing but their role, and three Sentinels; the master, and
// now and then a replica or a Sentinel, killed every few seconds. Every other time nothing has
// reached the replicas for a while when the master dies.
std::unique_ptr<Topology> make_watched(const Ground& ground);

}  // namespace holdfast::soak
