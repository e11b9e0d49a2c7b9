// The entry point of the `holdfast` program.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <new>
#include <string>
#include <string_view>
#include <variant>

#include <holdfast/version.h>

#include "reports/text/plain_text.h"
#include "scenarios/src/cli/command_line.h"
#include "scenarios/src/cli/old_reports.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/cli/sharding.h"
#include "scenarios/src/cli/time_left.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/search/shrink.h"
#include "scenarios/src/util/memo.h"
#include "scenarios/src/util/stop.h"
#include "scenarios/src/util/work.h"
#include "scenarios/src/worlds/live/client/live_client.h"

namespace holdfast::cli {

std::atomic<bool> interrupted{false};
bool is_in_ci() {
  const char* const set = std::getenv("CI");  // NOLINT(concurrency-mt-unsafe): nothing changes it
  const std::string_view value = set == nullptr ? "" : set;
  return !value.empty() && value != "0" && value != "false";
}

std::string program_name = "holdfast";

engine::RunnerOptions runner_options(unsigned jobs, engine::Share share, Progress& progress,
                                     const std::string& prefix, std::uint64_t runs) {
  const std::string of_all = runs == 0 ? "" : " of " + report::grouped(share.size(runs));
  const auto left = std::make_shared<TimeLeft>(share.size(runs), jobs);
  const auto count = [=, &progress] { left->count_run(progress, prefix, of_all); };
  return {jobs, share, [] { return interrupted.load(); }, count};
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
using ShardedCommand = int (*)(const Arguments&, Sharding&);

int merge_command(const Arguments& arguments);

struct CommandRow {
  std::string_view name;
  std::variant<PlainCommand, ShardedCommand> run;
  std::string_view what;
};

// --help prints a blank line after the everyday commands.
constexpr std::size_t kEverydayCommands = 3;
constexpr std::array kCommands{
    CommandRow{"new", new_command, "write a starter for your own lock, or print a scenario"},
    CommandRow{"test", test_command,
               "put a lock through all faults, and fail on a bug or a worse result"},
    CommandRow{"run", run_command, "run scenarios, and check their expectations"},
    CommandRow{"sweep", sweep_command, "measure violation rates and costs as one setting varies"},
    CommandRow{"list", list_command, "list the catalogue of scenarios by topic"},
    CommandRow{"merge", merge_command, "combine the results of commands that ran with --shard"},
};

// Reads the shards of a merge. If they are unusable, their command is unknown, so the old reports
// of every such command are removed.
Sharding read_shards(const ParsedArguments& merge) try {
  return Sharding::from_folders(merge.positional);
} catch (const Exit&) {
  if (merge.positional.empty()) throw;
  const std::string out =
      merge.values.contains("out") ? read_out(merge.values) : merge.positional[0];
  remove_old_copies(out, merge.values);
  for (const char* command : {"run", "test", "sweep"}) {
    const FolderReservation folder(command, out, /*is_shard=*/true);
    remove_old_reports(command, out);
  }
  throw;
}

// Calls the command that wrote the shards again, with their results.
int merge_command(const Arguments& arguments) {
  po::options_description options(
      "usage: holdfast merge DIR... [options]\n"
      "Combines the shards of run, test or sweep in these folders. Reports and exit code are\n"
      "those of the unsharded command. Use the shards' working directory and "
      "executable.\n\noptions");
  auto add = options.add_options();
  add("out", po::value<std::string>(), "folder for the reports (default: the first DIR)");
  add("junit", po::value<std::string>(), "as for run");
  add("json", po::value<std::string>(), "as for run");
  add("save-in", po::value<std::string>(), "as for test");
  add("confirm-live", "as for test");
  add("update", "as for test");
  add("allow-exec", "trust the shards and their scenarios, which may then run any program");

  ParsedArguments parsed = parse_arguments("merge", arguments, options);
  auto sharding = read_shards(parsed);
  std::erase(parsed.options, "--allow-exec");  // It has taken effect.
  if (!parsed.values.contains("out")) parsed.options.push_back("--out=" + parsed.positional[0]);

  const auto* const row = std::ranges::find(kCommands, sharding.command_name(), &CommandRow::name);
  if (row == kCommands.end() || !std::holds_alternative<ShardedCommand>(row->run)) {
    bad_input("merge: the shards are not from run, test or sweep");
  }

  // The command reads the saved results, so only it can find them malformed or false.
  try {
    return std::get<ShardedCommand>(row->run)(parsed.options, sharding);
  } catch (const nlohmann::json::exception&) {
    bad_input(kDamagedShards);
  } catch (const std::out_of_range&) {  // A finding has a name that does not exist.
    bad_input(kDamagedShards);
  } catch (const search::NotReproducible&) {
    bad_input(kDamagedShards);
  }
}

void print_help() {
  print(
      "Holdfast tests Redis locks under faults, in simulation and on real servers.\n"
      "\nusage: holdfast COMMAND [options]\n       holdfast COMMAND --help\n\n");
  for (std::size_t i = 0; i < kCommands.size(); ++i) {
    print(fmt::format("{}  {:<8} {}\n", i == kEverydayCommands ? "\n" : "", kCommands[i].name,
                      kCommands[i].what));
  }
  print(
      "\nexample: holdfast new mylock --driver python && holdfast test\n"
      "\nexit codes: 0 passed, 1 a bug, a worse result or an expectation that was not met,\n"
      "            2 bad usage or input, 3 environment failure (a driver, Redis or the disk),\n"
      "            130 interrupted\n");
}

extern "C" void exit_at_once(int) { _exit(kInterrupted); }

// After a signal, a command must end within two seconds. It may spend most of that time on
// reporting what it has found.
extern "C" void on_signal(int) {
  interrupted.store(true);
  util::stop_all_after(std::chrono::milliseconds(1400));

  // As a last resort, exit on an alarm: a single Lua instruction can take very long, and cannot be
  // interrupted.
  constexpr unsigned kSecondsUntilExit = 10;
  if (std::signal(SIGALRM, exit_at_once) != exit_at_once) alarm(kSecondsUntilExit);
}

// Prints a note the first time that a driver is compiled. Thread-safe.
void note_compiling(const std::string& driver) {
  static util::Memo<std::string, bool> noted;
  noted.get(driver, [&] {
    print_note("Compiling " + driver + "...");
    return true;
  });
}

// Prints a note when a driver's first slow start is under way, and another when it is over.
// Thread-safe.
void note_slow_start(const std::string& driver, std::optional<Duration> took) {
  static util::Memo<std::string, bool> noted;
  noted.get((took ? "started " : "starting ") + driver, [&] {
    print_note(took ? fmt::format("{} took {:.1f} s to start. Each of --jobs starts it again.",
                                  driver, std::chrono::duration<double>(*took).count())
                    : "Starting " + driver + "...");
    return true;
  });
}

void note_slow_connect(const std::string& driver, Duration took) {
  const char* const advice =
      model::driver_language(driver) == "java"
          ? "Start only the beans that the lock needs, and write no key during the start."
          : "That is connect, and all imports if one of them writes a key. Import at the "
            "top of the driver, where REDIS_URL is already set, and write no key on import.";
  print_note(fmt::format(
      "The set-up of {} takes {:.1f} s, and runs again for each client of every run. {}", driver,
      std::chrono::duration<double>(took).count(), advice));
}

// Tests and benchmarks read this line. See tests/README.md.
void print_work() {
  const util::Work& work = util::total_work;
  print_note(fmt::format("work: {} simulations, {} events, {} steps", work.simulations.load(),
                         work.events.load(), work.steps.load()));
}

// Runs the named subcommand and returns its exit code.
int dispatch(const std::string& command, const Arguments& rest) {
  if (command == "live-client") {  // Runs one client process of a live run.
    if (rest.size() == 1) return live::run_live_client(std::atoi(rest[0].c_str()));
    bad_input("live-client is an internal command; use holdfast run --world live");
  }

  for (const auto& row : kCommands) {
    if (row.name != command) continue;
    if (const auto* plain = std::get_if<PlainCommand>(&row.run)) return (*plain)(rest);
    Sharding sharding;
    return std::get<ShardedCommand>(row.run)(rest, sharding);
  }
  bad_input("unknown command '" + command + "'; see holdfast --help");
}

void print_out_of_memory() {
  print_without_allocating(
      "holdfast: out of memory; use fewer --jobs, or shorten the scenario's runs\n");
}

std::terminate_handler default_terminate = nullptr;

// No exception can leave a coroutine, so a failed allocation in a simulated client ends up here.
[[noreturn]] void on_terminate() {
  try {
    if (const auto failure = std::current_exception()) std::rethrow_exception(failure);
  } catch (const std::bad_alloc&) {
    print_out_of_memory();
    _exit(kEnvironmentFailure);
  } catch (...) {  // NOLINT(bugprone-empty-catch): the default handler prints it.
  }
  default_terminate();
  std::abort();
}

// Runs the command line. Prints any exception and turns it into an exit code.
int run(const Arguments& all) {
  if (all.empty() || all[0] == "--help" || all[0] == "-h" || all[0] == "help") {
    print_help();
    return all.empty() ? kBadInput : kOk;
  }
  if (all[0] == "--version") {
    print("holdfast " HOLDFAST_VERSION "\n");
    return kOk;
  }

  try {
    return dispatch(all[0], Arguments(all.begin() + 1, all.end()));
  } catch (const Exit& exit) {
    return exit.code;
  } catch (const util::Stopped&) {
    return kInterrupted;
  } catch (const model::NotPermitted& error) {
    print_error(error.what());
    return kBadInput;
  } catch (const std::bad_alloc&) {
    print_out_of_memory();
    return kEnvironmentFailure;
  } catch (const std::exception& error) {
    print_note(std::string("holdfast: ") + error.what());
    const auto* const failure = dynamic_cast<const external::Failure*>(&error);
    return failure != nullptr ? failure->exit_code : kEnvironmentFailure;
  }
}

}  // namespace
}  // namespace holdfast::cli

int main(int argc, char** argv) {
  using namespace holdfast::cli;
  std::signal(SIGINT, on_signal);
  std::signal(SIGTERM, on_signal);
  if (std::signal(SIGHUP, on_signal) == SIG_IGN) std::signal(SIGHUP, SIG_IGN);  // As with nohup.
  std::signal(SIGPIPE, SIG_IGN);
  default_terminate = std::set_terminate(on_terminate);
  if (argc > 0 && !is_in_ci()) program_name = holdfast::model::shell_word(argv[0]);
  holdfast::external::on_compiling = note_compiling;
  holdfast::external::on_slow_start = note_slow_start;
  holdfast::external::on_slow_connect = note_slow_connect;

  const Arguments arguments(argv + 1, argv + argc);
  learn_secrets(arguments);
  const int code = run(arguments);
  // NOLINTNEXTLINE(concurrency-mt-unsafe): never modified
  if (std::getenv("HOLDFAST_COUNT_WORK") != nullptr) print_work();
  const bool output_lost = print_error(output_error());
  return output_lost && (code == kOk || code == kFailed) ? kEnvironmentFailure : code;
}
