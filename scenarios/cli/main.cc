// The entry point of the `holdfast` program.
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <string>
#include <string_view>
#include <system_error>
#include <variant>

#include "scenarios/cli/command_line.h"
#include "scenarios/cli/parse_arguments.h"
#include "scenarios/cli/sharding.h"
#include "scenarios/driver/description.h"
#include "scenarios/live/client/live_client.h"

namespace holdfast::cli {

std::atomic<bool> interrupted{false};
std::string program_name = "holdfast";

bool print_error(const std::optional<std::string>& problem) {
  if (!problem) return false;
  // Errors quote misplaced arguments, which may be URLs with credentials.
  std::string text = *problem;
  const std::size_t first = text.find("://");
  const std::size_t last = text.rfind('@');
  if (last != text.npos && first < last) text.replace(first, last - first, "://***");
  std::fprintf(stderr, "holdfast: %s\n", text.c_str());
  return true;
}

void bad_input(const std::string& message) {
  print_error(message);
  throw Exit{kBadInput};
}

void exit_on_error(const std::optional<std::string>& problem) {
  if (print_error(problem)) throw Exit{kEnvironmentFailure};
}

namespace {

using PlainCommand = int (*)(const Arguments&);
using ShardedCommand = int (*)(const Arguments&, const Sharding&);

int merge_command(const Arguments& arguments);

struct CommandRow {
  std::string_view name;
  std::variant<PlainCommand, ShardedCommand> run;
  std::string_view what;
};

constexpr std::array kCommands{
    CommandRow{"explore", explore_command, "search for the faults that break a lock"},
    CommandRow{"run", run_command, "run scenarios and check their invariants"},
    CommandRow{"sweep", sweep_command, "measure violation rates and costs as one setting varies"},
    CommandRow{"compare", compare_command, "run several locks through the same faults"},
    CommandRow{"check", check_command, "check a production lock log or a Jepsen history"},
    CommandRow{"merge", merge_command, "combine the results of a command that ran with --shard"},
    CommandRow{"list", list_command, "list the catalogue of scenarios by topic"},
    CommandRow{"new", new_command, "print a commented starter scenario"},
    CommandRow{"report", report_command, "regenerate the reports of a finished run"},
    CommandRow{"serve", serve_command, "expose a scenario's simulated servers to any Redis client"},
    CommandRow{"fault", fault_command, "inject a fault into a running `holdfast serve`"},
};

// Calls the command that wrote the shards again, with their results.
int merge_command(const Arguments& arguments) {
  po::options_description options(
      "usage: holdfast merge DIR... [options]\n"
      "Combines the shards of run, explore or sweep in these folders. Reports and exit code are\n"
      "those of the unsharded command. Use the shards' working directory and "
      "executable.\n\noptions");
  auto add = options.add_options();
  add("out", po::value<std::string>(), "folder for the reports (default: the first DIR)");
  add("allow-exec", kAllowExecHelp);
  const auto [values, folders] = parse_arguments("merge", arguments, options);
  const auto sharding = Sharding::from_folders(folders);
  const std::string& name = sharding.command().at(0);
  Arguments original{"--out",
                     values.contains("out") ? values["out"].as<std::string>() : folders[0]};
  original.insert(original.end(), sharding.command().begin() + 1, sharding.command().end());
  for (const auto& row : kCommands) {
    if (row.name == name) return std::get<ShardedCommand>(row.run)(original, sharding);
  }
  bad_input("merge: the shards name the unknown command '" + name + "'");
}

void print_help() {
  std::printf(
      "Holdfast tests Redis locks under faults, in simulation and on real servers.\n"
      "\nusage: holdfast COMMAND [options]\n       holdfast COMMAND --help\n\n");
  for (const auto& row : kCommands) {
    std::printf("  %-8s %s\n", std::string(row.name).c_str(), std::string(row.what).c_str());
  }
  std::printf(
      "\nexample: holdfast run gc-pause --explain\n"
      "\nexit codes: 0 all expectations met, 1 an expectation was not met, 2 bad usage or input,\n"
      "            3 environment failure (Redis, a port or the disk), 130 interrupted\n");
}

extern "C" void on_signal(int) { interrupted.store(true); }

int dispatch(const std::string& command, const Arguments& rest) {
  if (command == "live-client") {  // Runs one client process of a live run.
    if (rest.size() == 1) return live::run_live_client(std::atoi(rest[0].c_str()));
    bad_input("live-client is an internal command; use holdfast run --world live");
  }
  for (const auto& row : kCommands) {
    if (row.name != command) continue;
    if (const auto* plain = std::get_if<PlainCommand>(&row.run)) return (*plain)(rest);
    return std::get<ShardedCommand>(row.run)(rest, Sharding::from_arguments(command, rest));
  }
  bad_input("unknown command '" + command + "'; see holdfast --help");
}

// Flushes stdout and turns a write error into exit code 3. A closed pipe, as in `holdfast list |
// head`, is not an error.
int with_output_checked(int code) {
  errno = 0;
  if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return code;
  if (errno == 0) {  // An earlier write failed. Write again to get its errno.
    std::fputc('\n', stdout);
    std::fflush(stdout);
  }
  const int reason = errno;
  pollfd out{STDOUT_FILENO, POLLOUT, 0};
  poll(&out, 1, 0);
  if (reason == EPIPE || (out.revents & POLLERR) != 0) return code;
  const std::string why = reason == 0 ? "" : ": " + std::generic_category().message(reason);
  std::fprintf(stderr, "holdfast: cannot write to standard output%s\n", why.c_str());
  return code == kOk || code == kNotMet ? kEnvironmentFailure : code;
}

int run(const Arguments& all) {
  if (all.empty() || all[0] == "--help" || all[0] == "-h" || all[0] == "help") {
    print_help();
    return all.empty() ? kBadInput : kOk;
  }
  if (all[0] == "--version") {
    std::printf("holdfast %s\n", HOLDFAST_VERSION);
    return kOk;
  }
  try {
    return dispatch(all[0], Arguments(all.begin() + 1, all.end()));
  } catch (const Exit& exit) {
    return exit.code;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "holdfast: %s\n", error.what());
    const auto* const failure = dynamic_cast<const driver::Failure*>(&error);
    return failure != nullptr ? failure->exit_code : kEnvironmentFailure;
  }
}

}  // namespace
}  // namespace holdfast::cli

int main(int argc, char** argv) {
  using namespace holdfast::cli;
  std::signal(SIGINT, on_signal);
  std::signal(SIGTERM, on_signal);
  std::signal(SIGPIPE, SIG_IGN);
  if (argc > 0) program_name = argv[0];
  return with_output_checked(run(Arguments(argv + 1, argv + argc)));
}
