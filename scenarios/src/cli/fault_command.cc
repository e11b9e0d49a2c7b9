// `holdfast fault` injects a fault into a running `holdfast serve`.
#include <fmt/format.h>

#include <chrono>

#include "scenarios/src/cli/command_line.h"
#include "scenarios/src/worlds/live/backends/redis/command_connection.h"
#include "scenarios/src/worlds/serve/control_path.h"
#include "scenarios/src/worlds/serve/fault_command_handler.h"
#include "sim/redis/text/split_words.h"

namespace holdfast::cli {
namespace {

constexpr auto kReplyTimeout = std::chrono::seconds(10);

int print_fault_help() {
  print(
      fmt::format("usage: holdfast fault [--control PATH] 'FAULT'\n"
                  "Injects a fault into a `holdfast serve` process on this machine.\n\n{}\n"
                  "example: holdfast fault 'clock n1 +10s'\n",
                  serve::FaultCommandHandler::help()));
  return kOk;
}

// Returns the control socket of the only running `holdfast serve`. Otherwise throws Exit.
std::string find_control_socket() {
  const auto served = serve::running_services();
  if (served.size() == 1) return served.front();
  if (served.empty()) {
    bad_input(
        "fault: no `holdfast serve` is running for this user; start one or pass --control PATH");
  }
  print_error("fault: several `holdfast serve` processes are running; choose one:");
  for (const auto& path : served) print_note("  --control " + path);
  throw Exit{kBadInput};
}

// Sends the fault to the control socket and prints the reply. Throws Exit if that fails.
int send_fault(const std::string& path, const Command& words) {
  live::CommandConnection connection(path, 0);
  const auto reply = connection.try_call(words, kReplyTimeout);
  if (!reply) exit_on_error("fault: control socket " + path + ": " + connection.last_error());
  if (reply->is_error()) {
    const bool has_error_code = reply->text.starts_with("ERR ");
    bad_input("fault: " + reply->text.substr(has_error_code ? 4 : 0));
  }
  print(reply->text.ends_with('\n') ? reply->text : reply->text + "\n");
  return kOk;
}

}  // namespace

int fault_command(const Arguments& arguments) {
  Arguments words = arguments;
  std::string path;
  if (words.size() >= 2 && words[0] == "--control") {
    path = words[1];
    words.erase(words.begin(), words.begin() + 2);
  }
  if (!words.empty() && (words[0] == "--help" || words[0] == "-h")) return print_fault_help();

  // The fault is either several arguments, or one that is split as redis-cli would split it.
  Command command;
  if (words.size() != 1) {
    for (const auto& word : words) command.add(word);
  } else if (!sim::redis::split_words(words[0], command)) {
    bad_input("fault: unbalanced quotes in: " + words[0]);
  }
  if (command.empty()) bad_input("fault: no fault given; see holdfast fault --help");

  // Help does not need a running server.
  if (command.size() == 1 && command[0] == "help") return print_fault_help();
  return send_fault(path.empty() ? find_control_socket() : path, command);
}

}  // namespace holdfast::cli
