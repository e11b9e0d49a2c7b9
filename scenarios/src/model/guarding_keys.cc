#include "scenarios/src/model/guarding_keys.h"

#include <algorithm>
#include <iterator>

namespace holdfast::model {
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

void flatten(const std::vector<Step>& steps, std::vector<const Step*>& all) {
  for (const Step& step : steps) flatten(all.emplace_back(&step)->steps, all);
}

}  // namespace

std::string key_set_name(Keys keys) {
  std::ranges::sort(keys);
  std::string name;
  for (const std::string& key : keys) name += key + '\n';
  return name;
}

std::vector<std::string> acquired_keys(const Step& step) {
  if (step.kind == Step::Kind::acquire) return {step.target};
  if (step.kind == Step::Kind::acquire_all) return step.keys;
  return {};
}

std::vector<const Step*> all_steps(const std::vector<Step>& steps) {
  std::vector<const Step*> all;
  flatten(steps, all);
  return all;
}

std::vector<const Step*> all_steps(const Scenario& scenario) {
  std::vector<const Step*> all;
  for (const ClientSpec& client : scenario.clients) flatten(client.steps, all);
  return all;
}

void follow_held_keys(const std::vector<Step>& steps, bool reentrant, Keys& held,
                      const std::function<void(const Step&)>& visit) {
  const auto release = [&held](const std::string& key) {
    const auto last = std::find(held.rbegin(), held.rend(), key);
    if (last != held.rend()) held.erase(std::next(last).base());
  };

  for (const Step& step : steps) {
    visit(step);

    for (const std::string& key : acquired_keys(step)) {
      if (reentrant || !has(held, key)) held.push_back(key);
    }
    if (step.kind == Step::Kind::release) release(step.target);
    if (step.kind == Step::Kind::release_all) std::ranges::for_each(step.keys, release);

    // A second round of a loop starts with the keys that the first one left held.
    for (int round = 0; round < std::min(step.times, 2); ++round) {
      follow_held_keys(step.steps, reentrant, held, visit);
    }
  }
}

std::vector<std::string> guarding_keys(const Scenario& scenario, const std::string& resource) {
  const Keys& guarded = scenario.lock.guards;
  if (!guarded.empty() && !has(guarded, resource)) return {};

  // Collect the keys that clients hold while they access the resource, and all that they take.
  KeySets at_accesses;
  KeySets ever;
  for (const ClientSpec& client : scenario.clients) {
    Keys held, taken;
    follow_held_keys(client.steps, scenario.lock.reentrant, held, [&](const Step& step) {
      for (const std::string& key : acquired_keys(step)) add(taken, key);
      const bool accesses = step.kind == Step::Kind::write || step.kind == Step::Kind::read;
      if (accesses && step.target == resource) at_accesses.merge(held);
    });
    ever.merge(taken);
  }

  // If no access happens under a lock, fall back to the keys that the clients take at all.
  return at_accesses.sometimes.empty() ? ever.guards() : at_accesses.guards();
}

}  // namespace holdfast::model
