#include "scenarios/src/search/shrink.h"

#include <algorithm>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/search/anchors.h"
#include "scenarios/src/search/margins.h"
#include "scenarios/src/util/stop.h"
#include "scenarios/src/util/work.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::search {
namespace {

using Json = nlohmann::ordered_json;
using Path = Json::json_pointer;

constexpr plan::Ms kSeveralRoundTrips(5);  // A simulated round trip takes about a millisecond.

// Returns `value` rounded to fewer significant digits, coarsest first: 200, 100, 130, 120 for 123.
std::vector<std::int64_t> roundings(std::int64_t value) {
  std::vector<std::int64_t> rounded;
  for (std::int64_t unit = 10; unit <= std::abs(value); unit *= 10) {
    if (value % unit == 0) continue;
    const std::int64_t down = value / unit * unit;
    rounded.insert(rounded.begin(), {down + (value < 0 ? -unit : unit), down});
  }
  return rounded;
}

bool is_one_of(const std::string& key, std::initializer_list<std::string_view> keys) {
  return std::ranges::find(keys, key) != keys.end();
}

// Returns 1 for an acquire step, -1 for a release step, and otherwise 0.
int nesting_change(const Json& step) {
  return static_cast<int>(step.count("acquire") + step.count("acquire_all")) -
         static_cast<int>(step.count("release") + step.count("release_all"));
}

// Replaces each multi-key step by a step on its lowest key.
void use_single_keys(Json& value) {
  if (!value.is_structured()) return;
  for (const std::string verb : {"acquire", "release"}) {
    if (!value.contains(verb + "_all")) continue;
    const auto keys = value[verb + "_all"].get<std::vector<std::string>>();
    Json step = Json::object({{verb, std::ranges::min(keys)}});
    value.erase(verb + "_all");
    step.update(value);
    value = std::move(step);
  }

  for (Json& child : value) use_single_keys(child);
}

Json& steps_of(Json& client) { return client.is_object() ? client["steps"] : client; }

// Removes the acquires and releases of `keys`, except in loops.
void remove_calls(Json& clients, std::span<const Json> keys) {
  for (Json& client : clients) {
    std::erase_if(steps_of(client).get_ref<Json::array_t&>(), [&](const Json& step) {
      return std::ranges::count(keys, step.value("acquire", step.value("release", Json()))) > 0;
    });
  }
}

// Removes each client's last sleep and what follows it, which is the epilogue of a generated one.
void remove_last_turns(Json& clients) {
  for (Json& client : clients) {
    Json& steps = steps_of(client);
    for (std::size_t i = steps.size(); i-- > 1;) {
      if (!steps[i].contains("sleep")) continue;
      steps.erase(steps.begin() + static_cast<std::ptrdiff_t>(i), steps.end());
      break;
    }
  }
}

// Removes all reads and writes of the guarded resources, which most findings do not need.
void remove_accesses(Json& value) {
  if (!value.is_structured()) return;
  if (value.is_array()) {
    std::erase_if(value.get_ref<Json::array_t&>(),
                  [](const Json& step) { return step.contains("read") || step.contains("write"); });
  }
  for (Json& child : value) remove_accesses(child);
}

void remove_from_splits(Json& faults, const std::string& host) {
  for (Json& fault : faults) {
    if (!fault.contains("partition")) continue;
    for (Json& group : fault["partition"]) {
      if (group.is_array()) std::erase(group.get_ref<Json::array_t&>(), Json(host));
    }
  }
}

// Edits the JSON form of a trial, so that the parser rejects each edit that makes it invalid.
class Shrinker {
 public:
  Shrinker(const plan::Subject& subject, const Example& example, const ShouldStop& should_stop,
           std::uint64_t max_runs)
      : subject_(subject), should_stop_(should_stop), max_runs_(max_runs), seed_(example.seed) {
    finding_ = example.finding;
    finding_.is_overdetermined = true;  // Any finding of the same mistake is acceptable at first.

    // A forged trial may nest deeply enough to overflow the stack. Only our parser limits the
    // depth.
    if (!subject.parse(example.trial) || !accept(Json::parse(example.trial))) {
      throw NotReproducible();
    }
  }

  // Repeats all simplifications until none succeeds.
  Example run(Example example) {
    const bool must_last = max_runs_ > 0 && !subject_.scenario.application;
    if (must_last) {
      remove_late_faults();
      shorten_run();
    }
    if (must_last && finding_.is_bug()) {
      anchor_faults();
      lengthen_brief_faults();
    }

    for (Json before; before != best_;) {
      before = best_;
      remove_faults();
      if (!subject_.scenario.application) {
        replace_unusual_faults();
        if (finding_.is_bug()) replace_racing_pauses();
        remove_keys();
        attempt(Path("/clients"), remove_last_turns);
        for (const auto& client : before["clients"].items()) remove_client(client.key());
        for (const auto& client : before["clients"].items()) separate_caller(client.key());
        attempt(Path("/clients"), use_single_keys);
        attempt(Path("/clients"), remove_accesses);
        simplify(Path("/clients"));
      }
      simplify(Path());  // The faults and the other keys.
      if (must_last) anchor_faults();
    }

    if (must_last) {
      max_runs_ = UINT64_MAX;  // Only a few attempts remain.
      budget_ = util::EventBudget(UINT64_MAX);
      remove_late_faults();
      anchor_faults();
      if (finding_.is_bug()) widen_margins();
    }
    example.trial = best_.dump();
    example.finding = finding_;
    example.seed = seed_;
    example.complete = !stopped_;
    return example;
  }

 private:
  bool is_spent() const { return runs_ >= max_runs_ || budget_.is_spent(); }

  // Simulates one seed. Returns its violation of the group or, better, one with a worse label. The
  // violation must not gain a second cause, which would defeat the fixes for the first.
  std::optional<check::Finding> reproduce(const model::Scenario& scenario, simulated::SimRun& run,
                                          std::uint64_t seed) {
    ++runs_;
    const check::CheckResult& result = run.run(seed);
    auto all = engine::classify(scenario, run, result, finding_.check);
    // A smaller trial may show the command of a finding that had only a call.
    const auto same = std::ranges::find_if(all, [this](const check::Finding& one) {
      return check::begins_with_words(one.key(), finding_.key()) &&
             (one.needs_no_fault || !finding_.needs_no_fault);
    });
    if (same != all.end()) {
      const bool gained_cause = same->is_overdetermined && !finding_.is_overdetermined;
      return gained_cause ? std::nullopt : std::optional(*same);
    }
    if (all.empty() || best_.is_null()) return std::nullopt;

    // The lock may have a bug elsewhere, too, so only one that replaces the violation counts.
    const check::Finding& other = all.front();
    const bool explains = may_gain_cause_ && other.is_bug() && other.cause != check::Cause::none;
    const bool replaces =
        (other.label() < finding_.label() || explains) && result[other.check].findings.size() == 1;
    return replaces ? std::optional(other) : std::nullopt;
  }

  // Makes `candidate` the best trial if it is valid and still has the violation.
  bool accept(Json candidate) {
    const auto scenario = subject_.parse(candidate.dump());
    if (!scenario) return false;

    // Without the accesses, independent keys would count as guarding one resource together.
    const bool joins_keys = std::ranges::any_of(
        scenario->guarded, [](const auto& resource) { return resource.guarded_by.size() > 1; });
    if (joins_keys && !best_joins_keys_) return false;

    simulated::SimRun run(*scenario);
    std::uint64_t seed = seed_;
    auto found = reproduce(*scenario, run, seed);
    // Removing a client changes the random latencies of the others, so a race may need a new seed.
    // With drivers, the runs are better spent on other attempts.
    const bool is_thorough = !uses_drivers(*scenario);
    if (!found && is_thorough && scenario->clients.size() < size_.second) {
      for (seed = 0; !found && seed < kSeedsPerFinding && !should_stop_();) {
        found = reproduce(*scenario, run, ++seed);
      }
    }
    if (!found || (needs_cause_ && found->cause == check::Cause::none)) return false;

    // Two holders for no time at all would not convince a reader.
    const bool is_instant =
        found->check == check::Check::mutual_exclusion && found->overlap.empty();
    if (is_instant && !best_is_instant_) return false;

    std::set<std::size_t> begun;
    for (const history::Event& event : run.history().events) {
      if (event.is(history::Kind::fault_fired) && event.at <= found->harmed_at()) {
        begun.insert(static_cast<std::size_t>(event.fault_number() - 1));
      }
    }

    const bool hides_callers =
        std::ranges::any_of(run.history().events,
                            [](const history::Event& event) {
                              return event.is_command() && event.actor != 0 && event.caller == 0;
                            }) ||
        !run.history().setup.evidence.server_keys;

    // A violation that also occurs with other seeds is worth more than a rounder number, but less
    // than the removal of a fault or a client.
    const bool robust = is_thorough &&
                        run.run(seed + 1)[found->check].state == check::State::violated &&
                        run.run(seed + 2)[found->check].state == check::State::violated;
    const auto size = std::pair(scenario->faults.size(), scenario->clients.size());
    if (robust_ && !robust && size == size_) return false;

    robust_ = robust;
    hides_callers_ = hides_callers;
    best_is_instant_ = is_instant;
    best_joins_keys_ = joins_keys;
    size_ = size;
    begun_faults_ = std::move(begun);
    seed_ = seed;
    finding_ = *found;
    best_ = std::move(candidate);
    return true;
  }

  // Applies `edit` to the value at `path`, and keeps the change if the violation remains.
  bool attempt(const Path& path, const std::function<void(Json&)>& edit) {
    stopped_ = stopped_ || should_stop_();
    if (stopped_ || is_spent()) return false;
    Json candidate = best_;
    edit(candidate[path]);
    if (candidate == best_) return false;

    bool is_accepted = false;
    stopped_ = !util::run_unless(should_stop_, [&] { is_accepted = accept(std::move(candidate)); });
    return is_accepted;
  }

  // Returns the trial of a scenario that was made from the best one.
  Json json_of(const model::Scenario& changed) const {
    Json trial = Json::parse(plan::trial_text(changed));
    if (!best_.contains("until")) trial.erase("until");
    return trial;
  }

  bool attempt(const model::Scenario& changed) {
    return attempt(Path(), [&](Json& trial) { trial = json_of(changed); });
  }

  // Tries to remove the elements [begin, end) of the array at `path`.
  bool remove_range(const Path& path, std::size_t begin, std::size_t end) {
    return attempt(path, [&](Json& array) {
      for (std::size_t i = std::min(end, array.size()); i > begin; --i) array.erase(i - 1);
    });
  }

  // Makes every later attempt cheaper. A stuck waiter would go on polling until the time limit.
  void shorten_run() {
    if (finding_.check == check::Check::progress) {
      const Duration end = Duration(finding_.overlap.end) + subject_.scenario.lock.options.ttl;
      needs_limit_ = attempt(Path("/until"), [&](Json& until) {
        until = model::duration_literal(std::chrono::ceil<std::chrono::seconds>(end));
      });
    }
    attempt(Path("/clients"), remove_last_turns);
  }

  // Tries to remove the faults that did not begin before the harm.
  void remove_late_faults() {
    model::Scenario changed = subject_.parse(best_.dump()).value();
    for (std::size_t i = changed.faults.size(); i-- > 0;) {
      if (!begun_faults_.contains(i)) {
        changed.faults.erase(changed.faults.begin() + static_cast<std::ptrdiff_t>(i));
      }
    }
    if (changed.faults.size() < size_.first) attempt(changed);
  }

  // Tries to remove all faults, then each half, each quarter, and so on down to single faults.
  void remove_faults() {
    for (std::size_t chunk = best_["faults"].size(); chunk > 0; chunk /= 2) {
      for (std::size_t i = 0; i < best_["faults"].size();) {
        if (!remove_range(Path("/faults"), i, i + chunk)) i += chunk;
      }
    }
  }

  // Tries to remove the calls for each half of the keys, each quarter, and so on. Two keys are left
  // to the removal of steps.
  void remove_keys() {
    std::vector<Json> keys;
    for (Json& client : best_["clients"]) {
      for (const Json& step : steps_of(client)) {
        const bool is_new =
            step.contains("acquire") && std::ranges::count(keys, step["acquire"]) == 0;
        if (is_new) keys.push_back(step["acquire"]);
      }
    }

    for (std::size_t chunk = keys.size() / 2; chunk > 0; chunk /= 2) {
      for (std::size_t i = 0; i < keys.size() && keys.size() > 2;) {
        const auto begin = keys.begin() + static_cast<std::ptrdiff_t>(i);
        const auto end = begin + static_cast<std::ptrdiff_t>(std::min(chunk, keys.size() - i));
        const auto remove = [&](Json& clients) { remove_calls(clients, {begin, end}); };
        if (attempt(Path("/clients"), remove)) {
          keys.erase(begin, end);
        } else {
          i += chunk;
        }
      }
    }
  }

  // Tries a pause and a lost reply in place of the faults that real Redis seldom has.
  void replace_unusual_faults() {
    const auto scenario = subject_.parse(best_.dump());
    if (finding_.is_limit() || unusualness(scenario->faults) < kMostUnusual) return;

    const auto is_unusual = [](const auto& fault) { return unusualness({fault}) == kMostUnusual; };
    const model::FaultSpec unusual = *std::ranges::find_if(scenario->faults, is_unusual);
    const std::string client =
        unusual.when.on ? unusual.when.on->client : scenario->clients[0].name;
    const model::FaultSpec pause{model::Pause{}, client, "", unusual.when,
                                 scenario->lock.options.ttl * 3 / 2};
    const model::FaultSpec lost_reply{model::DropReply{.then_reset = true}, client,
                                      scenario->lock.nodes.front(), unusual.when};
    for (const model::FaultSpec& ordinary : {pause, lost_reply}) {
      model::Scenario changed = *scenario;
      std::erase_if(changed.faults, is_unusual);
      changed.faults.push_back(ordinary);
      if (attempt(changed)) return;
    }
  }

  // Tries a lost reply in place of a pause that must begin within a round trip. Such a pause lets
  // the client's timeout overtake the reply, and real Redis answers before it can be injected.
  void replace_racing_pauses() {
    for (std::size_t i = 0; i < size_.first; ++i) {
      model::Scenario changed = subject_.parse(best_.dump()).value();
      model::FaultSpec& fault = changed.faults[i];
      const Duration delay = fault.when.after;
      if (!fault.is<model::Pause>() || delay == Duration() || delay > kSeveralRoundTrips) continue;
      fault = {model::DropReply{.then_reset = true}, fault.target, changed.lock.nodes.front(),
               model::Trigger{.on = fault.when.on}};
      attempt(changed);
    }
  }

  // Tries to remove a client. The faults that it triggered get the times at which they fired.
  void remove_client(const std::string& name) {
    attempt(Path(), [&](Json& trial) {
      const auto scenario = subject_.parse(trial.dump());
      trial["clients"].erase(name);
      remove_from_splits(trial["faults"], name);

      // If the parser derived a fault, the history numbers the faults differently from the text.
      if (!scenario || scenario->faults.size() != trial["faults"].size()) return;
      const auto depends = [&](const auto& one) {
        return one.when.on && one.when.on->client == name;
      };
      if (std::ranges::none_of(scenario->faults, depends)) return;

      simulated::SimRun run(*scenario);
      run.run(seed_);
      for (const history::Event& event : run.history().events) {
        if (!event.is(history::Kind::fault_fired)) continue;
        Json& fault = trial["faults"][static_cast<std::size_t>(event.fault_number() - 1)];
        if (!fault.contains("on") || fault["on"]["client"] != name) continue;
        fault.erase("on");
        fault.erase("after");
        fault["at"] = model::duration_literal(Duration(event.at));
      }
    });
  }

  // Tries to move a caller out of the process that it shares. The run then shows that the sharing
  // does not matter, and may show a cause that unknown senders have hidden. If the bug needs the
  // sharing, a later start may do the latter.
  void separate_caller(const std::string& name) {
    if (!best_["clients"].contains(name) || !best_["clients"][name].contains("process")) return;
    const Path client = Path("/clients") / name;
    may_gain_cause_ = hides_callers_ && finding_.is_bug() && finding_.cause == check::Cause::none;
    if (!attempt(client, [](Json& one) { one.erase("process"); }) && may_gain_cause_) {
      const Json sleep = Json::object({{"sleep", model::duration_literal(kSeveralRoundTrips)}});
      needs_cause_ = true;
      attempt(client / "steps", [&](Json& steps) { steps.insert(steps.begin(), sleep); });
    }
    may_gain_cause_ = needs_cause_ = false;
  }

  // Replaces each trigger that is a time or a count of commands by one that lasts.
  void anchor_faults() {
    for (std::size_t i = 0; i < size_.first && !is_spent(); ++i) {
      const model::Scenario scenario = subject_.parse(best_.dump()).value();
      const model::Trigger old = scenario.faults[i].when;
      std::vector<model::Trigger> anchors;
      if (!util::run_unless(should_stop_, [&] { anchors = anchors_for(scenario, seed_, i); })) {
        return;
      }

      for (const model::Trigger& anchor : anchors) {
        model::Scenario changed = scenario;
        for (model::FaultSpec& fault : changed.faults) {
          if (fault.when == old) fault.when = anchor;
        }
        if (attempt(changed)) break;
      }
    }
  }

  // A fault that lasts for one round trip misses its command once any edit changes the latencies.
  void lengthen_brief_faults() {
    model::Scenario changed = subject_.parse(best_.dump()).value();
    for (model::FaultSpec& fault : changed.faults) {
      if (fault.is<model::ErrorReply>() && fault.duration) {
        fault.duration = std::max<Duration>(*fault.duration, kSeveralRoundTrips);
      }
    }
    attempt(changed);
  }

  // Moves each timing away from the edge of its window, if the violation is gone just beyond it.
  void widen_margins() {
    const Duration error = real_timing_error(subject_.scenario);
    for (const Shift& shift : shifts_of(subject_.parse(best_.dump()).value())) {
      const auto shifted = [&](Duration by) {
        model::Scenario changed = subject_.parse(best_.dump()).value();
        shift(changed, by);
        return changed;
      };
      attempt(shifted(Duration()));  // This only rounds the start of a fault.
      for (const Duration by : {error, -error}) {
        // Parsing also moves the faults that are derived from the shifted one.
        const Json trial = json_of(shifted(by));
        const auto beyond = subject_.parse(trial.dump());
        if (trial == best_ || !beyond) continue;
        bool remains = true;
        util::run_unless(should_stop_, [&] {
          simulated::SimRun run(*beyond);
          remains = reproduce(*beyond, run, seed_).has_value();
        });
        if (remains) continue;
        attempt(shifted(-by));
        break;
      }
    }
  }

  // Tries to remove the critical section [begin, end) together with one of the hits that a fault's
  // trigger counts. Otherwise no turn before the fault could ever go.
  bool remove_counted_turn(const Path& path, std::size_t begin, std::size_t end) {
    const auto is_counting = [&](const Json& fault) {
      return fault.contains("on") && fault["on"].value("nth", 1) > 1 &&
             (path.to_string() + "/")
                 .starts_with("/clients/" + fault["on"].value("client", "") + "/");
    };
    if (std::ranges::none_of(best_["faults"], is_counting)) return false;
    return attempt(Path(), [&](Json& trial) {
      for (std::size_t i = end; i > begin; --i) trial[path].erase(i - 1);
      for (Json& fault : trial["faults"]) {
        if (is_counting(fault)) fault["on"]["nth"] = fault["on"].value("nth", 1) - 1;
      }
    });
  }

  // Removes steps and loops. An acquire goes only with its whole critical section, so that the
  // shrinker does not introduce a bug of its own.
  void remove_steps(const Path& path) {
    for (std::size_t i = best_[path].size(); i-- > 0;) {
      const Json steps = best_[path];

      // Find the end of the step, or of the critical section that it starts.
      std::size_t end = i + 1;
      int depth = nesting_change(steps[i]);
      while (depth > 0 && end < steps.size()) depth += nesting_change(steps[end++]);
      if (depth != 0) continue;  // A release, or an acquire that this list does not release.
      if (remove_range(path, i, end)) continue;
      if (end > i + 1 && remove_counted_turn(path, i, end)) continue;
      if (!steps[i].contains("steps")) continue;

      // The loop is needed, but one round may be enough. Replace it by its body.
      attempt(path, [&](Json& array) {
        const Json& body = steps[i]["steps"];
        array.insert(array.erase(array.begin() + static_cast<std::ptrdiff_t>(i)), body.begin(),
                     body.end());
      });
    }
  }

  // Returns replacements for the value of `key`, simplest first: smaller counts, or rounder rates
  // and durations.
  static std::vector<Json> simpler_values(const std::string& key, const Json& value) {
    std::vector<Json> values;
    if (value.is_number_integer() && is_one_of(key, {"repeat", "nth", "count"})) {
      // For 8, try 4, 6 and 7.
      for (auto less = value.get<std::int64_t>() / 2; less > 0; less /= 2) {
        values.emplace_back(value.get<std::int64_t>() - less);
      }
    } else if (key == "rate_ppm" && value.is_number_integer()) {
      for (const auto rate : roundings(value.get<std::int64_t>())) values.emplace_back(rate);
    } else if (value.is_string()) {
      const auto duration = model::parse_duration(value.get<std::string>());
      if (!duration) return values;
      for (const auto nanos : roundings(duration->count())) {
        values.emplace_back(model::duration_literal(Duration(nanos)));
      }
    }
    return values;
  }

  // Tries to remove the steps and options below `path`, and to simplify the values that remain.
  // Enters "clients" only if `path` names it.
  void simplify(const Path& path) {
    const bool has_steps = best_[path].is_array() &&
                           (path.back() == "steps" || path.parent_pointer() == Path("/clients"));
    if (has_steps) remove_steps(path);

    // Iterate over a copy, because each successful attempt replaces best_.
    const Json parent = best_[path];
    for (const auto& item : parent.items()) {
      const std::string& key = item.key();
      if (item.value().is_structured()) {
        if (key == "network") attempt(path, [&](Json& object) { object.erase(key); });
        if (key != "clients" && key != "network") simplify(path / key);
        continue;
      }

      if (is_one_of(key, {"retry", "wait_per_call"})) continue;  // They belong to "on_failure".
      if (key == "until" && needs_limit_) continue;

      const bool optional =
          is_one_of(key, {"abort_on_loss", "until", "on_failure", "ttl", "after", "nth", "count",
                          "thread", "power_loss", "restart_after", "direction", "mode", "reset",
                          "throws", "unless_lost", "old_master_returns_after",
                          "old_master_demoted_after", "replicas_follow_after"});
      const bool is_lock_mode = key == "mode" && parent.contains("acquire");
      const auto erase = [&](Json& object) {
        object.erase(key);
        if (key != "on_failure") return;
        object.erase("retry");
        object.erase("wait_per_call");
      };
      if (optional && !is_lock_mode && attempt(path, erase)) continue;
      for (const Json& simpler : simpler_values(key, item.value())) {
        if (attempt(path / key, [&](Json& value) { value = simpler; })) break;
      }
    }
  }

  const plan::Subject& subject_;
  const ShouldStop& should_stop_;
  std::uint64_t max_runs_, runs_ = 0;
  // Either takes a few seconds. A lock that polls often would need minutes for all its runs.
  util::EventBudget budget_{uses_drivers(subject_.scenario) ? 60'000U : 10'000'000U};
  check::Finding finding_;
  Json best_;
  std::pair<std::size_t, std::size_t> size_;  // The numbers of faults and clients in `best_`.
  std::set<std::size_t> begun_faults_;  // The indices of its faults that begin before the harm.
  std::uint64_t seed_;
  bool robust_ = false;  // `best_` also has the violation with the two seeds after `seed_`.
  // Whether the violation lasted for no time in `best_`.
  bool best_is_instant_ = true;
  bool best_joins_keys_ = true;
  bool hides_callers_ = false;  // The run of `best_` does not show who has written each key.
  bool may_gain_cause_ = false, needs_cause_ = false;  // See separate_caller().
  bool needs_limit_ = false;                           // See shorten_run().
  bool stopped_ = false;
};

}  // namespace

Example shrink(const plan::Subject& subject, const Example& example, const ShouldStop& should_stop,
               std::uint64_t max_runs) {
  return Shrinker(subject, example, should_stop, max_runs).run(example);
}

}  // namespace holdfast::search
