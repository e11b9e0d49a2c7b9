// Tests the classification of violations, the planned and the random trials, shrinking and tested
// fixes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <set>

#include "scenarios/src/analysis/expectations.h"
#include "scenarios/src/model/files/catalogue_files.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/search/findings.h"
#include "scenarios/src/search/plan.h"
#include "scenarios/src/search/sites.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::search {
namespace {

using Json = nlohmann::json;
using model::Scenario;
using Overrides = std::map<std::string, std::string>;

const std::string kScenarios = HOLDFAST_SOURCE_DIR "/scenarios/";

Subject example(const std::string& name, const Overrides& set = {}) {
  const std::string file = kScenarios + "examples/locks/" + name + ".json";
  return std::get<Subject>(parse_subject(model::read_text_file(file).value_or(""), file, set));
}

// Returns a shipped protocol with a TTL of 2 s, changed by a JSON merge patch.
Subject with_protocol(const std::string& name, const std::string& patch = "{}") {
  const auto text = model::read_text_file(kScenarios + "protocols/" + name + ".json");
  Json protocol = Json::parse(text.value_or(""), nullptr, true, true);
  protocol["lease"] = "2s";
  if (protocol.contains("every")) protocol["every"] = "700ms";
  protocol.merge_patch(Json::parse(patch));
  return example(protocol.contains("quorum") ? "redlock" : "single",
                 {{"/lock", Json({{"protocol", protocol}, {"request_timeout", "250ms"}}).dump()}});
}

std::optional<Example> first_bug(const Subject& subject, std::uint64_t runs) {
  std::string group;
  SearchOptions options{.runs = runs, .should_stop = [&] { return !group.empty(); }};
  options.on_run = [&](const std::vector<check::Finding>& found) {
    if (!found.empty() && found.front().is_bug()) group = found.front().key();
  };
  const SearchResult result = search(subject, options);
  EXPECT_EQ(result.unfinished, 0U);
  EXPECT_GT(result.totals.grants, 0U);
  if (group.empty()) return std::nullopt;
  return shrink(subject, result.examples.at(group), [] { return false; });
}

void expect_small_bug(const Subject& subject) {
  const auto bug = first_bug(subject, 3'000);
  if (!bug) FAIL() << "no bug in " << subject.setup;
  EXPECT_TRUE(bug->finding.is_bug());
  EXPECT_LE(Json::parse(bug->trial)["faults"].size(), 3U) << bug->trial;
  EXPECT_LE(Json::parse(bug->trial)["clients"].size(), 3U) << bug->trial;
}

void expect_no_bug(const Subject& subject, std::uint64_t runs) {
  const auto bug = first_bug(subject, runs);
  if (bug) FAIL() << bug->finding.slug() << "\n" << subject.file_text(bug->trial);
}

std::string renewal(const std::string& every, const std::string& ttl = "$lease_ms") {
  return R"({ "every": ")" + every + R"(", "renew": [ { "expect": 1, "send": ["EVAL", )" +
         "\"if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end "
         "return redis.call('pexpire', KEYS[1], ARGV[2])\", \"1\", \"$key\", \"$token\", \"" +
         ttl + "\"] } ] }";
}

std::uint64_t fingerprint_of(const Scenario& scenario) {
  simulated::SimRun run(scenario);
  run.run(kTrialSeed);
  return run.history().fingerprint;
}

// Describes the fields of the faults, including those that the parser derives.
std::vector<std::string> fault_summaries(const Scenario& scenario) {
  std::vector<std::string> all;
  for (const model::FaultSpec& fault : scenario.faults) {
    all.push_back(fault.describe() + (fault.is_recorded ? " in a trace, " : ", ") +
                  std::to_string(fault.duration.value_or(Duration()).count()));
  }
  return all;
}

// Writes the scenario's clients and faults and parses them again. With `simulate`, also expects
// the same run.
void expect_round_trip(const Scenario& scenario, bool simulate) {
  const std::string text = trial_text(scenario);
  SCOPED_TRACE(scenario.name + ": " + text);
  const auto parsed = model::parse_workload(scenario, text);
  const auto* again = std::get_if<Scenario>(&parsed);
  ASSERT_NE(again, nullptr) << std::get<1>(parsed).front().text();

  EXPECT_EQ(trial_text(*again), text);
  EXPECT_EQ(client_names(*again), client_names(scenario));
  EXPECT_EQ(fault_summaries(*again), fault_summaries(scenario));
  if (simulate) {
    EXPECT_EQ(fingerprint_of(*again), fingerprint_of(scenario));
  }
}

TEST(TrialText, RestoresTheClientsAndFaultsOfTheCatalogue) {
  const auto files = model::catalogue_files(kScenarios + "catalogue");
  ASSERT_FALSE(files.empty());
  for (const std::string& file : files) {
    const auto scenario = std::get<Scenario>(model::parse_file(file));
    expect_round_trip(scenario, scenario.sim && !uses_drivers(scenario));
  }
}

TEST(TrialText, KeepsEveryOption) {
  const Json written = Json::parse(R"({
    "clients": {
      "A": { "abort_on_loss": true, "clock": { "offset": "-1s", "rate_ppm": 5 },
             "steps": [ { "acquire": "k", "wait": "1s", "ttl": "1.5s", "on_failure": "skip" },
                        { "read": "data" }, { "write": "data", "add": -1, "if_above": 0 },
                        { "write": "data", "value": 7 }, { "check_held": "k" } ] },
      "B": { "lock": { "driver": "redis-py", "options": { "a": null }, "watchdog": true },
             "steps": [] },
      "w": { "count": 3, "distinct_keys": 2, "steps": [ { "repeat": "forever", "steps": [
               { "acquire_all": ["y", "x"], "on_failure": "stop" },
               { "work": { "exponential": "1s" } }, { "release_all": ["x", "y"] } ] } ] } },
    "faults": [
      { "crash": "each w", "restart_after": { "uniform": ["1s", "2s"] },
        "at": "0s", "every": "9s" },
      { "delay": ["each w", "n1"], "by": "1s", "for": "1s", "at": "1s", "every": "9s" },
      { "clock": "n1", "slew": "-7ns", "rate_ppm": 999999, "at": "1s" },
      { "promote": "n1r", "old_master_returns_after": "1s", "at": "2s" },
      { "restart": "n1", "persistence": "none", "at": "1s", "probability": 0.25, "within": "1s" } ],
    "until": "60s" })");
  const auto scenario = example("replica").parse(written.dump());
  if (!scenario) FAIL() << "the trial is invalid";
  EXPECT_EQ(Json::parse(trial_text(*scenario)), written);
}

// The search does not parse its trials, but a finding must be a valid file with the same run.
TEST(Swarm, GeneratesOnlyTrialsThatTheParserAccepts) {
  for (const std::string& file : model::json_files(kScenarios + "examples/locks")) {
    const Subject subject = example(model::stem(file));
    for (std::uint64_t i = 0; i < 100; ++i) {
      const auto scenario = subject.scenario_of(random_trial(subject, {}, 1, i));
      if (!scenario) FAIL() << file << ": trial " << i << " is invalid";
      expect_round_trip(*scenario, i < 3);
    }
  }
}

TEST(PlannedTrials, AreValidFilesInWhichAClientGetsTheLock) {
  for (const std::string& file : model::json_files(kScenarios + "examples/locks")) {
    const Subject subject = example(model::stem(file));
    const std::vector<PlannedTrial> trials = plan_trials(subject, {});
    EXPECT_GT(trials.size(), 25U);
    for (const PlannedTrial& one : trials) {
      const auto scenario = subject.scenario_of(one.completed().trial);
      if (!scenario) FAIL() << file;
      expect_round_trip(*scenario, /*simulate=*/false);

      // The trials of a site differ only in their fault, and simulating all takes a minute.
      if (!one.site.empty() && (&one - trials.data()) % 13 != 0) continue;
      simulated::SimRun run(*scenario);
      EXPECT_GT(run.run(kTrialSeed).grants, 0U) << trial_text(*scenario);
    }
  }
}

// Builds the trials of a lock on one server, including those for its error paths.
void expect_valid_plan(const Json& lock) {
  SCOPED_TRACE(lock.dump());
  const Subject subject = example("single", {{"/lock", lock.dump()}});
  const std::vector<PlannedTrial> plan = plan_trials(subject, {});
  EXPECT_GT(plan.size(), 25U);
  for (const PlannedTrial& one : plan) {
    std::vector<Trial> trials = one.error_path ? one.error_path() : std::vector<Trial>();
    trials.push_back(one.trial);
    for (const Trial& trial : trials) {
      const auto scenario = subject.scenario_of(trial);
      if (!scenario) FAIL() << one.fault;
      const std::vector<std::string> names = client_names(*scenario);
      ASSERT_EQ(std::set(names.begin(), names.end()).size(), names.size()) << one.fault;
      if (one.site.empty()) expect_round_trip(*scenario, /*simulate=*/false);
    }
  }
}

// Varies the TTL from 30 ms to a day, and the retry delay from a small part of it to a multiple.
void expect_valid_plans(Json lock) {
  for (const int ttl : {30, 30'000, 86'400'000}) {
    for (const int retry : {ttl / 10, ttl / 3, 2 * ttl}) {
      lock["ttl"] = std::to_string(ttl) + "ms";
      lock["retry"] = std::to_string(retry) + "ms";
      expect_valid_plan(lock);
    }
  }
}

Json plain_lock(const Json& options) {
  model::allow_exec();
  setenv("HOLDFAST_PYTHON", "/usr/bin/python3", 1);  // NOLINT(concurrency-mt-unsafe): one thread
  return {{"driver", HOLDFAST_SOURCE_DIR "/tests/fixtures/locks/plain_lock.py"},
          {"options", options}};
}

TEST(PlanGrid, EveryProtocolAndTimingGivesValidTrials) {
  for (const char* lock :
       {R"({ "reentrant": true })", R"({ "protocol": "get-then-del" })",
        R"({ "protocol": "read-write" })", R"({ "protocol": "semaphore", "permits": 3 })"}) {
    expect_valid_plans(Json::parse(lock));
  }
}

TEST(PlanGrid, EveryDeclarationAndTimingGivesValidTrials) {
  for (const char* options :
       {"{}", R"({ "wait": "once", "extend": true })",
        R"({ "wait": "limited", "read_mode": true })", R"({ "wait": "unlimited" })"}) {
    expect_valid_plans(plain_lock(Json::parse(options)));
  }
}

TEST(PlanGrid, SlowPollerWithAnErrorPathGivesValidTrials) {
  Json lock = plain_lock(Json::object());
  lock.update({{"ttl", "30s"}, {"retry", "10s"}});
  expect_valid_plan(lock);
}

TEST(PlanGrid, SingleAttemptsDoNotMultiplyWithTheTtl) {
  const auto commands = [](const char* ttl) {
    Json lock = plain_lock({{"wait", "once"}});
    lock["ttl"] = ttl;
    const Subject subject = example("single", {{"/lock", lock.dump()}});
    const Scenario crowd =
        subject.scenario_of(plan_trials(subject, {}).front().trial).value_or(Scenario());
    simulated::SimRun run(crowd);
    run.run(kTrialSeed);
    return run.client_commands();
  };
  EXPECT_LT(commands("1h"), 2 * commands("5s"));
}

TEST(Swarm, GivesAllMembersOfAGroupTheSameTiming) {
  const Subject subject = example("single", {{"/clients", R"({ "w": { "count": 3, "steps": [
      { "acquire": "job", "wait": "9s" }, { "work": "1s" }, { "release": "job" } ] } })"}});
  for (std::uint64_t i = 0; i < 10; ++i) {
    const auto scenario = subject.scenario_of(random_trial(subject, {}, 1, i));
    if (!scenario) FAIL() << "trial " << i << " is invalid";
    expect_round_trip(*scenario, true);
  }
}

TEST(Swarm, RejectsTrialsThatNoFileCanHold) {
  const Subject subject = example("single");
  const Workload workload = plan_trials(subject, {}).front().trial.workload;
  const model::FaultSpec crash{
      .effect = model::Crash{.restart_after = Ms(1)}, .target = "A", .when = {.at = Ms(1)}};
  Trial trial{workload, std::vector(model::kMaxClientRestarts, crash)};
  EXPECT_TRUE(subject.scenario_of(trial));
  trial.faults.push_back(crash);
  EXPECT_FALSE(subject.scenario_of(trial));

  Trial too_long{workload};
  too_long.workload.clients[1].steps[0].duration = model::kMaxDuration + Ms(1);
  EXPECT_FALSE(subject.scenario_of(too_long));

  // The server is renamed, so the client B does not collide with it.
  EXPECT_TRUE(
      example("single", {{"/servers/B", R"({ "replica_of": "n1" })"}}).scenario_of({workload}));
}

TEST(Classify, SeparatesBugsFromLimitsInTheCatalogue) {
  const Overrides expected{{"gc-pause", "limit-pause"},
                           {"work-longer-than-lease", "limit-long-work"},
                           {"read-before-lock", "limit-late-access"},
                           {"failover-loses-lock", "limit-failover"},
                           {"redlock-amnesia", "limit-restart"},
                           {"flushed-twice", "limit-eviction"},
                           {"redlock-clock-step", "limit-server-clock"},
                           {"bare-del", "bug-deleted-by-non-owner"},
                           {"setnx-expire-crash", "bug-key-without-ttl"},
                           {"try-lock-wall-clock", "weakness-wall-clock"}};
  std::size_t compared = 0;
  for (const std::string& file : model::catalogue_files(kScenarios + "catalogue")) {
    const auto model = std::get<Scenario>(model::parse_file(file));
    simulated::SimRun run(model);
    const auto violations = engine::classify(model, run.history(), run.run(1));
    if (violations.empty()) continue;
    EXPECT_TRUE(model.lock.protocol() || violations.front().is_limit())
        << file << ": " << violations.front().slug();
    if (!expected.contains(model.name)) continue;
    EXPECT_EQ(violations.front().slug(), expected.at(model.name));
    ++compared;
  }
  EXPECT_EQ(compared, expected.size());
}

TEST(Swarm, FindsAndShrinksTheBugOfEveryBrokenProtocol) {
  for (const std::string& file : model::json_files(kScenarios + "protocols")) {
    const std::string name = model::stem(file);
    const bool is_correct = name == "set-nx-px" || name == "semaphore" || name == "read-write";
    if (name == "pxat-client-clock" || name == "try-lock-wall-clock") {
      const SearchResult result = search(with_protocol(name), {.filter = {{"clock"}}, .runs = 200});
      EXPECT_TRUE(result.examples.contains("weakness-wall-clock")) << name;
      continue;
    }
    if (!is_correct && name != "get-then-expire") expect_small_bug(with_protocol(name));
  }
}

TEST(Swarm, ExceedsThePermitsAndMixesTheModes) {
  const auto shared = [](const char* protocol, int permits) {
    const Json lock = {{"protocol", protocol}, {"permits", permits}, {"ttl", "2s"}};
    return example("single", {{"/lock", lock.dump()}});
  };
  expect_no_bug(shared("semaphore", 2), 200);
  expect_no_bug(shared("read-write", 1), 200);

  const Example crowd = first_bug(shared("semaphore-count-then-add", 4), 1'000).value();
  EXPECT_EQ(Json::parse(crowd.trial)["clients"].size(), 5U);
  const Example mixed = first_bug(shared("read-write-check-then-set", 1), 1'000).value();
  EXPECT_NE(mixed.trial.find(R"("mode":"read")"), std::string::npos);
}

TEST(Swarm, FindsBugsThatNoShippedProtocolHas) {
  for (const std::string& patch : std::vector<std::string>{
           renewal("3s"), renewal("700ms", "$lease_s"), R"({ "token": "constant" })",
           R"({ "acquire": [ { "send": ["SET", "$key", "$token", "NX", "EX", "$lease_ms"],
                               "expect": "OK" } ] })",
           R"({ "acquire": [ { "send": ["EXISTS", "$key"], "expect": 0 },
                             { "send": ["SET", "$key", "$token", "PX", "$lease_ms"] } ] })"}) {
    expect_small_bug(with_protocol("set-nx-px", patch));
  }
}

// contract.md explains why no caller can tell these locks from correct ones.
TEST(Swarm, MistakesBeyondTheContractAreWeaknesses) {
  const auto found = [](const Subject& subject) {
    return search(subject, {.has_random_runs = false}).examples;
  };
  EXPECT_TRUE(found(with_protocol("get-then-expire")).contains("weakness-extended-by-non-owner"));
  EXPECT_TRUE(found(with_protocol("set-nx-px", R"({ "quorum": true, "check_elapsed": true })"))
                  .contains("weakness-key-left-behind-in-acquire"));
}

TEST(Swarm, BlamesOnlyARenewalThatIgnoresItsReply) {
  const SearchOptions options{.filter = {{"evict"}}, .runs = 100};
  const std::string bug = "bug-loss-notification hold";
  Json patch = Json::parse(renewal("700ms"));
  patch["claim"] = "deadline";
  EXPECT_FALSE(search(with_protocol("set-nx-px", patch.dump()), options).examples.contains(bug));
  patch["renew"][0].erase("expect");
  EXPECT_TRUE(search(with_protocol("set-nx-px", patch.dump()), options).examples.contains(bug));
}

TEST(Swarm, BlamesNoCorrectProtocol) {
  for (const std::string& patch : std::vector<std::string>{
           "{}", R"({ "claim": "until_lost" })", renewal("700ms"),
           R"({ "quorum": true, "check_elapsed": true, "cleanup_tries": 1 })"}) {
    expect_no_bug(with_protocol("set-nx-px", patch), 150);
  }
}

TEST(Swarm, BlamesTheLockLibraryInNoExample) {
  for (const std::string& file : model::json_files(kScenarios + "examples/locks")) {
    expect_no_bug(example(model::stem(file)), 20);
  }
}

TEST(Swarm, ObeysTheFaultFilter) {
  const Subject subject = example("sentinel");
  std::set<std::size_t> counts;
  for (std::uint64_t i = 0; i < 100; ++i) {
    const Trial trial = random_trial(subject, {{"pause", "crash"}, 2}, 1, i);
    counts.insert(trial.faults.size());
    for (const model::FaultSpec& fault : trial.faults) {
      EXPECT_TRUE((fault.is<model::Pause, model::Crash>())) << fault.describe();
    }
  }
  EXPECT_EQ(counts, (std::set<std::size_t>{0, 1, 2}));
}

// Returns the sites of A, which takes the lock twice, and of B, which waits for half a second.
std::vector<std::string> site_names(const std::string& protocol, SiteDetail detail) {
  const auto scenario =
      with_protocol(protocol).parse(R"({ "until": "60s", "faults": [], "clients": {
      "A": [ { "repeat": 2, "steps": [ { "acquire": "job" }, { "work": "250ms" },
                                       { "release": "job" } ] } ],
      "B": [ { "sleep": "1ms" }, { "acquire": "job", "wait": "450ms" } ] } })");
  std::vector<std::string> names;
  for (const Site& site : find_sites(scenario.value(), detail).all) names.push_back(site.name);
  return names;
}

TEST(Sites, DifferByOutcomeAndPreviousCommandAndIncludeTheLastRepetition) {
  EXPECT_THAT(site_names("get-then-del", SiteDetail::full),
              testing::UnorderedElementsAre(
                  "A's acquire: SET (changes the lock)", "B's failing acquire: SET",
                  "B's failing acquire: SET after SET", "B's failing acquire: last SET after SET",
                  "A's release: GET", "A's release: DEL (changes the lock) after GET"));
  EXPECT_EQ(site_names("get-then-del", SiteDetail::command).size(), 4U);
}

const SearchOptions kPlannedOnly{.has_random_runs = false};

TEST(PlannedTrials, FindTheGapBetweenTwoCommandsAndNameItsSite) {
  const SearchResult broken = search(with_protocol("get-then-del"), kPlannedOnly);
  EXPECT_EQ(broken.why_incomplete(), "");
  EXPECT_EQ(broken.totals.runs, broken.planned.size());
  const auto first =
      std::ranges::find(broken.planned, "bug-deleted-by-non-owner", &PlannedRun::worst);
  ASSERT_NE(first, broken.planned.end());
  EXPECT_EQ(first->command, "release GET");
  EXPECT_EQ(first->fault, "long pause");
}

TEST(PlannedTrials, FindTheGapAlsoIfWaitersPollSeldom) {
  const Subject subject = example(
      "single", {{"/lock", R"({ "protocol": "get-then-del", "ttl": "1s", "retry": "3s" })"}});
  EXPECT_TRUE(
      search(subject, kPlannedOnly).examples.contains("bug-deleted-by-non-owner release DEL"));
}

TEST(PlannedTrials, TakeEffect) {
  const SearchResult result = search(with_protocol("set-nx-px"), kPlannedOnly);
  EXPECT_GT(result.count(PlannedRun::State::tested), result.planned.size() * 4 / 5);
}

TEST(PlannedTrials, AreIncompleteIfTheBudgetEndsFirst) {
  const SearchResult result = search(with_protocol("set-nx-px"), {.runs = 5});
  EXPECT_THAT(
      result.why_incomplete(),
      testing::EndsWith("5 of its " + std::to_string(result.planned.size()) + " planned runs"));
}

std::vector<ExplainedExample> findings_of(const Subject& subject, const SearchOptions& options) {
  return make_findings(subject, search(subject, options), options);
}

TEST(Findings, AofPreventsTheHarmOfARestartButRedlockDoesNot) {
  const auto findings =
      findings_of(with_protocol("set-nx-px"),
                  {.filter = {{"restart"}}, .check = check::Check::lease_exclusion, .runs = 200});
  ASSERT_EQ(findings.size(), 1U);
  std::map<std::string, report::TestedFix> fixes;
  for (const auto& fix : findings[0].fixes) fixes[fix.name] = fix;
  EXPECT_EQ(fixes["AOF always"].outcome, report::FixOutcome::prevents);
  EXPECT_EQ(fixes["Redlock"].outcome, report::FixOutcome::still_violated);
  EXPECT_TRUE(fixes["AOF always"].detail.starts_with("not found again"))
      << fixes["AOF always"].detail;
}

TEST(Findings, ExampleOfARestartNeedsTheRestart) {
  const auto findings = findings_of(with_protocol("set-nx-px"), {.runs = 150});
  const auto restart =
      std::ranges::find(findings, check::Excuse::restart,
                        [](const ExplainedExample& one) { return one.finding.excuse; });
  ASSERT_NE(restart, findings.end());
  const auto fix = std::ranges::find(restart->fixes, "AOF always", &report::TestedFix::name);
  ASSERT_NE(fix, restart->fixes.end());
  EXPECT_EQ(fix->outcome, report::FixOutcome::prevents) << restart->text;
}

TEST(Findings, RedlockDoesNotPreventEvictionEvenIfTheNewSearchMissesIt) {
  const auto findings =
      findings_of(with_protocol("set-nx-px"),
                  {.filter = {{"evict"}, 1}, .check = check::Check::key_lost, .runs = 30});
  ASSERT_EQ(findings.size(), 1U);
  const report::TestedFix& fix = findings[0].fixes.back();
  EXPECT_EQ(fix.name, "Redlock");
  EXPECT_EQ(fix.outcome, report::FixOutcome::still_violated) << fix.detail;
}

TEST(Findings, ReproduceEvenWithoutTimeToShrink) {
  const Subject subject = with_protocol("bare-del");
  const auto findings =
      make_findings(subject, search(subject, {.runs = 30}), {.should_stop = [] { return true; }});
  ASSERT_FALSE(findings.empty());
  EXPECT_TRUE(findings.front().finding.is_bug());
  for (const ExplainedExample& example : findings) {
    EXPECT_FALSE(example.complete);
    const auto model = std::get<Scenario>(model::parse_text(example.text, "finding.json"));
    if (example.finding.check == check::Check::slow_handover) continue;  // Only on request.
    EXPECT_EQ(simulated::SimRun(model).run(model.seeds)[example.finding.check].state,
              check::State::violated)
        << example.text;
  }
}

}  // namespace
}  // namespace holdfast::search
