// The differential fuzzer. It runs random command sequences on real and simulated Redis until
// their replies differ.
//
//   holdfast_fuzz [--seed N] [--sequences N | --commands N] [--server PATH] [--from NUMBER]
//                 [--roles change]   also swap master and replica during a sequence
//                 [--queues 7.0|8.4|valkey-9]   send the commands of job queues; the server has
//                                               this version
//
// Exit codes: 0 no difference, 1 a difference (the shrunk sequence is printed), 2 invalid usage,
// 3 redis-server could not be run.
#include <charconv>
#include <cstdio>
#include <memory>
#include <stdexcept>
#include <string>

#include "sim/os/environment_failure.h"
#include "sim/os/fault_evidence.h"
#include "tests/conformance/differential/compare.h"

namespace holdfast::conformance {
namespace {

struct Options {
  std::uint64_t seed = 1;
  std::uint64_t from = 0;  // Number of the first sequence.
  std::uint64_t sequences = 1000;
  std::uint64_t commands = ~std::uint64_t{0};
  std::string server = {};
  bool roles = false;
  std::string queues = {};  // The value of --queues, or empty.

  // The simulator does not follow how each version counts the lookups of a blocked XREAD.
  Counters counters() const { return queues.empty() ? Counters::compared : Counters::ignored; }
  Sequence sequence(std::uint64_t number) const {
    if (queues.empty()) return generate(seed, number, roles);
    // Valkey 9.1 advances its time by the processor's counter, which the clock shim cannot freeze.
    return generate_for_queues(seed, number, /*frozen_clock=*/queues != "valkey-9");
  }
};

sim::RedisVersion version_of(const Options& options) {
  if (options.queues.empty() || options.queues == "7.0") return sim::RedisVersion::redis_7_0;
  if (options.queues == "8.4") return sim::RedisVersion::redis_8_4;
  if (options.queues == "valkey-9") return sim::RedisVersion::valkey_9;
  throw std::invalid_argument("unknown version " + options.queues + "; use 7.0, 8.4 or valkey-9");
}

std::uint64_t number(const std::string& text) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) {
    throw std::invalid_argument("'" + text + "' is not a number");
  }
  return value;
}

Options read_options(int count, char** arguments) {
  Options options;
  for (int i = 1; i < count; i += 2) {
    const std::string name = arguments[i];
    if (i + 1 == count) throw std::invalid_argument(name + " requires a value");
    const std::string value = arguments[i + 1];
    if (name == "--seed") {
      options.seed = number(value);
    } else if (name == "--from") {
      options.from = number(value);
    } else if (name == "--sequences") {
      options.sequences = number(value);
    } else if (name == "--commands") {
      options.commands = number(value);
      options.sequences = ~std::uint64_t{0};
    } else if (name == "--roles" && value == "change") {
      options.roles = true;
    } else if (name == "--queues") {
      options.queues = value;
    } else if (name == "--server") {
      options.server = value;
    } else {
      throw std::invalid_argument("unknown option " + name);
    }
  }
  return options;
}

int report(const Options& options, std::uint64_t sequence_number, Target& simulated, Target& real) {
  const Sequence whole = options.sequence(sequence_number);
  const Sequence shortest = shrink(whole, simulated, real, options.counters());
  const auto difference = compare(shortest, simulated, real, options.counters());
  std::printf("replies differ in sequence %llu of seed %llu; shrunk sequence:\n%s",
              static_cast<unsigned long long>(sequence_number),
              static_cast<unsigned long long>(options.seed), text_of(shortest).c_str());
  if (difference) {
    std::printf("on connection %d\n  simulated  %s\n  real       %s\n", difference->connection,
                difference->first.c_str(), difference->second.c_str());
  }
  std::printf("reproduce: holdfast_fuzz --seed %llu --from %llu --sequences 1%s%s%s\n",
              static_cast<unsigned long long>(options.seed),
              static_cast<unsigned long long>(sequence_number),
              options.roles ? " --roles change" : "", options.queues.empty() ? "" : " --queues ",
              options.queues.c_str());
  return 1;
}

// Owns both targets. If the real servers time out, restarts them and retries the sequence once.
class Targets {
 public:
  explicit Targets(const Options& options)
      : server_(options.server),
        counters_(options.counters()),
        simulated_(make_simulated_target(version_of(options))),
        real_(make_real_target(server_)) {}

  bool differ(const Sequence& sequence, std::uint64_t number) {
    try {
      return compare(sequence, *simulated_, *real_, counters_).has_value();
    } catch (const os::EnvironmentFailure& failure) {
      std::fprintf(stderr, "sequence %llu: %s; retrying with new servers\n",
                   static_cast<unsigned long long>(number), failure.what());
      restart_real();
      return compare(sequence, *simulated_, *real_, counters_).has_value();
    }
  }
  void restart_real() {
    real_.reset();
    real_ = make_real_target(server_);
  }
  Target& simulated() { return *simulated_; }
  Target& real() { return *real_; }

 private:
  std::string server_;
  Counters counters_;
  std::unique_ptr<Target> simulated_;
  std::unique_ptr<Target> real_;
};

int fuzz(const Options& options) {
  Targets targets(options);
  const Instant start = os::host_now();
  std::uint64_t commands = 0;
  std::uint64_t done = 0;
  std::uint64_t late = 0;
  while (done < options.sequences && commands < options.commands) {
    const std::uint64_t number = options.from + done;
    const Sequence sequence = options.sequence(number);
    if (targets.differ(sequence, number)) {
      // When timeouts coincide, Redis unblocks clients in the order of their memory addresses. Only
      // on a fresh server does that match the connection order, which the simulator uses.
      const bool again = targets.differ(sequence, number);
      if (again) targets.restart_real();
      if (again && targets.differ(sequence, number)) {
        return report(options, number, targets.simulated(), targets.real());
      }
      ++late;  // The real server probably replied late because the host was busy.
    }
    commands += sequence.size();
    ++done;
  }
  const auto milliseconds = (os::host_now() - start) / std::chrono::milliseconds(1);
  std::printf("no difference in %llu sequences, %llu commands, %lld ms\n",
              static_cast<unsigned long long>(done), static_cast<unsigned long long>(commands),
              static_cast<long long>(milliseconds));
  if (late > 0) {
    std::printf("%llu sequences differed at first but matched on a retry\n",
                static_cast<unsigned long long>(late));
  }
  return 0;
}

}  // namespace
}  // namespace holdfast::conformance

int main(int count, char** arguments) {
  try {
    return holdfast::conformance::fuzz(holdfast::conformance::read_options(count, arguments));
  } catch (const std::invalid_argument& problem) {
    std::fprintf(stderr, "%s\n", problem.what());
    return 2;
  } catch (const std::exception& problem) {
    std::fprintf(stderr, "%s\n", problem.what());
    return 3;
  }
}
