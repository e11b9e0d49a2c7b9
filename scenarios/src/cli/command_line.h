// The subcommands of `holdfast`. Each takes the arguments after its name and returns an exit code.
// See scenarios/docs/cli.md.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/cli/print.h"
#include "scenarios/src/engine/gate.h"
#include "scenarios/src/engine/runner.h"

namespace holdfast::cli {

using engine::kBadInput;
using engine::kEnvironmentFailure;
using engine::kFailed;
using engine::kInterrupted;
using engine::kOk;

using Arguments = std::vector<std::string>;

class Sharding;

int run_command(const Arguments& arguments, Sharding& sharding);
int sweep_command(const Arguments& arguments, Sharding& sharding);
int test_command(const Arguments& arguments, Sharding& sharding);
int list_command(const Arguments& arguments);
int new_command(const Arguments& arguments);

// Returns true if the environment variable CI is set, and is not "", "0" or "false".
bool is_in_ci();

// The program in the commands that reports suggest. It is argv[0], or "holdfast" in CI, because the
// reader of a CI log runs them on another machine.
extern std::string program_name;

// Returns `path` as an argument of such a command. A scenario of the catalogue gets its name, which
// also works on another machine. In CI, a path in the checkout becomes relative.
std::string path_word(const std::string& path);

// Returns the option with which such a command leaves the report in the folder `out` whole.
std::string replay_out_option(const std::string& out);

// Set by SIGINT and SIGTERM. Long-running work polls this flag.
extern std::atomic<bool> interrupted;

// Returns options with which the runner stops at Ctrl-C, and counts its runs in `progress`, as in
// "gc-pause: run 20 of 1,000; about 3 min left". `runs` is 0 if their number is not known.
engine::RunnerOptions runner_options(unsigned jobs, engine::Share share, Progress& progress,
                                     const std::string& prefix = "", std::uint64_t runs = 0);

// Thrown to end the command once the reason has been printed.
struct Exit {
  int code;
};

// Prints an error and throws Exit{kBadInput}.
[[noreturn]] void bad_input(const std::string& message);
// Prints `problem`, if there is one, and throws Exit{kEnvironmentFailure}.
void exit_on_error(const std::optional<std::string>& problem);

// Expands each argument to scenario files. An argument is a file, a folder (searched recursively)
// or, if no such path exists, the name of a catalogue scenario. No arguments means the whole
// catalogue. Throws Exit if an argument matches nothing, or if a link leads out of a folder.
std::vector<std::string> scenario_files(const std::vector<std::string>& paths);

// Sorts the files at `path` by the command that takes them. In a folder, skips dependencies, saved
// findings and the JSON files of other tools. Throws Exit if the path matches nothing, or if a
// baseline in the folder has no lock file.
struct ProjectFiles {
  Arguments lock_files, scenarios;
};
ProjectFiles project_files(const std::string& path);

// Like scenario_files(), but expands a folder to its lock files alone. A lock file with a typo or a
// syntax error is included, so that its error is reported. The default is the working directory.
Arguments lock_files(const Arguments& paths);

}  // namespace holdfast::cli
