// usage: holdfast_fidelity_events SCENARIO SEEDS
//
// Simulates the seeds from 1 on, and prints one JSON array for each. It has the events that
// outcome.py needs, with the field names of a history file, and the lines that the programs have
// printed.
#include <iostream>
#include <nlohmann/json.hpp>
#include <string>

#include "reports/history/kind_names.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast {
namespace {

nlohmann::json events_of(simulated::SimRun& run, std::uint64_t seed, bool has_programs) {
  using enum history::Kind;
  auto events = nlohmann::json::array();
  if (has_programs) {
    for (const auto& line : run.record_messages(seed, 0)) {
      events.push_back(
          {{"at", line.at}, {"kind", "line"}, {"actor", line.client}, {"text", line.text}});
    }
  } else {
    run.run(seed);
  }

  const history::History& history = run.history();
  for (const history::Event& event : history.events) {
    if (!event.is(acquire_returned, section_left, node_started, node_crashed, node_promoted,
                  node_demoted, process_crashed)) {
      continue;
    }
    events.push_back({{"at", event.at},
                      {"kind", kind_name(event.kind)},
                      {"actor", history.actors[event.actor]},
                      {"node", history.nodes[event.node]},
                      {"a", event.raw_a}});
  }
  return events;
}

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) try {
  using namespace holdfast;
  if (argc != 3) throw std::invalid_argument("expected a scenario and a number of seeds");
  model::allow_exec();
  const auto parsed = model::parse_file(argv[1]);
  if (const auto* errors = std::get_if<1>(&parsed))
    throw std::invalid_argument(errors->front().text());

  const auto& scenario = std::get<model::Scenario>(parsed);
  simulated::SimRun run(scenario);
  for (std::uint64_t seed = 1; seed <= std::stoull(argv[2]); ++seed) {
    std::cout << events_of(run, seed, scenario.application.has_value()) << '\n';
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
