#include "scenarios/format/guarding_keys.h"

#include <algorithm>
#include <iterator>

namespace holdfast::scenario {
namespace {

using Keys = std::vector<std::string>;

bool has(const Keys& keys, const std::string& key) {
  return std::find(keys.begin(), keys.end(), key) != keys.end();
}

void add(Keys& keys, const std::string& key) {
  if (!has(keys, key)) keys.push_back(key);
}

// The intersection (`always`) and union (`sometimes`) of the non-empty key sets seen so far.
struct KeySets {
  Keys always = {};
  Keys sometimes = {};

  void merge(const Keys& held) {
    if (held.empty()) return;
    if (sometimes.empty()) always = held;
    std::erase_if(always, [&held](const std::string& key) { return !has(held, key); });
    for (const std::string& key : held) add(sometimes, key);
  }
  Keys guards() const { return always.empty() ? sometimes : Keys{always.front()}; }
};

// Walks one client's steps and records the keys held at each access to a resource.
class HeldKeyTracker {
 public:
  HeldKeyTracker(const Scenario& scenario, const std::string& resource, KeySets& found)
      : reentrant_(scenario.lock.reentrant), resource_(resource), found_(found) {}

  void follow(const std::vector<Step>& steps) {
    for (const Step& step : steps) {
      for (const std::string& key : acquired_keys(step)) {
        if (reentrant_ || !has(held_, key)) held_.push_back(key);
      }
      if (step.kind == Step::Kind::release) release(step.target);
      if (step.kind == Step::Kind::release_all) {
        for (const std::string& key : step.keys) release(key);
      }
      const bool accesses = step.kind == Step::Kind::write || step.kind == Step::Kind::read;
      if (accesses && step.target == resource_) found_.merge(held_);
      // Two iterations are enough to see keys that a loop carries over.
      for (int round = 0; round < std::min(step.times, 2); ++round) follow(step.steps);
    }
  }

 private:
  void release(const std::string& key) {
    const auto last = std::find(held_.rbegin(), held_.rend(), key);
    if (last != held_.rend()) held_.erase(std::next(last).base());
  }

  bool reentrant_;
  const std::string& resource_;
  KeySets& found_;
  Keys held_;
};

void collect(const std::vector<Step>& steps, Keys& taken) {
  for (const Step& step : steps) {
    for (const std::string& key : acquired_keys(step)) add(taken, key);
    collect(step.steps, taken);
  }
}

}  // namespace

std::vector<std::string> acquired_keys(const Step& step) {
  if (step.kind == Step::Kind::acquire) return {step.target};
  if (step.kind == Step::Kind::acquire_all) return step.keys;
  return {};
}

std::vector<std::string> guarding_keys(const Scenario& scenario, const std::string& resource) {
  const Keys& guarded = scenario.lock.guards;
  if (!guarded.empty() && !has(guarded, resource)) return {};
  KeySets at_accesses;
  KeySets ever;
  for (const ClientSpec& client : scenario.clients) {
    HeldKeyTracker(scenario, resource, at_accesses).follow(client.steps);
    Keys taken;
    collect(client.steps, taken);
    ever.merge(taken);
  }
  return at_accesses.sometimes.empty() ? ever.guards() : at_accesses.guards();
}

}  // namespace holdfast::scenario
