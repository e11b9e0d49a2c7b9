// The internal command that runs each client process of a live run.
#include <cstdlib>

#include "scenarios/cli/command_line.h"
#include "scenarios/live/client/live_client.h"

namespace holdfast::cli {

int live_client_command(const Arguments& arguments) {
  if (arguments.size() != 1)
    bad_input("live-client is an internal command; use holdfast run --world live");
  return live::run_live_client(std::atoi(arguments[0].c_str()));
}

}  // namespace holdfast::cli
