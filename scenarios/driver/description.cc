#include "scenarios/driver/description.h"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <mutex>

#include "scenarios/driver/driver_process.h"

namespace holdfast::driver {
namespace {

std::atomic<bool> exec_allowed{false};

bool has_extend_step(const std::vector<scenario::Step>& steps) {
  return std::ranges::any_of(steps, [](const scenario::Step& step) {
    return step.kind == scenario::Step::Kind::extend || has_extend_step(step.steps);
  });
}

}  // namespace

Failure::Failure(const scenario::DriverSpec& driver, int code, const std::string& problem)
    : std::runtime_error(
          scenario::ParseError{driver.origin, "driver \"" + driver.name + "\" " + problem}.text()),
      exit_code(code) {}

void allow_exec() { exec_allowed = true; }
bool is_exec_allowed() { return exec_allowed; }

std::filesystem::path drivers_folder() {
  const char* const folder = std::getenv("HOLDFAST_DRIVERS");  // NOLINT(concurrency-mt-unsafe)
  return std::filesystem::absolute(folder != nullptr && *folder != 0 ? folder : HOLDFAST_DRIVERS);
}

const Description& describe(const scenario::Scenario& scenario,
                            const scenario::DriverSpec& driver) {
  static std::mutex mutex;
  static std::map<std::string, Description> known;
  const Launch launch(scenario, driver, scenario.sim ? "sim" : "live");
  const std::lock_guard lock(mutex);
  if (!known.contains(launch.id)) {
    auto process = std::make_unique<DriverProcess>(launch);
    known[launch.id] = process->description();
    if (scenario.sim) keep_process(std::move(process), scenario.clients.size());
  }
  return known[launch.id];
}

void check_drivers(const scenario::Scenario& scenario) {
  for (const scenario::ClientSpec& client : scenario.clients) {
    const scenario::DriverSpec* const driver = driver_of(scenario, client);
    if (driver == nullptr) continue;
    const Description& description = describe(scenario, *driver);
    if (scenario.live && !description.live) {
      throw Failure(*driver, Failure::kRejected,
                    "cannot run live; remove \"live\" from \"worlds\"");
    }
    if (!description.extend && has_extend_step(client.steps)) {
      throw Failure(*driver, Failure::kRejected,
                    "does not implement \"extend\"; remove that step from " + client.name);
    }
  }
}

}  // namespace holdfast::driver
