#include "tests/conformance/harness/steps.h"

#include <utility>

#include "tests/conformance/harness/case_runner.h"
#include "tests/conformance/harness/command_text.h"

namespace holdfast::conformance {
namespace {

std::string named(Connection connection, std::string_view text) {
  return std::string(connection.name) + ": " + std::string(text);
}

// Returns a step that calls one function of the testbed.
template <class... Parameters, class... Arguments>
Step call(std::string text, void (Testbed::*function)(Parameters...), Arguments... arguments) {
  const auto run = [=](CaseRunner& runner) { (runner.testbed().*function)(arguments...); };
  return {std::move(text), run};
}

}  // namespace

Step ask(Connection connection, std::string command, Expectation reply, Timing when) {
  const auto run = [=](CaseRunner& runner) {
    const Command request = parse_command(runner.substitute(command));
    runner.send(connection, {&request, 1});
    runner.expect(connection, reply, when);
  };
  return {named(connection, command), run};
}
Step ask(std::string command, Expectation reply, Timing when) {
  return ask(A, std::move(command), std::move(reply), when);
}

Step eval(Connection connection, std::string body, Expectation reply) {
  return ask(connection, format_command(Command{"EVAL", body, "0"}), std::move(reply));
}
Step eval(std::string body, Expectation reply) {
  return eval(A, std::move(body), std::move(reply));
}
Step eval_ro(Connection connection, std::string body, Expectation reply) {
  return ask(connection, format_command(Command{"EVAL_RO", body, "0"}), std::move(reply));
}
Step eval_ro(std::string body, Expectation reply) {
  return eval_ro(A, std::move(body), std::move(reply));
}

Step send(Connection connection, std::vector<std::string> commands) {
  std::string text;
  for (const std::string& command : commands) text += (text.empty() ? "send " : ", ") + command;
  const auto run = [=](CaseRunner& runner) {
    std::vector<Command> sent;
    sent.reserve(commands.size());
    for (const std::string& command : commands)
      sent.push_back(parse_command(runner.substitute(command)));
    runner.send(connection, sent);
  };
  return {named(connection, text), run};
}

Step expect_reply(Connection connection, Expectation reply, Timing when) {
  const auto run = [=](CaseRunner& runner) { runner.expect(connection, reply, when); };
  return {named(connection, "expect a reply"), run};
}

Step expect_no_reply(Connection connection, Duration time) {
  const auto run = [=](CaseRunner& runner) {
    runner.fail(
        no_reply().check(runner.testbed().receive(connection, time), runner.testbed().exact()));
  };
  return {named(connection, "expect no reply"), run};
}

Step poll_until(Connection connection, std::string command, Expectation reply, Timing when) {
  const auto run = [=](CaseRunner& runner) { runner.poll_until(connection, command, reply, when); };
  return {named(connection, command), run};
}

Step save_reply(Connection connection, std::string command, std::string name) {
  const auto run = [=](CaseRunner& runner) {
    const Reply reply = runner.ask(connection, command).reply;
    runner.saved_replies[name] =
        reply.type == Reply::Type::integer ? std::to_string(reply.integer) : reply.text;
  };
  return {named(connection, command), run};
}

Step poll_while(Connection connection, std::string command, Expectation reply, Timing when) {
  const auto run = [=](CaseRunner& runner) { runner.poll_while(connection, command, reply, when); };
  return {named(connection, command), run};
}

Step mark() {
  const auto run = [](CaseRunner& runner) { runner.marked = runner.testbed().now(); };
  return {"mark", run};
}

Step save_info(Connection connection, std::string section, std::string field) {
  const auto run = [=](CaseRunner& runner) {
    runner.saved_info[field] = runner.info(connection, section, field);
  };
  return {named(connection, "remember " + field), run};
}

Step info_equals_saved(Connection connection, std::string section, std::string field,
                       std::string before) {
  const auto run = [=](CaseRunner& runner) {
    const std::string value = runner.info(connection, section, field);
    if (value == runner.saved_info[before]) return;
    runner.fail({"is " + value + ", expected " + runner.saved_info[before]});
  };
  return {named(connection, "INFO " + field), run};
}
Step info_unchanged(Connection connection, std::string section, std::string field) {
  return info_equals_saved(connection, std::move(section), field, field);
}

Step info_changed(Connection connection, std::string section, std::string field) {
  const auto run = [=](CaseRunner& runner) {
    const std::string value = runner.info(connection, section, field);
    if (value == runner.saved_info[field]) runner.fail({"is still " + value});
  };
  return {named(connection, "INFO " + field), run};
}

Step close(Connection connection) {
  return call(named(connection, "close"), &Testbed::close, connection, false);
}
Step reset(Connection connection) {
  return call(named(connection, "reset"), &Testbed::close, connection, true);
}
Step send_partial(Connection connection, std::string command) {
  const auto run = [=](CaseRunner& runner) {
    runner.testbed().send_partial(connection, parse_command(command));
  };
  return {named(connection, "half of " + command), run};
}
Step connects(Connection connection) {
  const auto run = [=](CaseRunner& runner) {
    if (!runner.testbed().connects(connection)) runner.fail({"the connection was refused"});
  };
  return {named(connection, "connect"), run};
}
Step hold_requests(Connection connection) {
  return call(named(connection, "hold requests"), &Testbed::hold_link, connection,
              LinkDirection::to_server, true);
}
Step release(Connection connection) {
  const auto run = [=](CaseRunner& runner) {
    runner.testbed().hold_link(connection, LinkDirection::to_server, false);
    runner.testbed().hold_link(connection, LinkDirection::to_client, false);
  };
  return {named(connection, "release"), run};
}
Step drop_reply(Connection connection) {
  return call(named(connection, "drop the next reply"), &Testbed::drop_next_reply, connection);
}

Step sleep(Duration time) {
  return {"sleep", [=](CaseRunner& runner) { runner.sleep(time); }};
}
Step step_clock(std::string_view node, Duration by) {
  return call("step the clock", &Testbed::step_clock, node, by);
}
Step clock_rate(std::string_view node, std::int64_t ppm) {
  return call("set the clock rate", &Testbed::set_clock_rate, node, ppm);
}

Step subscribe_events() {
  const auto run = [](CaseRunner& runner) {
    for (const Connection& sentinel : {S1, S2, S3}) runner.subscribe(sentinel);
  };
  return {"listen", run};
}
Step await_event(std::string channel, std::size_t count, Timing when) {
  const auto run = [=](CaseRunner& runner) { runner.await(channel, count, when); };
  return {channel, run};
}
Step await_event(std::string channel, Timing when) {
  return await_event(std::move(channel), 1, when);
}
Step expect_no_event(std::string channel) {
  const auto run = [=](CaseRunner& runner) {
    runner.poll_events();
    for (const CaseRunner::Event& event : runner.events_since_mark(channel))
      runner.fail({"unexpected event: " + event.text});
  };
  return {"no " + channel, run};
}
Step expect_event_text(std::string channel, std::string text) {
  const auto run = [=](CaseRunner& runner) {
    const std::string wanted = runner.substitute(text);
    if (runner.events_since_mark(channel).empty()) runner.fail({"no event arrived"});
    for (const CaseRunner::Event& event : runner.events_since_mark(channel)) {
      if (event.text != wanted) runner.fail({"got " + event.text + ", expected " + wanted});
    }
  };
  return {channel, run};
}
Step expect_same_sender(std::string channel, std::string other) {
  const auto run = [=](CaseRunner& runner) {
    const auto events = runner.events_since_mark(channel);
    const auto others = runner.events_since_mark(other);
    if (events.empty() || others.empty()) return runner.fail({"one of the events did not arrive"});
    if (events.back().from == others.back().from) return;
    runner.fail({"last from " + std::string(events.back().from) + ", expected " +
                 std::string(others.back().from)});
  };
  return {channel + " and " + other, run};
}
Step expect_event_gap(std::string channel, std::string other, Timing when) {
  const auto run = [=](CaseRunner& runner) {
    const auto events = runner.events_since_mark(channel);
    const auto others = runner.events_since_mark(other);
    if (events.empty() || others.empty()) return runner.fail({"one of the events did not arrive"});
    runner.check_time(events.front().at - others.front().at, when);
  };
  return {channel + " since " + other, run};
}

Step pause_node(std::string_view node) { return call("pause", &Testbed::pause, node, true); }
Step resume_node(std::string_view node) { return call("resume", &Testbed::pause, node, false); }
Step kill(std::string_view node) { return call("kill", &Testbed::kill, node); }
Step mark_synced(std::string_view node) { return call("fsync", &Testbed::mark_synced, node); }
Step lose_power(std::string_view node) { return call("lose power", &Testbed::lose_power, node); }
Step truncate_aof(std::string_view node, std::int64_t bytes) {
  return call("truncate the AOF", &Testbed::truncate_aof, node, bytes);
}
Step fail_saves(std::string_view node) { return call("fail saves", &Testbed::fail_saves, node); }
Step restart(std::string_view node, Persistence persistence) {
  return call("restart", &Testbed::restart, node, persistence);
}
Step slow_fsync(std::string_view node, Duration by) {
  return call("slow fsync", &Testbed::slow_fsync, node, by);
}
Step isolate(std::string_view node) { return call("isolate", &Testbed::isolate, node, true); }
Step rejoin(std::string_view node) { return call("rejoin", &Testbed::isolate, node, false); }
Step promote(std::string_view node) { return call("promote", &Testbed::promote, node); }
Step follow(std::string_view node, std::string_view master) {
  return call("follow", &Testbed::follow, node, master);
}
Step hold_stream(std::string_view replica) {
  return call("hold the stream", &Testbed::hold_stream, replica, true);
}
Step release_stream(std::string_view replica) {
  return call("release the stream", &Testbed::hold_stream, replica, false);
}
Step break_replication(std::string_view replica) {
  return call("break replication", &Testbed::break_replication, replica, true);
}
Step heal_replication(std::string_view replica) {
  return call("heal replication", &Testbed::break_replication, replica, false);
}

Step save_offset(std::string_view node) {
  const auto run = [=](CaseRunner& runner) {
    runner.offsets[std::string(node)] = runner.testbed().offset(node);
  };
  return {"save the replication offset", run};
}
Step expect_propagated(std::string_view node, std::vector<std::string> commands) {
  const auto run = [=](CaseRunner& runner) {
    std::int64_t wanted = 0;
    for (const std::string& command : commands) {
      wanted += static_cast<std::int64_t>(wire_length(parse_command(command)));
    }
    const std::int64_t grown = runner.testbed().offset(node) - runner.offsets[std::string(node)];
    if (grown == wanted) return;
    runner.fail(
        {"grew by " + std::to_string(grown) + " bytes, expected " + std::to_string(wanted)});
  };
  return {"replication offset", run};
}

}  // namespace holdfast::conformance
