// Tests that no setting is silently ignored. Each key in the JSON schemas needs a probe in
// settings.json. With each kind of lock, the probe must change the run or be rejected.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/run/expectations.h"
#include "scenarios/src/run/negative_controls.h"
#include "scenarios/src/run/scenario_runs.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::settings_test {
namespace {

using Json = nlohmann::ordered_json;
using ParseErrors = std::vector<model::ParseError>;

Json load(const std::string& path) {
  return Json::parse(std::ifstream(HOLDFAST_SOURCE_DIR "/" + path), nullptr, true,
                     /*ignore_comments=*/true);
}

const Json& table() {
  static const Json json = load("tests/scenarios/run/settings.json");
  return json;
}

// Adds "OWNER.KEY" for each property in `schema`. The owner is the enclosing definition.
void add_settings(const Json& schema, const std::string& owner, std::set<std::string>& settings) {
  if (!schema.is_structured()) return;
  for (const auto& member : schema.items()) {
    if (member.key() != "$defs" && member.key() != "properties") {
      add_settings(member.value(), owner, settings);
      continue;
    }
    for (const auto& child : member.value().items()) {
      if (member.key() == "properties") settings.insert(owner + "." + child.key());
      add_settings(child.value(), child.key(), settings);
    }
  }
}

// Applies an object of JSON pointers, the name of a context, or an array of these.
Json changed(Json document, const Json& changes) {
  if (changes.is_string())
    return changed(document, table().at("contexts").at(changes.get<std::string>()));
  for (const auto& change : changes.items()) {
    if (changes.is_array()) {
      document = changed(document, change.value());
    } else {
      document[Json::json_pointer(change.key())] = change.value();
    }
  }
  return document;
}

model::ParseResult parse(const Json& document) {
  return model::parse_text(document.dump(1), "probe.json");
}

// Describes what the clients and servers did, and the verdict. Omits the events that only repeat
// the configuration, because those change even if a setting is ignored.
std::string behaviour(const Json& document) {
  using enum history::Kind;
  const auto parsed = parse(document);
  if (const auto* errors = std::get_if<ParseErrors>(&parsed)) {
    ADD_FAILURE() << errors->front().text();
    return {};
  }
  const auto& scenario = std::get<model::Scenario>(parsed);
  simulated::SimRun run(scenario);
  const auto tally = run::tally_run(scenario, run.history(), run.run(1));
  std::string text = run::conclude(scenario, history::World::sim, 1, tally).met ? "met" : "not met";
  model::Scenario once = scenario;
  once.seeds = 1;
  text += run::uncaught_control(once);
  for (const auto& count : tally.checks) text += fmt::format(" {}/{}", count.held, count.violated);
  for (const history::Event& e : run.history().events) {
    if (e.kind <= acquire_called || e.kind > command_executed || e.is(release_called)) continue;
    text += fmt::format("\n{} {} {} {} {} {} {}", e.at, static_cast<int>(e.kind), e.actor, e.node,
                        run.history().tokens[e.token], e.raw_a, e.raw_b);
  }
  return text;
}

TEST(Settings, EveryKeyInTheSchemasHasAProbe) {
  std::set<std::string> settings;
  for (const std::string root : {"scenario", "protocol"})
    add_settings(load("scenarios/" + root + ".schema.json"), root, settings);
  for (const char* section : {"probes", "exempt"}) {
    for (const auto& probe : table().at(section).items()) {
      std::istringstream names(probe.key());
      for (std::string name; names >> name;)
        EXPECT_EQ(settings.erase(name), 1U) << name << " is unknown or listed twice";
    }
  }
  for (const std::string& name : settings)
    ADD_FAILURE() << name << " has no probe in settings.json";
}

class LockKind : public testing::TestWithParam<std::string> {
 protected:
  const Json base_ = changed(table().at("base"), GetParam());
};

TEST_P(LockKind, EverySettingTakesEffectOrIsRejected) {
  for (const auto& row : table().at("probes").items()) {
    SCOPED_TRACE(row.key());
    const Json& probe = row.value();
    const auto lists_lock = [&](const char* key) {
      const auto kinds = probe.value(key, std::set<std::string>());
      return kinds.contains(GetParam()) ||
             kinds.contains(base_.at("lock").contains("protocol") ? "protocols" : "library");
    };
    const Json without = changed(base_, probe.value("given", Json()));
    const Json with = changed(without, probe.at("set"));
    if (!lists_lock("rejected")) {
      EXPECT_TRUE(behaviour(with) != behaviour(without)) << "the setting is ignored";
      continue;
    }
    const auto parsed = parse(with);
    const auto* errors = std::get_if<ParseErrors>(&parsed);
    EXPECT_TRUE(errors != nullptr && errors->front().origin.line > 1) << "no located error";
  }
}

TEST_P(LockKind, EveryFailpointFiresOrIsRejected) {
  const Json schema = load("scenarios/scenario.schema.json");
  for (const Json& point :
       schema.at("$defs").at("on_point").at("properties").at("point").at("enum")) {
    Json paused = changed(base_, "on");
    paused["faults"][0]["on"]["point"] = point;
    if (point == "protocol_step" || point == "command_sent" || point == "line_printed") {
      EXPECT_TRUE(std::holds_alternative<ParseErrors>(parse(paused)));
      if (point != "protocol_step" || !base_.at("lock").contains("protocol")) continue;
      paused = changed(paused, "two-steps");
    }
    const auto scenario = std::get<model::Scenario>(parse(paused));
    simulated::SimRun run(scenario);
    run.run(1);
    EXPECT_EQ(std::ranges::count(run.history().events, history::Kind::process_paused,
                                 &history::Event::kind),
              1)
        << point;
  }
}

INSTANTIATE_TEST_SUITE_P(Settings, LockKind,
                         testing::Values("single", "redlock", "protocol", "quorum", "sequential"),
                         [](const auto& kind) { return kind.param; });

}  // namespace
}  // namespace holdfast::settings_test
