#include "scenarios/src/commands/explore/shrink.h"

#include <algorithm>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "scenarios/src/model/duration.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

using Json = nlohmann::ordered_json;
using Path = Json::json_pointer;

// Returns `value` rounded to fewer significant digits, coarsest first.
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

class Shrinker {
 public:
  Shrinker(const Subject& subject, const Example& example, const ShouldStop& should_stop)
      : subject_(subject), should_stop_(should_stop), violation_{example.invariant} {
    violation_.limits.set();
    if (!accept(Json::parse(example.trial))) throw NotReproducible();
  }

  Shrunk run() {
    for (Json before; before != best_;) {
      before = best_;
      remove_faults();
      for (const auto& client : before["clients"].items()) remove_client(client.key());
      attempt(Path("/clients"), use_single_keys);
      simplify(Path("/clients"));
      simplify(Path());
    }
    return {best_.dump(), violation_, !stopped_, seed_};
  }

 private:
  // Adopts `candidate` if it has the violation, under at least as many seeds as the best trial.
  bool accept(Json candidate) {
    const auto scenario = subject_.parse(candidate.dump());
    if (!scenario) return false;
    simulated::SimRun run(*scenario);
    const auto reproduce = [&](std::uint64_t with) -> std::optional<analysis::Violation> {
      auto one = analysis::classify(*scenario, run.history(), run.run(with), violation_.invariant);
      if (!one || (one->limits & ~violation_.limits).any()) return std::nullopt;
      return violation_.is_bug() && one->group() != violation_.group() ? std::nullopt : one;
    };
    std::uint64_t seed = seed_;
    auto found = reproduce(seed);
    // Removing a client changes the random latencies of the others, so a race may need a new seed.
    if (!found && scenario->clients.size() < size_.second) {
      for (seed = 0; !found && seed < kSeedsPerFinding && !should_stop_();) {
        found = reproduce(++seed);
      }
    }
    if (!found) return false;
    const bool robust = run.run(seed + 1)[found->invariant].state == check::State::violated &&
                        run.run(seed + 2)[found->invariant].state == check::State::violated;
    const auto size = std::pair(scenario->faults.size(), scenario->clients.size());
    if (robust_ && !robust && size == size_) return false;
    robust_ = robust;
    size_ = size;
    seed_ = seed;
    violation_ = *found;
    best_ = std::move(candidate);
    return true;
  }

  // Applies `edit` to the value at `path`, and keeps the change if the violation remains.
  bool attempt(const Path& path, const std::function<void(Json&)>& edit) {
    stopped_ = stopped_ || should_stop_();
    if (stopped_) return false;
    Json candidate = best_;
    edit(candidate[path]);
    return candidate != best_ && accept(std::move(candidate));
  }
  bool remove_range(const Path& path, std::size_t begin, std::size_t end) {
    return attempt(path, [&](Json& array) {
      for (std::size_t i = std::min(end, array.size()); i > begin; --i) array.erase(i - 1);
    });
  }

  void remove_faults() {
    for (std::size_t chunk = best_["faults"].size(); chunk > 0; chunk /= 2) {
      for (std::size_t i = 0; i < best_["faults"].size();) {
        if (!remove_range(Path("/faults"), i, i + chunk)) i += chunk;
      }
    }
  }

  // Also moves the faults that the client triggers to the time at which they fired.
  void remove_client(const std::string& name) {
    attempt(Path(), [&](Json& trial) {
      const auto scenario = subject_.parse(trial.dump());
      trial["clients"].erase(name);
      if (!scenario || scenario->faults.size() != trial["faults"].size()) return;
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

  // Removes steps and loops. An acquire goes only with its whole critical section, so that the
  // shrinker does not introduce a bug of its own.
  void remove_steps(const Path& path) {
    for (std::size_t i = best_[path].size(); i-- > 0;) {
      const Json steps = best_[path];
      std::size_t end = i + 1;
      int depth = nesting_change(steps[i]);
      while (depth > 0 && end < steps.size()) depth += nesting_change(steps[end++]);
      if (depth != 0 || remove_range(path, i, end) || !steps[i].contains("steps")) continue;
      attempt(path, [&](Json& array) {
        const Json& body = steps[i]["steps"];
        array.insert(array.erase(array.begin() + static_cast<std::ptrdiff_t>(i)), body.begin(),
                     body.end());
      });
    }
  }

  static std::vector<Json> simpler_values(const std::string& key, const Json& value) {
    std::vector<Json> values;
    if (value.is_number_integer() && is_one_of(key, {"repeat", "nth", "count"})) {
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

  void simplify(const Path& path) {
    const bool has_steps = best_[path].is_array() &&
                           (path.back() == "steps" || path.parent_pointer() == Path("/clients"));
    if (has_steps) remove_steps(path);
    const Json parent = best_[path];
    for (const auto& item : parent.items()) {
      const std::string& key = item.key();
      if (item.value().is_structured()) {
        if (key != "clients") simplify(path / key);
        continue;
      }
      const bool optional =
          is_one_of(key, {"abort_on_loss", "until", "on_failure", "ttl", "after", "nth", "count",
                          "thread", "power_loss", "restart_after", "direction", "mode", "reset",
                          "writes_only", "old_master_returns_after"});
      if (optional && attempt(path, [&](Json& object) { object.erase(key); })) continue;
      for (const Json& simpler : simpler_values(key, item.value())) {
        if (attempt(path / key, [&](Json& value) { value = simpler; })) break;
      }
    }
  }

  const Subject& subject_;
  const ShouldStop& should_stop_;
  analysis::Violation violation_;
  Json best_;
  std::pair<std::size_t, std::size_t> size_;  // The numbers of faults and clients in `best_`.
  std::uint64_t seed_ = kTrialSeed;
  bool robust_ = false, stopped_ = false;
};

}  // namespace

Shrunk shrink(const Subject& subject, const Example& example, const ShouldStop& should_stop) {
  return Shrinker(subject, example, should_stop).run();
}

}  // namespace holdfast::explore
