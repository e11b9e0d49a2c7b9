// Runs conformance cases on a testbed.
#pragma once

#include <iosfwd>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "tests/conformance/harness/case.h"
#include "tests/conformance/harness/expectation.h"
#include "tests/conformance/harness/testbed.h"

namespace holdfast::conformance {

// The state that the steps of a case share during one run.
class CaseRunner {
 public:
  explicit CaseRunner(Testbed& testbed, std::ostream* times = nullptr)
      : testbed_(testbed), times_(times) {}

  Testbed& testbed() { return testbed_; }
  void fail(Mismatch mismatch) {
    if (!mismatch_) mismatch_ = std::move(mismatch);
  }
  const Mismatch& mismatch() const { return mismatch_; }

  void send(const Connection& connection, std::span<const Command> commands);
  void expect(const Connection& connection, const Expectation& reply, const Timing& when);
  Response ask(const Connection& connection, std::string_view command);
  void poll_until(const Connection& connection, const std::string& command,
                  const Expectation& reply, const Timing& when);
  // Repeats a command while it gets `reply`. Checks the time from the mark to the last such reply.
  void poll_while(const Connection& connection, const std::string& command,
                  const Expectation& reply, const Timing& when);
  std::string info(const Connection& connection, const std::string& section,
                   const std::string& field);

  void check_time(Duration taken, const Timing& when);
  void sleep(Duration time);
  // Replaces {name} with a node's port or a saved reply.
  std::string substitute(std::string text) const;

  // An event published by a Sentinel.
  struct Event {
    Duration at{};
    std::string_view from;
    std::string channel, text;
  };
  void subscribe(const Connection& connection);
  void poll_events();  // Reads the events that have arrived.
  // Returns the channel's events since the mark, oldest first.
  std::vector<Event> events_since_mark(std::string_view channel) const;
  void await(const std::string& channel, std::size_t count, const Timing& when);

  Duration marked{};
  std::map<std::string, std::string, std::less<>> saved_replies;  // By placeholder name.
  std::map<std::string, std::string, std::less<>> saved_info;     // By INFO field.
  std::map<std::string, std::int64_t, std::less<>> offsets;       // By node.

 private:
  Expectation expected(const Expectation& reply) const;
  Duration poll_deadline(const Timing& when) const;  // Returns the time at which polling gives up.

  Testbed& testbed_;
  std::ostream* times_;
  Mismatch mismatch_;
  std::map<std::string, Duration, std::less<>> sent_;  // Last send time of each connection.
  std::vector<Connection> listeners_;
  std::vector<Event> events_;
};

// Runs the steps and returns the first mismatch, if any.
Mismatch run_steps(const Case& test_case, Testbed& testbed, std::ostream* times = nullptr);

enum class World : std::uint8_t { simulated, real };
std::unique_ptr<Testbed> make_testbed(World world, const Topology& topology);
// Runs a case on a new testbed. On real servers, retries up to twice if the case only missed a time
// limit. Logs all measured times to `times`.
Mismatch run_case(World world, const Case& test_case, std::ostream* times = nullptr);

}  // namespace holdfast::conformance
