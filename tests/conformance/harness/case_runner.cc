#include "tests/conformance/harness/case_runner.h"

#include <algorithm>
#include <exception>
#include <ostream>

#include "scenarios/src/worlds/live/backends/redis/command_connection.h"
#include "tests/conformance/harness/command_text.h"
#include "tests/conformance/harness/direct_testbed.h"
#include "tests/conformance/harness/network_testbed.h"
#include "tests/conformance/harness/real_testbed.h"

namespace holdfast::conformance {
namespace {

constexpr Duration kReplyTimeout = 10s;

}  // namespace

void CaseRunner::send(const Connection& connection, std::span<const Command> commands) {
  sent_[std::string(connection.name)] = testbed_.now();
  testbed_.send(connection, commands);
}

void CaseRunner::expect(const Connection& connection, const Expectation& reply,
                        const Timing& when) {
  const Response got = testbed_.receive(connection, kReplyTimeout);
  fail(expected(reply).check(got, testbed_.exact()));
  check_time(got.at - sent_[std::string(connection.name)], when);
}

Expectation CaseRunner::expected(const Expectation& reply) const {
  return reply.substitute([this](const std::string& text) { return substitute(text); });
}

Response CaseRunner::ask(const Connection& connection, std::string_view command) {
  const Command request = parse_command(substitute(std::string(command)));
  send(connection, {&request, 1});
  return testbed_.receive(connection, kReplyTimeout);
}

Duration CaseRunner::poll_deadline(const Timing& when) const {
  return when.by == Duration::max() ? marked + kReplyTimeout
                                    : marked + when.by + 2 * late_allowance(when.by);
}

void CaseRunner::poll_until(const Connection& connection, const std::string& command,
                            const Expectation& reply, const Timing& when) {
  const Duration end = poll_deadline(when);
  while (true) {
    const Response got = ask(connection, command);
    const Mismatch mismatch = expected(reply).check(got, testbed_.exact());
    if (!mismatch) return check_time(got.at - marked, when);
    if (testbed_.now() >= end)
      return fail({mismatch.text + " at the time limit", !testbed_.exact()});
    sleep(testbed_.exact() ? 100us : 1ms);
  }
}

void CaseRunner::poll_while(const Connection& connection, const std::string& command,
                            const Expectation& reply, const Timing& when) {
  const Duration end = poll_deadline(when);
  Duration last = marked;
  while (true) {
    const Response got = ask(connection, command);
    const Mismatch mismatch = expected(reply).check(got, testbed_.exact());
    if (mismatch) return check_time(last - marked, when);
    last = got.at;
    saved_replies["last"] =
        got.reply.type == Reply::Type::integer ? std::to_string(got.reply.integer) : got.reply.text;
    if (last >= end) return fail({"still got " + expected(reply).text() + " at the time limit"});
    sleep(1ms);
  }
}

void CaseRunner::check_time(Duration taken, const Timing& when) {
  fail(when.check(taken, testbed_.exact()));
  if (times_ == nullptr || when.by == Duration::max()) return;
  *times_ << " after " << taken / 1ms << " ms (" << when.from / 1ms << " to " << when.by / 1ms
          << ")";
}

void CaseRunner::sleep(Duration time) {
  constexpr Duration kPollInterval = 2ms;
  const Duration end = testbed_.now() + time;
  while (testbed_.now() < end) {
    const Duration left = end - testbed_.now();
    testbed_.sleep(testbed_.exact() || listeners_.empty() ? left : std::min(left, kPollInterval));
    poll_events();
  }
}

std::string CaseRunner::substitute(std::string text) const {
  for (std::size_t at = text.find('{'); at != std::string::npos; at = text.find('{', at + 1)) {
    const std::size_t end = text.find('}', at);
    if (end == std::string::npos) break;
    const std::string name = text.substr(at + 1, end - at - 1);
    const auto known = saved_replies.find(name);
    const std::uint16_t port = testbed_.port(name);
    if (known != saved_replies.end()) text.replace(at, end + 1 - at, known->second);
    if (port != 0) text.replace(at, end + 1 - at, std::to_string(port));
  }
  return text;
}

void CaseRunner::subscribe(const Connection& connection) {
  ask(connection, "PSUBSCRIBE *");
  listeners_.push_back(connection);
}

void CaseRunner::poll_events() {
  for (const Connection& listener : listeners_) {
    while (true) {
      const Response got = testbed_.receive(listener, Duration());
      const auto& parts = got.reply.elements;
      if (got.kind != Response::Kind::reply || parts.size() != 4) break;
      events_.push_back({got.at, listener.node, parts[2].text, parts[3].text});
    }
  }
}

std::vector<CaseRunner::Event> CaseRunner::events_since_mark(std::string_view channel) const {
  // Avoid std::stable_sort, whose libstdc++ implementation triggers a warning in clang.
  const auto earlier = [](const Event& a, const Event& b) { return a.at < b.at; };
  std::vector<Event> found;
  for (const Event& event : events_) {
    if (event.at < marked || event.channel != channel) continue;
    found.insert(std::upper_bound(found.begin(), found.end(), event, earlier), event);
  }
  return found;
}

void CaseRunner::await(const std::string& channel, std::size_t count, const Timing& when) {
  const Duration end = poll_deadline(when);
  while (events_since_mark(channel).size() < count) {
    if (testbed_.now() >= end) return fail({"the event did not arrive in time", !testbed_.exact()});
    sleep(1ms);
  }
  check_time(events_since_mark(channel)[count - 1].at - marked, when);
}

std::string CaseRunner::info(const Connection& connection, const std::string& section,
                             const std::string& field) {
  const Response got = ask(connection, "INFO " + section);
  const std::string value = live::info_field(got.reply.text, field);
  if (value.empty()) fail({"INFO " + section + " has no " + field});
  return value;
}

Mismatch run_steps(const Case& test_case, Testbed& testbed, std::ostream* times) {
  CaseRunner run(testbed, times);
  std::size_t number = 0;
  for (const Step& step : test_case.steps) {
    ++number;
    if (times != nullptr) *times << "\n  " << step.text;
    try {
      step.run(run);
    } catch (const std::exception& failure) {
      run.fail({failure.what()});
    }
    if (!run.mismatch()) continue;
    Mismatch mismatch = run.mismatch();
    mismatch.text = "step " + std::to_string(number) + ", " + step.text + ": " + mismatch.text;
    return mismatch;
  }
  return {};
}

std::unique_ptr<Testbed> make_testbed(World world, const Topology& topology) {
  if (world == World::real) return std::make_unique<RealTestbed>(topology);
  if (topology.linked) return std::make_unique<NetworkTestbed>(topology);
  return std::make_unique<DirectTestbed>(topology);
}

Mismatch run_case(World world, const Case& test_case, std::ostream* times) {
  Mismatch mismatch;
  for (int attempts = 0; attempts < 3; ++attempts) {
    mismatch = run_steps(test_case, *make_testbed(world, test_case.topology), times);
    if (mismatch && times != nullptr) *times << "\n  " << mismatch.text;
    if (!mismatch || !mismatch.late || world == World::simulated) break;
  }
  return mismatch;
}

}  // namespace holdfast::conformance
