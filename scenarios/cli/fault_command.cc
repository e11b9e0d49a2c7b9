// `holdfast fault` injects a fault into a running `holdfast serve`.
#include <charconv>
#include <chrono>
#include <cstdio>

#include "scenarios/cli/command_line.h"
#include "scenarios/live/backends/redis/command_connection.h"
#include "scenarios/serve/control_file.h"
#include "scenarios/serve/fault_command_handler.h"
#include "sim/redis/text/split_words.h"

namespace holdfast::cli {
namespace {

constexpr auto kReplyTimeout = std::chrono::seconds(10);

int print_fault_help() {
  std::printf(
      "usage: holdfast fault [--control PORT] 'FAULT'\n"
      "Injects a fault into a `holdfast serve` process on this machine.\n\n%s\n"
      "example: holdfast fault 'clock n1 +10s'\n",
      serve::FaultCommandHandler::help().c_str());
  return kOk;
}

// Returns the control port of the only running `holdfast serve`. Otherwise prints an error and
// returns 0.
std::uint16_t find_port() {
  const auto served = serve::running_services();
  if (served.size() == 1) return served.front().control_port;
  if (served.empty()) {
    bad_input(
        "fault: no `holdfast serve` is running for this user; start one or pass --control PORT");
    return 0;
  }
  bad_input("fault: several `holdfast serve` processes are running; choose one:");
  for (const auto& one : served) {
    std::fprintf(stderr, "  --control %u  %s (process %d)\n", one.control_port,
                 one.scenario.c_str(), one.process);
  }
  return 0;
}

int send_fault(std::uint16_t port, const Command& words) {
  live::CommandConnection connection("127.0.0.1", port);
  const auto reply = connection.try_call(words, kReplyTimeout);
  if (!reply) {
    std::fprintf(stderr, "holdfast: fault: control port %u: %s\n", port,
                 connection.last_error().c_str());
    return kEnvironmentFailure;
  }
  if (reply->is_error()) {
    const bool code = reply->text.starts_with("ERR ");
    return bad_input("fault: " + reply->text.substr(code ? 4 : 0));
  }
  std::fputs(reply->text.c_str(), stdout);
  if (reply->text.empty() || reply->text.back() != '\n') std::fputs("\n", stdout);
  return kOk;
}

}  // namespace

int fault_command(const Arguments& arguments) {
  Arguments words = arguments;
  std::uint16_t port = 0;
  if (words.size() >= 2 && words[0] == "--control") {
    const std::string& text = words[1];
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
    if (error != std::errc() || end != text.data() + text.size() || port == 0) {
      return bad_input("fault: --control " + text + ": expected a port");
    }
    words.erase(words.begin(), words.begin() + 2);
  }
  if (words.empty()) return bad_input("fault: no fault given; see holdfast fault --help");
  if (words[0] == "--help" || words[0] == "-h") return print_fault_help();
  Command command;
  if (words.size() > 1) {
    for (const auto& word : words) command.add(word);
  } else if (!sim::redis::split_words(words[0], command)) {
    return bad_input("fault: unbalanced quotes in: " + words[0]);
  }
  if (command.empty()) return bad_input("fault: no fault given; see holdfast fault --help");
  // Help does not need a running server.
  if (command.size() == 1 && command[0] == "help") return print_fault_help();
  if (port == 0) port = find_port();
  return port == 0 ? kBadInput : send_fault(port, command);
}

}  // namespace holdfast::cli
