// The steps from which cases are built. Overloads without a connection use connection A.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "tests/conformance/harness/case.h"
#include "tests/conformance/harness/expectation.h"

namespace holdfast::conformance {

// Sends a command and checks its reply.
Step ask(Connection connection, std::string command, Expectation reply, Timing when = kAnyTime);
Step ask(std::string command, Expectation reply, Timing when = kAnyTime);
// Runs a script without keys or arguments and checks its reply.
Step eval(Connection connection, std::string body, Expectation reply);
Step eval(std::string body, Expectation reply);
Step eval_ro(Connection connection, std::string body, Expectation reply);
Step eval_ro(std::string body, Expectation reply);
Step send(Connection connection, std::vector<std::string> commands);  // Pipelines without waiting.
Step expect_reply(Connection connection, Expectation reply, Timing when = kAnyTime);
Step expect_no_reply(Connection connection, Duration time);
// Repeats a command until it gets `reply`. `when` is measured from the last mark().
Step poll_until(Connection connection, std::string command, Expectation reply,
                Timing when = kAnyTime);
// Saves the command's reply as the placeholder {name}.
Step save_reply(Connection connection, std::string command, std::string name);
// Repeats a command while it gets `reply`. `when` is the time from the last mark() to the last such
// reply, which is saved as {last}.
Step poll_while(Connection connection, std::string command, Expectation reply, Timing when);
Step mark();
Step save_info(Connection connection, std::string section, std::string field);
Step info_unchanged(Connection connection, std::string section, std::string field);
Step info_changed(Connection connection, std::string section, std::string field);
// Expects the INFO field to have the value that was saved for the field `before`.
Step info_equals_saved(Connection connection, std::string section, std::string field,
                       std::string before);

// Connection faults.
Step close(Connection connection);                              // Sends FIN.
Step reset(Connection connection);                              // Sends RST.
Step send_partial(Connection connection, std::string command);  // Omits the last few bytes.
Step connects(Connection connection);
Step hold_requests(Connection connection);
Step release(Connection connection);
Step drop_reply(Connection connection);  // Drops the next reply and resets the connection.

// Time and clock faults.
Step sleep(Duration time);
Step step_clock(std::string_view node, Duration by);
Step clock_rate(std::string_view node, std::int64_t ppm);

// Subscribes to all Sentinels. The steps below consider their events since the last mark().
Step subscribe_events();
// Waits until the Sentinels together have published one event, or `count` events, on the channel.
Step await_event(std::string channel, Timing when = kAnyTime);
Step await_event(std::string channel, std::size_t count, Timing when = kAnyTime);
Step expect_no_event(std::string channel);
Step expect_event_text(std::string channel, std::string text);  // Checks every event so far.
// Expects the last events of both channels to come from the same Sentinel.
Step expect_same_sender(std::string channel, std::string other);
// Checks the time from the first event on `other` to the first event on `channel`.
Step expect_event_gap(std::string channel, std::string other, Timing when);

// Server faults and replication.
Step pause_node(std::string_view node);
Step resume_node(std::string_view node);
Step kill(std::string_view node);
Step mark_synced(std::string_view node);
Step lose_power(std::string_view node);
Step truncate_aof(std::string_view node, std::int64_t bytes);
Step fail_saves(std::string_view node);
Step restart(std::string_view node, Persistence persistence);
Step slow_fsync(std::string_view node, Duration by);
Step isolate(std::string_view node);
Step rejoin(std::string_view node);
Step promote(std::string_view node);
Step follow(std::string_view node, std::string_view master);
Step hold_stream(std::string_view replica);
Step release_stream(std::string_view replica);
Step break_replication(std::string_view replica);
Step heal_replication(std::string_view replica);
Step save_offset(std::string_view node);
// Expects that the offset has grown by the encoded size of these commands since save_offset().
Step expect_propagated(std::string_view node, std::vector<std::string> commands);

}  // namespace holdfast::conformance
